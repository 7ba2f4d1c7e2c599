#include "lua/trial/test_file.h"

#include <lauxlib.h>
#include <stdio.h>

#include "core/base/check.h"
#include "lua/host/shipped.h"
#include "lua/sandbox/fault.h"
#include "lua/trial/explore_bindings.h"

#define TESTS "tidelock.tests" /* the registry's name for what trial.lua returns */

enum {
    MEMORY_MAX = 256 << 20,
    FUEL_MAX =
        500000000, /* of one test: a few seconds; what recipes spend is not counted */
    SESSION_NONE = 0,
};

/* trial.lua comes first and returns a table, which the other files get and extend. */
static void load_library(lua_State *L, struct test_file *f)
{
    trial_bindings_push(L, &f->bindings);
    explore_bindings_add(L, f);
    const int host = lua_gettop(L);

    for (const struct recipe_shipped *s = TRIAL_SHIPPED; s->name != NULL; s++) {
        sandbox_push_compiled(L, s->name, bytes_of(s->source, s->len));
        sandbox_push_environment(L);
        lua_setupvalue(L, -2, 1);
        lua_pushvalue(L, host);
        lua_getfield(L, LUA_REGISTRYINDEX, TESTS);
        lua_call(L, 2, 1);
        if (s == TRIAL_SHIPPED) lua_setfield(L, LUA_REGISTRYINDEX, TESTS);
        lua_settop(L, host);
    }
}

void test_file_push(lua_State *L, const char *name)
{
    lua_getfield(L, LUA_REGISTRYINDEX, TESTS);
    lua_getfield(L, -1, name);
    lua_remove(L, -2);
}

static int load(lua_State *L)
{
    static const char *const globals[] = { "test", "explore", "print" };
    struct test_file *f = lua_touserdata(L, 1);
    char name[80];

    load_library(L, f);
    snprintf(name, sizeof name, "%.*s", (int) f->tests->tests_name.len,
             (const char *) f->tests->tests_name.ptr);
    sandbox_push_compiled(L, name, f->tests->tests);
    sandbox_push_environment(L);
    for (size_t i = 0; i < sizeof globals / sizeof *globals; i++) {
        test_file_push(L, globals[i]);
        lua_setfield(L, -2, globals[i]);
    }
    lua_setupvalue(L, -2, 1);
    lua_call(L, 0, 0);
    return 0;
}

static int describe(lua_State *L)
{
    struct test_file *f = lua_touserdata(L, 1);
    size_t len;
    const char *text;

    fault_push_text(L, 2);
    text = lua_tolstring(L, -1, &len);
    buf_clear(&f->message);
    buf_put(&f->message, text, len);
    return 0;
}

/* The sandbox's own text for an exhausted budget gives advice that suits only recipes. */
static void describe_limit(struct test_file *f)
{
    const struct sandbox *s = &f->sandbox;

    if (s->over == SANDBOX_WITHIN) return;
    if (s->over != SANDBOX_FUEL) {
        sandbox_describe_over(s, &f->message);
        return;
    }
    buf_printf(&f->message,
               "fuel: the test's own code exceeded its instruction budget of %d units",
               FUEL_MAX);
    if (s->over_line != 0) buf_printf(&f->message, ", at line %d", s->over_line);
    buf_put_text(&f->message, "; look for an endless loop in the test");
}

bool test_file_call(struct test_file *f, lua_CFunction function, void *ctx)
{
    buf_clear(&f->message);
    if (f->sandbox.over == SANDBOX_WITHIN) {
        sandbox_refill(&f->sandbox);
        if (sandbox_call(&f->sandbox, function, ctx) == LUA_OK) return true;
        if (f->sandbox.over == SANDBOX_WITHIN) {
            sandbox_refill(&f->sandbox);
            if (sandbox_call(&f->sandbox, describe, f) == LUA_OK) return false;
        }
        lua_settop(f->sandbox.lua, 0);
    }
    buf_clear(&f->message);
    buf_put_text(&f->message, "the tests were stopped: ");
    describe_limit(f);
    return false;
}

bool test_file_open(struct test_file *f, const struct trial_tests *tests)
{
    const struct sandbox_budget budget = { .memory_max = MEMORY_MAX, .fuel_max = FUEL_MAX };

    *f = (struct test_file){ .tests = tests };
    f->bindings.trial = &f->trial;
    f->bindings.said = &f->said;
    f->bindings.beside = tests->beside;
    CHECK(sandbox_open(&f->sandbox, budget) == 0);
    return test_file_call(f, load, f);
}

void test_file_close(struct test_file *f)
{
    if (f->has_trial) trial_fini(&f->trial);
    sandbox_close(&f->sandbox);
    monitor_fini(&f->monitor);
    buf_fini(&f->bindings.args);
    buf_fini(&f->bindings.wants);
    buf_fini(&f->bindings.name);
    buf_fini(&f->bindings.next);
    buf_fini(&f->message);
    buf_fini(&f->said);
}

void test_file_new_trial(struct test_file *f, void (*init)(struct trial *t))
{
    if (f->has_trial) trial_fini(&f->trial);
    init(&f->trial);
    f->has_trial = true;
    host_look_beside(f->trial.host, f->tests->beside);
}

bool test_file_put(struct test_file *f, struct bytes name, struct bytes source)
{
    struct trial_bindings *b = &f->bindings;
    struct request q = { .kind = REQUEST_WRITE, .single = true, .wants_count = 1 };
    struct result result;
    struct want w = { .kind = WANT_CREATE, .data = source, .flags = TX_PARENTS };

    buf_clear(&b->name);
    buf_put_text(&b->name, SCRIPT_DIRECTORY "/");
    buf_put_bytes_raw(&b->name, name);
    w.path = buf_bytes(&b->name);
    buf_clear(&b->wants);
    want_encode(&b->wants, &w);
    q.wants = buf_bytes(&b->wants);
    CHECK(trial_answer(&f->trial, trial_send(&f->trial, SESSION_NONE, &q), &result));
    buf_clear(&f->message);
    buf_put_bytes_raw(&f->message, result.message);
    return result.code == 0;
}

bool test_file_put_recipes(struct test_file *f)
{
    const struct trial_tests *t = f->tests;

    for (size_t i = 0; i < t->others_count; i++) {
        if (!test_file_put(f, t->others[i].name, t->others[i].source)) return false;
    }
    return t->others != NULL || test_file_put(f, t->recipe_name, t->recipe);
}
