/* t_compile.c -- a source that is slow to compile fails instead of blocking the server. */
#include <lauxlib.h>

#include "core/base/limits.h"
#include "lua/sandbox/sandbox.h"
#include "tests/lib/tap.h"

static struct sandbox s;
static struct buf source;

static bool is_built_in;

static int compile(lua_State *L)
{
    (is_built_in ? sandbox_push_built_in : sandbox_push_compiled)(L, "r",
                                                                  buf_bytes(&source));
    return 0;
}

static int compile_repeated(const char *first, const char *part, int count,
                            const char *last, uint64_t cpu_ms_max)
{
    sandbox_close(&s);
    buf_clear(&source);
    buf_put_bytes_raw(&source, bytes_str(first));
    for (int i = 0; i < count; i++) buf_put_bytes_raw(&source, bytes_str(part));
    buf_put_bytes_raw(&source, bytes_str(last));
    IS(sandbox_open(
           &s, (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, cpu_ms_max }),
       0);
    sandbox_refill(&s);
    return sandbox_call(&s, compile, NULL);
}

static void long_chains_are_abandoned_part_way(void)
{
    static const char *const chains[][3] = { { "return a", " or a", "" },
                                             { "return a", " and a", "" },
                                             { "if a then", " elseif a then", " end" } };

    for (size_t i = 0; i < sizeof chains / sizeof *chains; i++) {
        OK(compile_repeated(chains[i][0], chains[i][1], 70000, chains[i][2], 20) != LUA_OK);
        IS(s.over, SANDBOX_COMPILE_TIME);
        OK(s.compiled.bytes < source.len);
        OK(s.compiled.cpu_us >= 20000);
    }
}

static void a_built_in_source_has_no_time_limit(void)
{
    OK(compile_repeated("return a", " or a", 8000, "", 1) != LUA_OK);
    is_built_in = true;
    IS(compile_repeated("return a", " or a", 8000, "", 1), LUA_OK);
    is_built_in = false;
}

static void a_long_ordinary_source_compiles(void)
{
    IS(compile_repeated("", "do local a = b or c end -- a comment\n", 25000, "", 5000),
       LUA_OK);
    IS(s.compiled.bytes, source.len);
}

static void the_jumps_of_a_source_are_limited(void)
{
    IS(compile_repeated("", "goto x;", COMPILE_JUMPS_MAX, "::x::", 0), LUA_OK);
    OK(compile_repeated("", "goto x;", COMPILE_JUMPS_MAX + 1, "::x::", 0) != LUA_OK);
    OK(strstr(lua_tostring(s.lua, -1), "at most 4096 times") != NULL);
    OK(compile_repeated("while a do ", "break;", COMPILE_JUMPS_MAX + 1, "end", 0) !=
       LUA_OK);
    IS(compile_count_jumps(BYTES_LIT("breaker(goto_x) a.break;goto")), 2);
}

int main(void)
{
    TEST(long_chains_are_abandoned_part_way);
    TEST(a_built_in_source_has_no_time_limit);
    TEST(a_long_ordinary_source_compiles);
    TEST(the_jumps_of_a_source_are_limited);
    sandbox_close(&s);
    buf_fini(&source);
    return tap_done();
}
