/* t_path_limit.c -- paths near the length limit, in every built-in recipe and `tx`
 * function.
 *
 * Recipes and `tx` functions append names to the caller's path, so a legal path can produce
 * an illegal one. The functions are enumerated, so new ones are covered. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/tree/node.h"
#include "core/tree/quota.h"
#include "lua/host/shipped.h"
#include "lua/api/tx.h"
#include "tests/lib/recipes/declared_arguments.h"
#include "tests/lib/recipes/recipe_one.h"

#include <lauxlib.h>

enum { SUFFIX_BYTES_MAX = 48 }; /* more than any function appends */

static char path[2 * PATH_BYTES_MAX];
static unsigned calls, surprises;

static void set_path_length(size_t len)
{
    memset(path, 'x', len);
    path[0] = '/';
    path[len] = '\0';
}

/* `more` is the rest of the arguments' table. */
static size_t call_with_path(uint64_t session, const char *function, const char *more)
{
    struct buf args = { 0 };

    buf_printf(&args, "{ path = '/' .. ('x'):rep(%zu), %s }%c", strlen(path) - 1, more,
               '\0');
    const size_t call = bench_call(&bench, session, function, (const char *) args.ptr);

    buf_fini(&args);
    return call;
}

static bool failed_with(size_t call, const char *name)
{
    return strncmp(bench_text(&bench, call), name, strlen(name)) == 0;
}

/* A call may succeed, wait or be rejected, but length alone never makes a recipe fail in an
 * unplanned way, and never makes a path malformed. */
static void check_call(uint64_t session, const char *function, const char *more)
{
    const size_t call = call_with_path(session, function, more);

    calls++;
    if (!failed_with(call, "script_failed") && !failed_with(call, "bad_path")) return;
    printf("# %s, %zu bytes: %.200s\n", function, strlen(path), bench_text(&bench, call));
    surprises++;
}

static void put_argument(struct buf *args, const struct declared_argument *a)
{
    static const char *const strings = " data error id item member state to value ";
    static const char *const omitted =
        " path paths items after from min max if_is reentrant "
        "take_over try unused wait ";
    char word[DECLARED_NAME_BYTES + 2];

    snprintf(word, sizeof word, " %s ", a->name);
    if (strstr(omitted, word) != NULL) return;
    if (strstr(strings, word) != NULL) {
        buf_printf(args, "%s = '%s', ", a->name,
                   strcmp(a->name, "state") == 0 ? "up" : "x");
    } else {
        buf_printf(args, "%s = %d, ", a->name, a->min > 1 ? (int) a->min : 1);
    }
}

static void call_all_functions(const struct declared_function *functions, uint32_t count,
                               uint64_t session)
{
    struct buf args = { 0 };

    for (const struct declared_function *f = functions; f < functions + count; f++) {
        buf_clear(&args);
        for (uint32_t i = 0; i < f->count; i++) put_argument(&args, &f->arguments[i]);
        buf_put_u8(&args, '\0');
        check_call(session, f->label, (const char *) args.ptr);
    }
    buf_fini(&args);
}

static void built_in_recipes_handle_every_path_length(void)
{
    calls = surprises = 0;
    for (const struct recipe_shipped *r = RECIPES_SHIPPED; r->name != NULL; r++) {
        static struct declared_function functions[32];
        const uint32_t count = declared_functions(r, functions, 32);

        OK(count > 0 && functions[0].count > 0 &&
           functions[0].arguments[0].kind[0] != '\0');
        fresh();
        for (size_t len = PATH_BYTES_MAX - SUFFIX_BYTES_MAX; len <= PATH_BYTES_MAX + 1;
             len++) {
            set_path_length(len);
            call_all_functions(functions, count, 1);
            call_all_functions(functions, count, 2); /* meets what the first session left */
        }
        bench_fini(&bench);
    }
    OK(calls > 50 * 2 * SUFFIX_BYTES_MAX);
    IS(surprises, 0);
}

static void a_lock_whose_nodes_do_not_fit_is_too_large(void)
{
    fresh();
    for (size_t len = PATH_BYTES_MAX - strlen("/holder") + 1; len <= PATH_BYTES_MAX;
         len++) {
        set_path_length(len);
        OK(failed_with(call_with_path(1, "lock.acquire", ""), "too_large"));
    }
    bench_fini(&bench);
}

static void tx_functions_handle_every_path_length(void)
{
    static const char probe[] =
        "return { run = function(tx, args)\n"
        "  pcall(tx.create, tx, args.path)\n"
        "  pcall(tx.create, tx, args.path .. '/c')\n"
        "  for _, second in ipairs { 'c', args.path, 1, { sequential = true } } do\n"
        "    pcall(tx[args.name], tx, args.path, second, second)\n"
        "    pcall(tx[args.name], tx, args.path, second)\n"
        "  end\n"
        "  pcall(tx[args.name], tx, args.path)\n"
        "  tx:fail('survived')\n"
        "end }";
    lua_State *L = luaL_newstate();
    char more[80];

    calls = surprises = 0;
    fresh();
    bench_recipe_put(&bench, "probe", bytes_str(probe));
    tx_object_setup(L);
    tx_object_push_methods(L);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
        snprintf(more, sizeof more, "name = '%s'", lua_tostring(L, -2));
        for (size_t len = PATH_BYTES_MAX - SUFFIX_BYTES_MAX; len <= PATH_BYTES_MAX + 1;
             len++) {
            set_path_length(len);
            calls++;
            surprises +=
                !failed_with(call_with_path(1, "probe.run", more), "refused: survived");
        }
    }
    lua_close(L);
    bench_fini(&bench);
    OK(calls > 30 * SUFFIX_BYTES_MAX);
    IS(surprises, 0);
}

static void a_path_that_is_too_long_has_no_node_and_no_quota(void)
{
    struct node n;
    struct quota q;

    fresh();
    for (size_t len = PATH_BYTES_MAX + 1; len <= PATH_BYTES_MAX + 8; len++) {
        set_path_length(len);
        OK(!node_find(&bench.state.view, bytes_str(path), &n));
        OK(!quota_read(&bench.state.view, bytes_str(path), &q));
    }
    bench_fini(&bench);
}

int main(void)
{
    TEST(a_path_that_is_too_long_has_no_node_and_no_quota);
    TEST(a_lock_whose_nodes_do_not_fit_is_too_large);
    TEST(built_in_recipes_handle_every_path_length);
    TEST(tx_functions_handle_every_path_length);
    return tap_done();
}
