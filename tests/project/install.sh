#!/bin/sh
# What is installed works by itself: a C program is built with what pkg-config says and nothing
# else, a stock Lua finds the module, and the programs start.
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/tap.sh

cat >"$dir/program.c" <<'END'
#include <string.h>
#include <tidelock.h>

int main(void)
{
    const tl_options options = { .servers = "no address" };
    tl_client *c;

    return strcmp(tl_error_name(tl_connect(&options, &c)), "config") != 0;
}
END
build_program() {
    # shellcheck disable=SC2046,SC2086  # flags are words
    cc "$dir/program.c" $(pkg-config --cflags --libs tidelock) ${SANITIZE:-} -o "$dir/program" &&
        "$dir/program"
}

# Programs must then be built with the same.
nm "$TIDELOCK_BUILD/libtidelock.a" 2>/dev/null | grep -q __asan_init && SANITIZE=-fsanitize=address,undefined
try "all of it is installed" cmake --install "$TIDELOCK_BUILD" --prefix "$dir/usr"
PKG_CONFIG_PATH=$(dirname "$(find "$dir/usr" -name tidelock.pc)")
export PKG_CONFIG_PATH
try "a C program finds header and library by pkg-config" build_program
try "tidelock starts" "$dir/usr/bin/tidelock" --version
try "tidelockd starts" "$dir/usr/bin/tidelockd" --version
if [ -z "${SANITIZE:-}" ]; then # a stock Lua has no sanitizer's runtime
    try "a stock Lua loads the module" env LUA_CPATH="$(find "$dir/usr" -path '*lua/5.4' -type d)/?.so" \
        lua5.4 -e 'assert(require("tidelock").connect)'
fi
finish
