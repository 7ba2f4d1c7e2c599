#include "lua/sandbox/sandbox.h"

#include <lauxlib.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/field_chains.h"
#include "lua/sandbox/preempt.h"
#include "lua/sandbox/library.h"
#include "lua/sandbox/profile.h"
#include "lua/sandbox/slow_time.h"
#include "lua/sandbox/value.h"

#define ENVIRONMENT "tidelock.environment" /* the metatable of every run's environment */

/* A run stalls at this percentage of its CPU time limit. Sanitizers make all work slower. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { STALL_PERCENT = 2000 };
#else
enum { STALL_PERCENT = 150 };
#endif

static int line_of(lua_State *L);

static char the_end; /* its address is the error value that no pcall keeps */

static _Thread_local struct line_observer *observer;

/* Full fuel while the state is set up: what we do there is bounded by us. */
static const uint64_t FUEL_UNBOUNDED = UINT64_MAX;

/* Lua collects everything when it is refused and asks again. Near the limit that could
 * happen at each small allocation, so it is priced like allocating all that is walked. */
static void pay_for_collection(struct sandbox *s)
{
    uint64_t price = s->memory / SANDBOX_FUEL_BYTES;

    s->fuel -= price < s->fuel ? price : s->fuel;
}

/* While Lua moves a block, which may be its stack, the running line cannot be looked up. */
static bool may_grow(struct sandbox *s, size_t old, size_t size)
{
    uint64_t price = SANDBOX_FUEL_BLOCK + size / SANDBOX_FUEL_BYTES;

    if (size - old > s->memory_limit - s->memory) {
        s->refused = SANDBOX_MEMORY;
        pay_for_collection(s);
        return false;
    }
    if (price > s->fuel) {
        s->refused = SANDBOX_FUEL;
        s->fuel = 0;
        if (s->lua != NULL && s->over_line == 0 && old == 0) s->over_line = line_of(s->lua);
        return false;
    }
    s->fuel -= price;
    return true;
}

static uint64_t stall_ns_of(const struct sandbox_budget *b)
{
    return b->cpu_ms_max * STALL_PERCENT * 10000;
}

/* Reads the CPU clock, which takes a system call, only once for each tick of the coarse clock. */
static bool has_run_for(struct sandbox *s, uint64_t limit_ns)
{
    if (s->budget.cpu_ms_max == 0) return false;
    const uint64_t tick_ns = os_ns(CLOCK_MONOTONIC_COARSE);
    if (tick_ns == s->stall_tick_ns) return false;
    const uint64_t now = slow_time_read_cpu_ns() + 1;

    s->stall_tick_ns = tick_ns;
    if (s->stall_first_ns == 0) {
        s->stall_first_ns = now - (s->is_check_due ? preempt_delay_ns() : 0);
    }
    return now > s->stall_first_ns + limit_ns; /* a signal may have started the clock after `now` */
}

/* The limit is lower after a signal, because the signals start late and are milliseconds apart. */
static bool is_stalling(struct sandbox *s)
{
    if (!s->is_check_due) return has_run_for(s, s->stall_ns_max);
    return has_run_for(s, s->stall_ns_max / 3 * 2) || preempt_is_past_deadline();
}

/* A table's serial number follows it in its block. Lua names no type when it frees a block, so every
 * block of that size gets the room, which the heap's rounding would waste anyway. */
static size_t block_bytes(const struct sandbox *s, size_t size)
{
    return size == s->table_bytes ? size + sizeof s->tables : size;
}

uint64_t sandbox_table_serial(lua_State *L, int table)
{
    uint64_t serial;

    memcpy(&serial, (const char *) lua_topointer(L, table) + sandbox_of(L)->table_bytes, sizeof serial);
    return serial;
}

static void *reallocate(struct sandbox *s, void *ptr, size_t old, size_t size)
{
    void *moved;

    CHECK(old <= s->memory);
    if (size == 0) {
        if (ptr != NULL) heap_free(&s->heap, ptr, block_bytes(s, old));
        s->memory -= old;
        return NULL;
    }
    if (size > old && !may_grow(s, old, size)) return NULL;
    moved = ptr == NULL ? heap_alloc(&s->heap, block_bytes(s, size))
                        : heap_move(&s->heap, ptr, block_bytes(s, old), block_bytes(s, size));
    s->memory = s->memory - old + size;
    CHECK(s->memory <= s->memory_limit); /* B1 */
    return moved;
}

static void *allocate(void *ctx, void *ptr, size_t size_old, size_t size)
{
    struct sandbox *s = ctx;
    const bool was = sandbox_set_preemptible(s, false);
    /* Without ptr, size_old is a type. */
    const bool is_table = ptr == NULL && size_old == LUA_TTABLE;

    if (is_table) s->table_bytes = size;
    char *moved = reallocate(s, ptr, ptr == NULL ? 0 : size_old, size);

    if (is_table && moved != NULL) memcpy(moved + size, &s->tables, sizeof s->tables);
    s->tables += is_table;
    sandbox_set_preemptible(s, was);
    return moved;
}

static int panic(lua_State *L)
{
    (void) L;
    check_failed(__FILE__, __LINE__,
                 "Lua errors must be raised only inside sandbox_call()");
}

/* --- the budget --- */

static void hook(lua_State *L, lua_Debug *activation);

/* The line of the recipe that runs, or that called what runs; 0: there is none. */
static int line_of(lua_State *L)
{
    lua_Debug at = { .currentline = -1 };

    for (int level = 0; at.currentline < 0 && lua_getstack(L, level, &at); level++) {
        lua_getinfo(L, "l", &at);
    }
    return at.currentline < 0 ? 0 : at.currentline;
}

static void end_run(lua_State *L, enum sandbox_over why)
{
    struct sandbox *s = sandbox_of(L);

    if (s->over == SANDBOX_WITHIN && s->over_line == 0) s->over_line = line_of(L);
    s->over = why;
    lua_sethook(L, hook, LUA_MASKCOUNT, 1); /* B2 */
    lua_pushlightuserdata(L, &the_end);
    lua_error(L);
}

static bool cpu_spent(struct sandbox *s)
{
    uint64_t now;

    if (s->budget.cpu_ms_max == 0) return false;
    now = s->cpu_last_ns = slow_time_read_cpu_ns() + 1;
    if (s->cpu_first_ns == 0) s->cpu_first_ns = now;
    return now > s->cpu_first_ns + s->budget.cpu_ms_max * 1000000u;
}

uint64_t sandbox_fuel_left(struct sandbox *s)
{
    /* Code that asks can continue in another step, so it is told to end well before its limit. */
    const uint64_t limit_us = s->budget.cpu_ms_max * 600;

    if (limit_us == 0) return s->fuel;
    const uint64_t tick_ns = os_ns(CLOCK_MONOTONIC_COARSE);

    if (tick_ns != s->fuel_tick_ns) (void) cpu_spent(s);
    s->fuel_tick_ns = tick_ns;
    if (s->cpu_first_ns == 0 || s->cpu_last_ns <= s->cpu_first_ns) return s->fuel;
    const uint64_t spent_us = (s->cpu_last_ns - s->cpu_first_ns) / 1000;
    const uint64_t lasts =
        spent_us < limit_us ? s->budget.fuel_max * (limit_us - spent_us) / limit_us : 0;

    if (spent_us < limit_us / 3) return s->fuel; /* so that ordinary runs repeat exactly */
    return lasts < s->fuel ? lasts : s->fuel;
}

static void hook(lua_State *L, lua_Debug *activation)
{
    struct sandbox *s = sandbox_of(L);
    const bool counts = activation->event == LUA_HOOKCOUNT;
    const bool was = sandbox_set_preemptible(s, false);

    if (s->profile != NULL && s->over == SANDBOX_WITHIN &&
        !profile_hook(s->profile, L, activation)) {
        sandbox_profile_end(s);
        lua_sethook(L, hook, LUA_MASKCOUNT, SANDBOX_HOOK_COUNT);
    }
    if (activation->event == LUA_HOOKLINE && observer != NULL)
        observer->line(observer, L, activation);
    sandbox_set_preemptible(s, was);
    if (!counts) return;
    if (s->over == SANDBOX_WITHIN && (s->is_overdue || cpu_spent(s))) end_run(L, SANDBOX_TIME);
    sandbox_charge(L, SANDBOX_HOOK_FUEL);
}

void sandbox_charge(lua_State *L, uint64_t fuel)
{
    struct sandbox *s = sandbox_of(L);

    if (s->over != SANDBOX_WITHIN) end_run(L, s->over);
    if (fuel > s->fuel) {
        s->fuel = 0;
        end_run(L, SANDBOX_FUEL);
    }
    s->fuel -= fuel;
    if (s->is_check_due) sandbox_check_stall(L);
}

void sandbox_check_stall(lua_State *L)
{
    if (is_stalling(sandbox_of(L))) end_run(L, SANDBOX_TIME);
    sandbox_of(L)->is_check_due = false;
}

void sandbox_put_off(lua_State *L)
{
    end_run(L, SANDBOX_PUT_OFF);
}

void sandbox_after_pcall(lua_State *L, int status)
{
    struct sandbox *s = sandbox_of(L);

    if (s->over == SANDBOX_WITHIN && status == LUA_ERRMEM) s->over = s->refused;
    if (s->over != SANDBOX_WITHIN) end_run(L, s->over);
}

void sandbox_refill(struct sandbox *s)
{
    CHECK(s->over == SANDBOX_WITHIN); /* B2 */
    s->fuel = s->budget.fuel_max;
    s->memory_limit = s->budget.memory_max;
    s->cpu_first_ns = s->stall_first_ns = 0;
    s->stall_ns_max = stall_ns_of(&s->budget);
    s->is_overdue = s->is_check_due = false;
    s->compiled = (struct compile_meter){ 0 };
    s->over_line = 0;
    s->profile = NULL;
    lua_sethook(s->lua, hook, LUA_MASKCOUNT | (observer != NULL ? LUA_MASKLINE : 0),
                SANDBOX_HOOK_COUNT);
}

void sandbox_observe_lines(struct line_observer *o)
{
    observer = o;
}

void sandbox_profile(struct sandbox *s, struct profile *profile)
{
    if (profile == NULL) return;
    s->profile = profile;
    profile_move(profile, s);
    lua_sethook(s->lua, hook, LUA_MASKCOUNT | LUA_MASKLINE | LUA_MASKRET, SANDBOX_HOOK_COUNT);
}

/* Runs that share their fuel also share their time, except that each gets a third at least. */
void sandbox_limit(struct sandbox *s, uint64_t fuel_max)
{
    if (fuel_max == 0 || fuel_max >= s->fuel) return;
    const uint64_t full_ns = stall_ns_of(&s->budget);
    const uint64_t share_ns = full_ns / s->budget.fuel_max * fuel_max;

    s->fuel = fuel_max;
    s->stall_ns_max = share_ns > full_ns / 3 ? share_ns : full_ns / 3;
}

void sandbox_profile_end(struct sandbox *s)
{
    if (s->profile != NULL) profile_move(s->profile, NULL);
    s->profile = NULL;
}

void sandbox_share(struct sandbox *inner, const struct sandbox *outer)
{
    sandbox_refill(inner);
    inner->fuel = outer->fuel;
    inner->memory_limit = inner->memory + (outer->memory_limit - outer->memory);
    inner->cpu_first_ns = outer->cpu_first_ns;
    inner->stall_first_ns = outer->stall_first_ns;
    inner->stall_ns_max = outer->stall_ns_max;
    sandbox_profile(inner, outer->profile);
}

void sandbox_settle(const struct sandbox *inner, enum sandbox_over over, lua_State *outer)
{
    struct sandbox *s = sandbox_of(outer);

    s->fuel = inner->fuel < s->fuel ? inner->fuel : s->fuel;
    s->cpu_first_ns = inner->cpu_first_ns;
    s->stall_first_ns = inner->stall_first_ns;
    if (s->profile != NULL) profile_move(s->profile, s);
    if (over != SANDBOX_WITHIN) end_run(outer, over);
    sandbox_check_stall(outer); /* each inner run restarts the count of instructions */
}

void sandbox_describe_over(const struct sandbox *s, struct buf *out)
{
    char text[160];
    int len = 0;

    switch (s->over) {
    case SANDBOX_FUEL:
        len = snprintf(text, sizeof(text),
                       "fuel: the call exceeded its instruction budget of "
                       "%llu units (about 10 ms of work)",
                       (unsigned long long) s->budget.fuel_max);
        break;
    case SANDBOX_MEMORY:
        len = snprintf(text, sizeof(text),
                       "memory: the call exceeded its memory limit of %zu bytes",
                       s->budget.memory_max);
        break;
    case SANDBOX_TIME:
        if (preempt_is_past_deadline()) {
            len = snprintf(text, sizeof(text), "time: the recipes of this request together took too long");
            break;
        }
        len = snprintf(text, sizeof(text),
                       "time: the call exceeded its CPU time limit of %llu ms",
                       (unsigned long long) s->budget.cpu_ms_max);
        break;
    case SANDBOX_COMPILE_TIME:
        buf_put_bytes_raw(out, BYTES_LIT("time: the source takes too long to compile; replace "
                                         "long chains of `or`, `and` or `elseif` with a table"));
        return;
    case SANDBOX_PUT_OFF:
        return; /* nobody is told */
    case SANDBOX_WITHIN:
        CHECK(s->over != SANDBOX_WITHIN);
    }
    buf_put(out, text, (size_t) len);
    if (s->over_line != 0) {
        len = snprintf(text, sizeof(text), ", at line %d", s->over_line);
        buf_put(out, text, (size_t) len);
    }
    buf_put_bytes_raw(out, s->over == SANDBOX_MEMORY
                               ? BYTES_LIT("; keep less data in memory at a time")
                               : BYTES_LIT("; split the work across several calls"));
}

/* --- calls --- */

enum { STACK_LEVELS_MAX = 12, STACK_BYTES_MAX = 1000 };
enum { CALL_FUEL = 100 }; /* stands for the time of a call that does nothing */

/* The recipe's own functions, the innermost first: "gate:7 in bad < gate:20 in pass". Runs
 * where the error is raised, and allocates nothing of the sandbox's. */
static int note_stack(lua_State *L)
{
    struct sandbox *s = sandbox_of(L);
    lua_Debug at;
    char text[160];
    bool is_late = false;

    sandbox_set_preemptible(s, false);
    buf_clear(&s->stack);
    if (s->over != SANDBOX_WITHIN || lua_islightuserdata(L, 1)) return 1;
    for (int i = 0; i < STACK_LEVELS_MAX && lua_getstack(L, i, &at); i++) {
        lua_getinfo(L, "Sl", &at);
        if (at.currentline < 0 || s->stack.len > STACK_BYTES_MAX) continue;
        at.name = NULL;
        is_late = is_late || is_stalling(s);
        if (!is_late) lua_getinfo(L, "n", &at); /* scans the caller's code */
        const int len = snprintf(text, sizeof text, "%s%.64s:%d%s%.64s",
                                 s->stack.len == 0 ? "" : " < ", at.short_src, at.currentline,
                                 at.name == NULL ? "" : " in ", at.name == NULL ? "" : at.name);
        buf_put(&s->stack, text, (size_t) len);
    }
    return 1;
}

struct protected_call {
    struct preemptible_call call;
    struct sandbox *sandbox;
    int arguments;
};

static int run_protected(struct preemptible_call *call)
{
    const struct protected_call *c = CONTAINER_OF(call, struct protected_call, call);
    const int status = lua_pcall(c->sandbox->lua, c->arguments, 0, 1);

    sandbox_set_preemptible(c->sandbox, false);
    return status;
}

/* A stalling run first gets the chance to end at its next instruction, which names the line. */
static bool must_leave(struct preemptible_call *call)
{
    struct sandbox *s = CONTAINER_OF(call, struct protected_call, call)->sandbox;

    s->is_check_due = true;
    if (!s->is_preemptible) return false;
    if (s->compiled.piece_began_us != 0)
        return compile_is_stalling(&s->compiled, s->budget.cpu_ms_max) || preempt_is_past_deadline();
    if (s->is_overdue) return true;
    s->is_overdue = is_stalling(s);
    if (s->is_overdue) lua_sethook(s->lua, hook, LUA_MASKCOUNT, 1);
    return false;
}

static bool open_state(struct sandbox *s)
{
    s->lua = NULL;
    s->memory = 0;
    s->fuel = FUEL_UNBOUNDED;
    s->lua = lua_newstate(allocate, s);
    if (s->lua == NULL) return false;
    memcpy(lua_getextraspace(s->lua), &s, sizeof(s));
    lua_atpanic(s->lua, panic);
    return true;
}

/* A state that was left in mid-operation is inconsistent, and is never used again (B4). An empty
 * one takes its place, with the stack of a failed call: the message handler and an error value. */
static int call_preemptibly(struct sandbox *s, int arguments)
{
    struct protected_call c = { { run_protected, must_leave }, s, arguments };
    const int status = preempt_call(&c.call);

    if (status != PREEMPT_LEFT) return status;
    sandbox_set_preemptible(s, false);
    CHECK(open_state(s));
    lua_settop(s->lua, 2);
    s->fuel = 0;
    s->over = s->compiled.piece_began_us != 0 && !preempt_is_past_deadline() ? SANDBOX_COMPILE_TIME
                                                                             : SANDBOX_TIME;
    s->compiled.piece_began_us = 0;
    return LUA_ERRRUN;
}

int sandbox_call_host(lua_State *L, lua_CFunction function)
{
    struct sandbox *s = sandbox_of(L);
    const bool was = sandbox_set_preemptible(s, false);
    const int results = function(L);

    if (s->is_check_due) sandbox_check_stall(L);
    sandbox_set_preemptible(s, was);
    return results;
}

void sandbox_call_recipe(lua_State *L, int arguments, int results)
{
    const bool was = sandbox_set_preemptible(sandbox_of(L), true);

    sandbox_of(L)->hosts_recipe = true;
    lua_call(L, arguments, results);
    sandbox_set_preemptible(sandbox_of(L), was);
}

void sandbox_set_entry(lua_State *L, int table)
{
    const bool was = sandbox_set_preemptible(sandbox_of(L), true);

    lua_rawset(L, table);
    sandbox_set_preemptible(sandbox_of(L), was);
}

/* The time that one unit of fuel stands for. */
static uint64_t fuel_ns_of(const struct sandbox_budget *b)
{
    return stall_ns_of(b) / b->fuel_max;
}

static bool is_timed(const struct sandbox_budget *b)
{
    return stall_ns_of(b) > b->fuel_max;
}

void sandbox_timing_begin(const struct sandbox_budget *b)
{
    if (is_timed(b)) slow_time_begin();
}

uint64_t sandbox_timing_end(const struct sandbox_budget *b, uint64_t spent, uint64_t left)
{
    if (!is_timed(b)) return 0;
    const uint64_t fuel_ns = fuel_ns_of(b);
    const uint64_t slow_ns = slow_time_end_ns((spent + CALL_FUEL) * fuel_ns);

    if (slow_ns == 0) return 0;
    /* The last run may overshoot, so the fuel ends after two thirds of the stall limit. */
    const uint64_t fuel = slow_ns / fuel_ns * 3 / 2;

    return fuel < left ? fuel : left;
}

static int call_timed(struct sandbox *s, int arguments)
{
    const uint64_t fuel = s->fuel;

    if (!is_timed(&s->budget)) return lua_pcall(s->lua, arguments, 0, 1);
    slow_time_begin();
    const int status = call_preemptibly(s, arguments);

    s->fuel -= sandbox_timing_end(&s->budget, fuel > s->fuel ? fuel - s->fuel : 0, s->fuel);
    return status;
}

int sandbox_call(struct sandbox *s, lua_CFunction function, void *ctx)
{
    int status, given = lua_gettop(s->lua);

    CHECK(given <= 1);
    buf_clear(&s->stack); /* Lua calls no handler when an allocation fails */
    lua_pushcfunction(s->lua, note_stack); /* no push here allocates, so none can raise */
    lua_pushcfunction(s->lua, function);
    lua_pushlightuserdata(s->lua, ctx);
    lua_rotate(s->lua, 1, 3);
    status = call_timed(s, given + 1);
    lua_remove(s->lua, 1);
    if (status == LUA_ERRMEM && s->over == SANDBOX_WITHIN) s->over = s->refused;
    return status;
}

/* Behind the mark that some editors put in front of text that is UTF-8. */
static struct bytes without_mark(struct bytes source)
{
    const bool marked = source.len >= 3 && memcmp(source.ptr, "\xef\xbb\xbf", 3) == 0;

    return marked ? bytes_of(source.ptr + 3, source.len - 3) : source;
}

static void push_compiled(lua_State *L, const char *name, struct bytes source,
                          uint64_t cpu_ms_max)
{
    struct sandbox *s = sandbox_of(L);
    const char *title = lua_pushfstring(L, "=%s", name);

    if (source.len >= 2 && (source.ptr[0] ^ source.ptr[1]) == 0x01 && source.ptr[0] >= 0xfe) {
        luaL_error(L, "%s:1: the file is UTF-16: save it as UTF-8", name);
    }
    source = without_mark(source);
    const uint64_t began_ns = os_ns(CLOCK_MONOTONIC);

    if (source.len > 5 * COMPILE_JUMPS_MAX && compile_count_jumps(source) > COMPILE_JUMPS_MAX) {
        luaL_error(L, "%s: a source may contain the words `goto` and `break` at most %d times: "
                      "move some of its code into a library", name, COMPILE_JUMPS_MAX);
    }
    const bool was = sandbox_set_preemptible(s, cpu_ms_max != 0);
    const int status = compile_text(L, title, source, cpu_ms_max, &s->compiled);

    sandbox_set_preemptible(s, was);
    size_t tokens = 0;
    const uint64_t chain = status == LUA_OK ? field_chains_longest(source, &tokens) : 0;

    slow_time_explain(os_ns(CLOCK_MONOTONIC) - began_ns);
    if (status == COMPILE_TOO_SLOW) end_run(L, SANDBOX_COMPILE_TIME);
    sandbox_after_pcall(L, status);
    if (status != LUA_OK) lua_error(L);
    if (chain * tokens > FIELD_CHAINS_WORK_MAX) {
        luaL_error(L, "%s: a source of this size may chain at most %d field accesses, as in "
                      "a.b[c]: split the expression with local variables",
                   name, (int) (FIELD_CHAINS_WORK_MAX / tokens));
    }
    lua_remove(L, -2);
}

void sandbox_push_built_in(lua_State *L, const char *name, struct bytes source)
{
    push_compiled(L, name, source, 0);
}

void sandbox_push_compiled(lua_State *L, const char *name, struct bytes source)
{
    push_compiled(L, name, source, sandbox_of(L)->budget.cpu_ms_max);
}

void sandbox_push_environment(lua_State *L)
{
    lua_newtable(L);
    lua_pushvalue(L, -1);
    lua_setfield(L, -2, "_G");
    luaL_setmetatable(L, ENVIRONMENT);
}

static int set_up(lua_State *L)
{
    fault_setup(L);
    value_setup(L);
    luaL_newmetatable(L, ENVIRONMENT);
    library_push(L);
    lua_setfield(L, -2, "__index");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    return 0;
}

int sandbox_open(struct sandbox *s, struct sandbox_budget budget)
{
    return sandbox_open_for(s, budget, 0);
}

int sandbox_open_for(struct sandbox *s, struct sandbox_budget budget, size_t source_bytes)
{
    enum { LARGE_SOURCE_BYTES = 64 << 10 };

    *s = (struct sandbox){ .budget = budget,
                           .memory_limit = budget.memory_max,
                           .stall_ns_max = stall_ns_of(&budget) };
    heap_init(&s->heap);
    s->heap.shelf.takes_all = source_bytes > LARGE_SOURCE_BYTES;
    if (!open_state(s)) {
        heap_fini(&s->heap);
        return ERR_OVER_BUDGET;
    }
    if (sandbox_call(s, set_up, NULL) == LUA_OK) return 0;
    sandbox_close(s);
    return ERR_OVER_BUDGET;
}

/* Nothing in a state needs an end of its own, so its memory goes as a whole. */
void sandbox_close(struct sandbox *s)
{
    if (s->lua == NULL) return;
    buf_fini(&s->scratch);
    buf_fini(&s->stack);
    heap_fini(&s->heap);
    s->is_kept = false;
    s->lua = NULL;
}

/* The recipe cache does not count this buffer. */
static void scratch_trim(struct sandbox *s)
{
    enum { SCRATCH_IDLE_MAX = 4 << 10 };

    if (s->scratch.cap > SCRATCH_IDLE_MAX) buf_fini(&s->scratch);
}

void sandbox_keep(struct sandbox *s)
{
    CHECK(!s->is_kept);
    CHECK(s->over == SANDBOX_WITHIN);
    heap_keep(&s->heap);
    scratch_trim(s);
    s->is_kept = true;
    s->memory_kept = s->memory;
    s->lua_kept = s->lua;
}

void sandbox_restore(struct sandbox *s)
{
    CHECK(s->is_kept);
    heap_restore(&s->heap);
    scratch_trim(s);
    s->memory = s->memory_kept;
    s->lua = s->lua_kept;
    s->over = s->refused = SANDBOX_WITHIN;
}
