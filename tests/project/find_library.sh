#!/bin/sh
# Programs outside the checkout can find the client library in each of the usual ways. libtidelock
# exports only tl_*, so it never collides with their own symbols.
cd "$(dirname "$0")/../.." || exit 1
checkout=$PWD
. tests/lib/tap.sh

# The program defines functions with names that the library uses internally.
mkdir "$dir/app"
cat >"$dir/app/program.c" <<'END'
#include <stdlib.h>
#include <string.h>
#include <tidelock.h>

#define OURS(name) int name(void); int name(void) { abort(); }
OURS(error_text) OURS(error_name) OURS(buf_clear) OURS(buf_grow) OURS(watch_free) OURS(mem_alloc)
OURS(hash_bytes) OURS(pack_map) OURS(link_tick) OURS(client_lock) OURS(servers_parse)

int main(void)
{
    const tl_options options = { .servers = "127.0.0.1:1", .timeout_ms = 50 };
    tl_client *c = NULL;

    return tl_connect(&options, &c) != TL_UNREACHABLE ||
           strcmp(tl_last_name(), "unreachable") != 0;
}
END

# If the library was built with sanitizers, programs need them too.
nm "$TIDELOCK_BUILD/libtidelock.a" 2>/dev/null | grep -q __asan_init && SANITIZE=-fsanitize=address,undefined
prefix=$dir/a/usr
try "it is installed" cmake --install "$TIDELOCK_BUILD" --prefix "$prefix"
PKG_CONFIG_PATH=$(dirname "$(find "$prefix" -name tidelock.pc)")
libraries=$(dirname "$PKG_CONFIG_PATH")
export PKG_CONFIG_PATH

# --- by pkg-config ---

build() { # LINKER-ARGUMENTS...
    # shellcheck disable=SC2086  # a word, or none
    cc "$dir/app/program.c" ${SANITIZE:-} -I"$prefix/include" -o "$dir/program" "$@" && "$dir/program"
}
build_shared() {
    # shellcheck disable=SC2046  # flags are words
    build $(pkg-config --cflags --libs tidelock) && ldd "$dir/program" | grep "libtidelock.so.0 => $dir"
}
build_static() {
    # shellcheck disable=SC2046
    build $(pkg-config --static --libs tidelock | sed 's/-ltidelock/-l:libtidelock.a/') &&
        ! ldd "$dir/program" | grep libtidelock
}
try "pkg-config names the shared library" build_shared
try "pkg-config --static names what the archive needs" build_static

# --- by CMake ---

project() { # how it finds the library, and the target
    cat >"$dir/app/CMakeLists.txt" <<END
cmake_minimum_required(VERSION 3.25)
project(app C)
set(CMAKE_C_FLAGS "-Wall -Wextra -Wpedantic -Wcast-qual -Werror ${SANITIZE:-}")
add_compile_options(-Wundef)
$1
add_executable(program program.c)
target_link_libraries(program $2)
if(CMAKE_BUILD_TYPE OR TARGET tidelockd OR ROCKSDB_LIB)
  message(FATAL_ERROR "more than the client was taken in")
endif()
END
    rm -rf "$dir/build"
    cmake -S "$dir/app" -B "$dir/build" -DCMAKE_PREFIX_PATH="$prefix" &&
        cmake --build "$dir/build" -j2 && "$dir/build/program"
}
fetch="include(FetchContent)
FetchContent_Declare(tidelock GIT_REPOSITORY file://$checkout GIT_TAG HEAD)
FetchContent_MakeAvailable(tidelock)"

try "find_package() has tidelock::client" project "find_package(tidelock 0.1 REQUIRED)" tidelock::client
try "find_package() has the archive" project "find_package(tidelock REQUIRED)" tidelock::client-static
try "add_subdirectory() has tidelock::client" project "add_subdirectory($checkout tidelock)" tidelock::client
has_tls() {
    ldd "$dir/build/program" | grep libssl
}
try "a build within another project has TLS linked in" has_tls
if git rev-parse --git-dir >"$dir/out" 2>&1; then
    try "FetchContent has tidelock::client, shared if asked for" project "set(BUILD_SHARED_LIBS ON)
$fetch" tidelock::client
else
    skip "FetchContent has tidelock::client, shared if asked for" "it needs a Git clone"
fi

# --- exported symbols ---

functions() { # of the header
    grep -o '\btl_[a-z_]*(' "$prefix/include/tidelock.h" | tr -d '(' | sort -u
}
see() { # NM-OPTION FILE: it exports exactly the header's functions
    nm "$1" --defined-only "$2" | awk 'NF == 3 && $2 ~ /^[BDGRSTVW]$/ { print $3 }' |
        sort >"$dir/seen"
    [ "$1" = -g ] || { grep -v '@@TIDELOCK_0' "$dir/seen" && return 1; sed -i 's/@@.*//' "$dir/seen"; }
    functions | diff - "$dir/seen"
}
try "the archive shows the header's functions alone" see -g "$libraries/libtidelock.a"
try "the shared library shows them with a version" see -D "$libraries/libtidelock.so.0"

see_module() { # a program that is linked with libtidelock may load it, too
    [ "$(nm -D --defined-only "$(find "$prefix" -path '*lua/5.4/tidelock.so')" |
        awk '$2 == "T" { print $3 }')" = luaopen_tidelock ]
}
try "the Lua module shows its one function" see_module

cat >"$dir/plugin.py" <<'END'
import _ctypes, ctypes, sys, threading
for _ in range(3):  # a name lookup's thread outlives the client and dlclose()
    library = ctypes.CDLL(sys.argv[1])
    client = ctypes.c_void_p()
    options = (ctypes.c_char_p * 64)(b"no.such.host.invalid:1")
    assert library.tl_open(options, ctypes.byref(client)) == 0
    assert library.tl_process(client) == 0
    library.tl_close(client)
    _ctypes.dlclose(library._handle)
END
[ -n "${SANITIZE:-}" ] || try "it can be loaded and unloaded" python3 "$dir/plugin.py" "$libraries/libtidelock.so.0"

# --- the prefix ---

unit_names() { # PREFIX FILE
    grep -x "ExecStart=$1/bin/tidelockd --config .*" "$2"
}
try "the unit names the prefix of the installation" unit_names "$prefix" \
    "$prefix/lib/systemd/system/tidelockd.service"
stage() {
    DESTDIR=$dir/stage cmake --install "$TIDELOCK_BUILD" --prefix /usr &&
        unit_names /usr "$dir/stage/usr/lib/systemd/system/tidelockd.service" &&
        ! grep rpath "$(find "$dir/stage" -name tidelock.pc)"
}
try "a package for /usr names no other folder" stage
finish
