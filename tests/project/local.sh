#!/bin/sh
# An embedded server (servers = "local:") tolerates another Lua version in the program, and a
# failing disk.
cd "$(dirname "$0")/../.." || exit 1
if nm "$TIDELOCK_BUILD/libtidelock.a" | grep -q __asan_init; then
    echo "1..0 # SKIP sanitizers refuse what is loaded here; builds without them check it"
    exit 0
fi
. tests/lib/tap.sh

cat >"$dir/program.c" <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <tidelock.h>

#ifdef OTHER_LUA /* as in a program that embeds Lua 5.1: names that the recipes' Lua has as well */
void *lua_newstate(void); void *lua_newstate(void) { abort(); }
int lua_gettop(void); int lua_gettop(void) { abort(); }
#endif

/* The second call finds nothing to store. */
static bool use_own_recipes(tl_client *c, const char *directory)
{
    size_t first, second;

    return tl_put_recipes(c, directory, &first) == TL_OK && first == 2 &&
           tl_put_recipes(c, directory, &second) == TL_OK && second == 0 &&
           tl_call(c, "app.f", NULL, 0, 0, NULL, NULL, NULL) == TL_OK;
}

static int count(tl_client *c)
{
    const tl_pair args[] = { { .name = "path", .text = "/n" } };
    size_t len = 0;
    void *packed = tl_map(args, 1, &len);
    const int code = tl_call(c, "counter.add", packed, len, 0, NULL, NULL, NULL);

    tl_free(packed);
    return code;
}

int main(int argc, char **argv)
{
    const tl_options options = { .servers = argv[1], .session_timeout_ms = 1000, .timeout_ms = 1000,
                                 .prefix = getenv("RECIPES") != NULL ? "/app" : NULL };
    tl_client *c = NULL;

    if (tl_connect(&options, &c) != TL_OK || count(c) != TL_OK) {
        fprintf(stderr, "%s\n", tl_message());
        return 1;
    }
    if (getenv("RECIPES") != NULL && !use_own_recipes(c, getenv("RECIPES"))) return 4;
    if (argc > 2) { /* the disk fails from now on */
        FILE *bad = fopen(argv[2], "w");
        if (bad == NULL || fputs("sync", bad) == EOF || fclose(bad) != 0) return 2;
        if (tl_create(c, "/a", "x", 1, 0, NULL, NULL, NULL) == TL_OK) return 3;
    }
    tl_close(c);
    return 0;
}
END
if pkg-config --exists msgpack-c; then msgpack=-lmsgpack-c; else msgpack=-lmsgpackc; fi
build() { # PROGRAM FLAGS...
    program=$1
    shift
    cc -rdynamic "$dir/program.c" -I"$TIDELOCK_BUILD/include" "$TIDELOCK_BUILD/libtidelock.a" \
        "$msgpack" -lpthread -Wl,-rpath,"$TIDELOCK_BUILD" -o "$dir/$program" "$@"
}
try "a program is built" build program
try "one with another Lua is built" build other -DOTHER_LUA
try "recipes run in their own Lua, whatever the program has" "$dir/other" local:
mkdir "$dir/recipes"
echo 'return { f = require("util").f }' > "$dir/recipes/app.lua"
echo 'return { f = function() end }' > "$dir/recipes/util.lua"
try "a program stores its directory of recipes, whatever its prefix" env RECIPES="$dir/recipes" "$dir/program" local:
try "a disk that fails stops the server, and not the program" \
    env LD_PRELOAD="$TIDELOCK_BUILD/tests/libbad_disk.so" BAD_DISK="$dir/bad" \
    "$dir/program" "local:$dir/data" "$dir/bad"
rm -f "$dir/bad"
try "what it had acknowledged is there" "$dir/program" "local:$dir/data"
finish
