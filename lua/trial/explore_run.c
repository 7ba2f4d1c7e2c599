#include "lua/trial/explore_run.h"

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

#include "lua/sandbox/text.h"

/* Keys in the registry. */
static char EXPLORER;  /* lib.explorer of exploration.lua */
static char VARIABLES; /* a list of {function, upvalue index, its first fingerprint} */
static char SAVED;     /* maps each table of the saved run to a copy of its fields */

enum {
    ACTIONS_MAX = 10000,
    GC_PAUSE_PERCENT =
        400, /* most of the heap is code, which each collection would mark again */
    STEP_FUEL_MAX = 50000000, /* about half a second */
};

/* The arguments and results of one protected function. */
struct request_to_lua {
    struct explore_run *run;
    void (*function)(lua_State *L, struct request_to_lua *q);
    const char *name;
    lua_Integer numbers[2];
    struct bytes text;
    const struct trial_recipe *recipes;
    struct buf *out[2];
    uint64_t result;
};

static int dispatch(lua_State *L)
{
    struct request_to_lua *q = lua_touserdata(L, 1);

    sandbox_limit(sandbox_of(L), STEP_FUEL_MAX);
    lua_settop(L, 0);
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &EXPLORER) == LUA_TNIL) {
        test_file_push(L, "explorer");
        lua_pushvalue(L, -1);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &EXPLORER);
    }
    lua_getfield(L, -1, q->name);
    lua_replace(L, 1);
    lua_settop(L, 1);
    q->function(L, q);
    return 0;
}

/* Runs q->function with the explorer's function q->name on the stack. `what` names the user's code
 * that it runs. */
static bool protect(struct request_to_lua *q, const char *what)
{
    struct explore_run *r = q->run;

    if (r->error.len > 0) return false;
    if (test_file_call(&r->file, dispatch, q)) return true;
    if (r->file.sandbox.over == SANDBOX_FUEL) {
        buf_printf(&r->error,
                   "%s does not finish: it was stopped at line %d. Look for an endless "
                   "loop there. If there is none, check the exploration's `always` "
                   "function",
                   what, r->file.sandbox.over_line);
    } else {
        buf_put_bytes_raw(&r->error, buf_bytes(&r->file.message));
    }
    return false;
}

void explore_run_open(struct explore_run *r, const struct trial_tests *tests)
{
    *r = (struct explore_run){ 0 };
    if (!test_file_open(&r->file, tests))
        buf_put_bytes_raw(&r->error, buf_bytes(&r->file.message));
}

void explore_run_close(struct explore_run *r)
{
    test_file_close(&r->file);
    fingerprint_fini(&r->fingerprint);
    trial_snapshot_fini(&r->snapshot);
    buf_fini(&r->error);
    buf_fini(&r->message);
    free(r->actions);
}

/* --- the variables of the test file ---
 *
 * Steps may keep their model in local or global variables, so these are part of the state. */

static const void *call_class(lua_State *L)
{
    test_file_push(L, "call_class");
    const void *class = lua_topointer(L, -1);

    lua_pop(L, 1);
    return class;
}

static bool is_in_test_file(lua_State *L, const struct explore_run *r)
{
    const struct bytes name = r->file.tests->tests_name;
    lua_Debug about;

    lua_pushvalue(L, -1);
    lua_getinfo(L, ">S", &about);
    return about.what[0] == 'L' && bytes_begin_with(name, bytes_str(about.source + 1)) &&
           strlen(about.source + 1) >= (name.len < 64 ? name.len : 64);
}

static bool visit(lua_State *L, int seen, const void *object)
{
    const bool is_new = lua_rawgetp(L, seen, object) == LUA_TNIL;

    lua_pushboolean(L, true);
    lua_rawsetp(L, seen, object);
    lua_pop(L, 1);
    return is_new;
}

/* Adds the upvalues of the functions that can be reached from the value on top to the list at
 * `seen` + 1. */
static void find_variables(lua_State *L, const struct explore_run *r, int seen)
{
    const int value = lua_gettop(L);

    luaL_checkstack(L, 8, "the exploration is nested too deeply");
    if (value > seen + 600 || lua_topointer(L, value) == NULL) return;
    if (!visit(L, seen, lua_topointer(L, value))) return;
    if (lua_istable(L, value)) {
        for (lua_pushnil(L); lua_next(L, value) != 0; lua_pop(L, 1))
            find_variables(L, r, seen);
    }
    if (!lua_isfunction(L, value) || !is_in_test_file(L, r)) return;
    for (int i = 1; lua_getupvalue(L, value, i) != NULL; i++, lua_pop(L, 1)) {
        find_variables(L, r, seen);
        if (lua_isfunction(L, -1) || !visit(L, seen, lua_upvalueid(L, value, i))) continue;
        lua_createtable(L, 3, 0);
        lua_pushvalue(L, value);
        lua_rawseti(L, -2, 1);
        lua_pushinteger(L, i);
        lua_rawseti(L, -2, 2);
        lua_rawseti(L, seen + 1, (lua_Integer) lua_rawlen(L, seen + 1) + 1);
    }
}

/* Adds the variable whose entry is on top to the fingerprint, and returns its name. */
static const char *add_variable(lua_State *L, struct explore_run *r, uint64_t place,
                                const void *class)
{
    lua_rawgeti(L, -1, 1);
    lua_rawgeti(L, -2, 2);
    const char *name = lua_getupvalue(L, -2, (int) lua_tointeger(L, -1));

    fingerprint_add_value(&r->fingerprint, L, place, class);
    lua_pop(L, 2);
    return name;
}

/* Stores each variable's fingerprint, and appends the names of those that had another one. */
static void compare_variables(lua_State *L, struct request_to_lua *q)
{
    struct explore_run *r = q->run;

    lua_rawgetp(L, LUA_REGISTRYINDEX, &VARIABLES);
    for (lua_Integer i = 1; lua_rawgeti(L, -1, i) == LUA_TTABLE; i++, lua_pop(L, 1)) {
        fingerprint_begin(&r->fingerprint, &r->file.trial);
        const char *name = add_variable(L, r, 0, call_class(L));
        const lua_Integer hash = (lua_Integer) fingerprint_end(&r->fingerprint);

        if (lua_rawgeti(L, -1, 3) != LUA_TNIL && lua_tointeger(L, -1) != hash) {
            buf_printf(q->out[0], "%s%s", q->out[0]->len > 0 ? ", " : "",
                       strcmp(name, "_ENV") == 0 ? "a global variable" : name);
        }
        lua_pushinteger(L, hash);
        lua_rawseti(L, -3, 3);
        lua_pop(L, 1);
    }
}

void explore_run_changed_variables(struct explore_run *r, struct buf *names)
{
    struct request_to_lua q = {
        .run = r, .function = compare_variables, .name = "name", .out = { names }
    };

    (void) protect(&q, "the exploration");
}

/* --- preparing --- */

static void get_name(lua_State *L, struct request_to_lua *q)
{
    lua_pushinteger(L, q->numbers[0]);
    lua_call(L, 1, 1);
    q->result = lua_isstring(L, -1) != 0;
    if (q->result) buf_put_bytes_raw(q->out[0], text_at(L, -1));
}

bool explore_run_name(struct explore_run *r, unsigned index, struct buf *name)
{
    struct request_to_lua q = { .run = r,
                                .function = get_name,
                                .name = "name",
                                .numbers = { index },
                                .out = { name } };

    buf_clear(name);
    return protect(&q, "the exploration") && q.result;
}

static lua_Integer integer_field(lua_State *L, const char *name)
{
    const int type = lua_getfield(L, -1, name);
    const lua_Integer value = type == LUA_TNUMBER    ? lua_tointeger(L, -1)
                              : type == LUA_TBOOLEAN ? lua_toboolean(L, -1)
                                                     : -1;

    lua_pop(L, 1);
    return value;
}

static void read_actions(lua_State *L, struct explore_run *r)
{
    lua_getfield(L, -1, "actions");
    r->actions_count = lua_rawlen(L, -1);
    if (r->actions_count > ACTIONS_MAX)
        luaL_error(L,
                   "the exploration is too large: steps * clients must be at most %d. Use "
                   "fewer steps or fewer clients",
                   ACTIONS_MAX);
    r->actions = mem_grow(r->actions, r->actions_count * sizeof *r->actions);
    r->has_steps = false;
    for (size_t i = 0; i < r->actions_count; i++) {
        struct action *a = &r->actions[i];

        lua_rawgeti(L, -1, (lua_Integer) i + 1);
        a->client = (unsigned) integer_field(L, "client");
        a->is_fault = integer_field(L, "is_fault") == 1;
        lua_getfield(L, -1, "name");
        snprintf(a->name, sizeof a->name, "%s", lua_tostring(L, -1));
        lua_pop(L, 2);
        r->has_steps = r->has_steps || !a->is_fault;
    }
    lua_pop(L, 1);
}

static void push_recipes(lua_State *L, const struct trial_recipe *recipes,
                         lua_Integer count)
{
    lua_newtable(L);
    for (lua_Integer i = 0; i < count; i++) {
        lua_createtable(L, 2, 0);
        text_push(L, recipes[i].name);
        lua_rawseti(L, -2, 1);
        text_push(L, recipes[i].source);
        lua_rawseti(L, -2, 2);
        lua_rawseti(L, -2, i + 1);
    }
}

static void prepare(lua_State *L, struct request_to_lua *q)
{
    struct explore_run *r = q->run;

    text_push(L, q->text);
    if (q->numbers[0] > 0) push_recipes(L, q->recipes, q->numbers[0]);
    lua_call(L, lua_gettop(L) - 1, 1);
    lua_gc(L, LUA_GCSETPAUSE, GC_PAUSE_PERCENT);
    r->depth = integer_field(L, "depth");
    r->seeds = integer_field(L, "seeds");
    r->is_symmetric = integer_field(L, "is_symmetric") == 1;
    read_actions(L, r);
    lua_newtable(L);
    lua_newtable(L);
    lua_getfield(L, 1, "definition");
    find_variables(L, r, 2);
    lua_settop(L, 3);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &VARIABLES);
    compare_variables(L, q);
}

void explore_run_prepare(struct explore_run *r, struct bytes name,
                         const struct trial_recipe *from, size_t from_count)
{
    struct request_to_lua q = { .run = r,
                                .function = prepare,
                                .name = "prepare",
                                .text = name,
                                .recipes = from,
                                .numbers = { (lua_Integer) from_count } };

    (void) protect(&q, "the recipe");
}

/* --- running --- */

static void call_with_flags(lua_State *L, struct request_to_lua *q)
{
    lua_pushboolean(L, q->numbers[0] != 0);
    lua_pushboolean(L, q->numbers[1] != 0);
    lua_call(L, 2, 1);
    q->result = lua_toboolean(L, -1) != 0;
}

void explore_run_begin(struct explore_run *r, bool is_random, bool describes)
{
    struct request_to_lua q = { .run = r,
                                .function = call_with_flags,
                                .name = "begin",
                                .numbers = { is_random, describes } };

    (void) protect(&q, "setup");
}

bool explore_run_is_suspect(struct explore_run *r)
{
    struct request_to_lua q = { .run = r,
                                .function = call_with_flags,
                                .name = "is_suspect" };

    return protect(&q, "the exploration") && q.result;
}

static void call_for_outcome(lua_State *L, struct request_to_lua *q)
{
    struct explore_run *r = q->run;

    lua_pushinteger(L, q->numbers[0]);
    lua_call(L, 1, 3);
    q->result = (uint64_t) lua_tointeger(L, 1);
    if (q->result != STEP_FAILED) return;
    snprintf(r->kind, sizeof r->kind, "%s", lua_tostring(L, 2));
    buf_clear(&r->message);
    buf_put_bytes_raw(&r->message, text_at(L, 3));
}

enum step_outcome explore_run_step(struct explore_run *r, struct step_move *move,
                                   struct rng *rng)
{
    struct request_to_lua q = {
        .run = r, .function = call_for_outcome, .name = "step", .numbers = { move->action }
    };
    struct choices *c = &r->file.choices;

    c->move = *move;
    c->made = 0;
    c->rng = rng;
    if (!protect(&q, r->actions[move->action - 1].name)) return STEP_DEAD_END;
    *move = c->move;
    move->picks_count = c->made;
    return (enum step_outcome) q.result;
}

enum step_outcome explore_run_finish(struct explore_run *r)
{
    struct request_to_lua q = { .run = r, .function = call_for_outcome, .name = "finish" };

    return protect(&q, "the `eventually` or `finally` function")
               ? (enum step_outcome) q.result
               : STEP_DEAD_END;
}

static void take_fingerprint(lua_State *L, struct request_to_lua *q)
{
    struct explore_run *r = q->run;
    const void *class = call_class(L);
    uint64_t place = 0;

    lua_call(L, 0, LUA_MULTRET);
    fingerprint_begin(&r->fingerprint, &r->file.trial);
    fingerprint_add_cluster(&r->fingerprint);
    while (lua_gettop(L) > 0) fingerprint_add_value(&r->fingerprint, L, place++, class);
    lua_rawgetp(L, LUA_REGISTRYINDEX, &VARIABLES);
    for (lua_Integer i = 1; lua_rawgeti(L, 1, i) == LUA_TTABLE; i++, lua_pop(L, 1))
        (void) add_variable(L, r, place++, class);
    q->result = fingerprint_end(&r->fingerprint);
}

uint64_t explore_run_fingerprint(struct explore_run *r)
{
    struct request_to_lua q = { .run = r, .function = take_fingerprint, .name = "model" };

    (void) protect(&q, "comparing t.model");
    return q.result;
}

/* --- snapshots --- */

enum { SAVED_AT = 3, NESTING_MAX = 200 }; /* stack indexes */

/* Saves the tables that can be reached from the value on top. False if it reaches a function of the
 * test file, which may have variables of its own. */
static bool save_tables(lua_State *L, const struct explore_run *r)
{
    const int table = lua_gettop(L), copy = table + 1;
    bool is_complete = table < NESTING_MAX;

    if (lua_isfunction(L, table)) return !is_in_test_file(L, r);
    if (!lua_istable(L, table) || !is_complete) return is_complete;
    luaL_checkstack(L, 8, NULL);
    lua_pushvalue(L, table);
    const bool is_known = lua_rawget(L, SAVED_AT) != LUA_TNIL;

    lua_pop(L, 1);
    if (is_known) return true;
    lua_createtable(L, 0, 4);
    lua_pushvalue(L, table);
    lua_pushvalue(L, copy);
    lua_rawset(L, SAVED_AT);
    for (lua_pushnil(L); lua_next(L, table) != 0;) {
        is_complete = save_tables(L, r) && is_complete;
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        lua_rawset(L, copy);
    }
    lua_pop(L, 1);
    return is_complete;
}

/* The explorer's function returns the run, and a table in it that never changes. A variable's value
 * is kept as the fourth field of its entry. */
static void save(lua_State *L, struct request_to_lua *q)
{
    lua_call(L, 0, 2);
    lua_createtable(L, 0, 16);
    lua_pushvalue(L, 2);
    lua_pushboolean(L, false);
    lua_rawset(L, SAVED_AT);
    lua_pushvalue(L, 1);
    q->result = save_tables(L, q->run);
    lua_rawgetp(L, LUA_REGISTRYINDEX, &VARIABLES);
    for (lua_Integer i = 1; lua_rawgeti(L, -1, i) == LUA_TTABLE; i++, lua_pop(L, 3)) {
        lua_rawgeti(L, -1, 1);
        lua_rawgeti(L, -2, 2);
        lua_getupvalue(L, -2, (int) lua_tointeger(L, -1));
        (void) save_tables(L, q->run);
        lua_rawseti(L, -4, 4);
    }
    lua_settop(L, SAVED_AT);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &SAVED);
}

bool explore_run_save(struct explore_run *r)
{
    struct request_to_lua q = { .run = r, .function = save, .name = "save" };

    r->waiter_nodes_len = r->file.monitor.waiter_nodes.len;
    return r->error.len == 0 && trial_save(&r->file.trial, &r->snapshot) &&
           protect(&q, "saving t.model") && q.result;
}

/* The table is below its copy, which is on top. */
static void restore_fields(lua_State *L)
{
    const int copy = lua_gettop(L), table = copy - 1;

    for (lua_pushnil(L); lua_next(L, table) != 0; lua_pop(L, 1)) {
        lua_copy(L, -2, -1);
        if (lua_rawget(L, copy) != LUA_TNIL) continue;
        lua_pushvalue(L, -2);
        lua_pushnil(L);
        lua_rawset(L, table);
    }
    for (lua_pushnil(L); lua_next(L, copy) != 0;) {
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        lua_rawset(L, table);
    }
}

static void restore(lua_State *L, struct request_to_lua *q)
{
    (void) q;
    lua_rawgetp(L, LUA_REGISTRYINDEX, &SAVED);
    for (lua_pushnil(L); lua_next(L, 2) != 0; lua_pop(L, 1)) {
        if (lua_istable(L, -1)) restore_fields(L);
    }
    lua_rawgetp(L, LUA_REGISTRYINDEX, &VARIABLES);
    for (lua_Integer i = 1; lua_rawgeti(L, -1, i) == LUA_TTABLE; i++, lua_pop(L, 3)) {
        lua_rawgeti(L, -1, 1);
        lua_rawgeti(L, -2, 2);
        lua_rawgeti(L, -3, 4);
        lua_setupvalue(L, -3, (int) lua_tointeger(L, -2));
    }
    lua_settop(L, 1);
    lua_call(L, 0, 0);
}

void explore_run_restore(struct explore_run *r)
{
    struct request_to_lua q = { .run = r, .function = restore, .name = "restore" };

    if (!protect(&q, "restoring t.model")) return;
    trial_restore(&r->file.trial, &r->snapshot);
    r->file.monitor.waiter_nodes.len = r->waiter_nodes_len;
    buf_clear(&r->file.monitor.error);
    buf_clear(&r->file.said);
}

/* --- failures --- */

static void call_with_kind(lua_State *L, struct request_to_lua *q)
{
    lua_pushstring(L, q->run->kind);
    lua_call(L, 1, 2);
    for (int i = 0; i < 2 && q->out[i] != NULL; i++)
        buf_put_bytes_raw(q->out[i], text_at(L, i + 1));
}

void explore_run_describe(struct explore_run *r, struct buf *title, struct buf *test)
{
    struct request_to_lua q = {
        .run = r, .function = call_with_kind, .name = "describe", .out = { title, test }
    };

    (void) protect(&q, "the exploration");
}

static void conclude(lua_State *L, struct request_to_lua *q)
{
    lua_call(L, 0, 2);
    buf_put_bytes_raw(q->out[0], text_at(L, 1));
    buf_put_bytes_raw(q->out[1], text_at(L, 2));
}

void explore_run_conclude(struct explore_run *r, struct buf *notes, struct buf *paths)
{
    struct request_to_lua q = {
        .run = r, .function = conclude, .name = "conclude", .out = { notes, paths }
    };

    (void) protect(&q, "the exploration");
}

void explore_run_ignore(struct explore_run *r)
{
    struct request_to_lua q = { .run = r, .function = call_with_kind, .name = "ignore" };

    (void) protect(&q, "the exploration");
}
