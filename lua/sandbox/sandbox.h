/* sandbox.h -- one Lua state in which code that nobody trusts may run.
 *
 * What it is: a state with a byte-counting allocator, a budget of fuel, and an environment
 * made from an allow-list (library.c), never by removing from the full one.
 *
 * Fuel is counted, not timed, so that a run costs the same everywhere, and one unit is near
 * 10 ns whatever it is spent on: half a unit an instruction (asked every 1,000), some for each
 * block of memory and its bytes, and what the library's C functions charge for their work. Processor time is the last resort, for the
 * few instructions that cost more than they seem (comparing two long strings). A signal ends a run
 * that the hook does not reach in time (preempt.h). A run that is far slower than its fuel
 * says pays for its time afterwards (slow_time.h).
 *
 * Invariants
 *   B1  `memory` is the bytes that the state holds, never above memory_limit.
 *   B2  Once `over` is set, no recipe code runs on: pcall raises again, the hook fires at
 *       every instruction. The state is good only for sandbox_restore() and sandbox_close().
 *   B3  Nothing that was done between sandbox_keep() and sandbox_restore() is left: the
 *       state's memory is the same, byte for byte (heap.h).
 *   B4  A signal leaves a run only while the sandbox is *preemptible*: while the running code
 *       changes nothing but the state's own memory, and holds no lock of the C library. Recipe
 *       code, Lua's compiler and its libraries are preemptible. The allocator, the hook and what runs
 *       through sandbox_call_host() are not.
 *
 * The caller's duty: every Lua call stands inside sandbox_call(), conversions included. */
#ifndef LUA_SANDBOX_SANDBOX_H
#define LUA_SANDBOX_SANDBOX_H

#include <lua.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "core/base/bytes.h"
#include "lua/sandbox/compile.h"
#include "lua/sandbox/heap.h"

enum {
    SANDBOX_HOOK_COUNT = 1000, /* instructions */
    SANDBOX_HOOK_FUEL = SANDBOX_HOOK_COUNT / 2,
    SANDBOX_FUEL_BYTES = 64,
    SANDBOX_FUEL_BLOCK = 5, /* any block of memory, and collecting it */
};

enum sandbox_over {
    SANDBOX_WITHIN = 0,
    SANDBOX_FUEL,
    SANDBOX_MEMORY,
    SANDBOX_TIME,
    SANDBOX_COMPILE_TIME,
    SANDBOX_PUT_OFF, /* by no fault of the recipe: it runs again later */
};

struct sandbox_budget {
    size_t memory_max;
    uint64_t fuel_max;   /* of one run */
    uint64_t cpu_ms_max; /* of one run; 0 = not asked, for runs that must repeat exactly */
};

struct sandbox {
    struct sandbox_budget budget;
    lua_State *lua; /* NULL: not open */
    struct heap heap;
    size_t memory;       /* in use */
    bool is_kept;        /* sandbox_keep() was called, and then */
    size_t memory_kept;  /* ... so much was in use */
    lua_State *lua_kept;
    size_t memory_limit; /* of this run: the budget's, or what a run around it has left */
    uint64_t fuel;             /* left */
    uint64_t cpu_first_ns;     /* when the hook first asked in this run; 0 = not yet */
    uint64_t cpu_last_ns;      /* when it last asked */
    uint64_t fuel_tick_ns;     /* the coarse clock at the latest sandbox_fuel_left() */
    uint64_t stall_first_ns;   /* the same for sandbox_check_stall() */
    uint64_t stall_ns_max;     /* of this run */
    uint64_t stall_tick_ns;    /* the coarse clock at its latest check */
    size_t table_bytes;        /* the size of Lua's own structure for a table */
    uint64_t tables;           /* how many have been created */
    bool hosts_recipe;         /* sandbox_call_recipe() has been used; not so for a test file */
    volatile bool is_preemptible; /* B4 */
    volatile bool is_check_due;     /* a signal has arrived since the latest sandbox_check_stall() */
    volatile bool is_overdue;       /* the next instruction or signal ends the run */
    struct compile_meter compiled; /* in this run; it costs no fuel */
    enum sandbox_over refused; /* why memory was last not given */
    enum sandbox_over over;
    int over_line; /* of the recipe, when it went over; 0 = not known */
    struct profile *profile; /* of this run; NULL: nobody asks */
    struct buf stack;   /* of the error that ended the newest sandbox_call(), as text */
    struct buf scratch; /* what C functions write is here: a Lua error may leave any of them */
};

/* The sandbox must not move while open: its state points to it. ERR_OVER_BUDGET when the
 * budget is too small for an empty state. */
int sandbox_open(struct sandbox *s, struct sandbox_budget budget);
/* The same for a source of this size. For a large one, no part of the state is copied after every run. */
int sandbox_open_for(struct sandbox *s, struct sandbox_budget budget, size_t source_bytes);
void sandbox_close(struct sandbox *s); /* also when not open */

/* Remembers the state as it is, once; puts it back, also after the end of a budget. No call
 * is under way. */
void sandbox_keep(struct sandbox *s);
void sandbox_restore(struct sandbox *s);

/* Gives a full budget; before each run. */
void sandbox_refill(struct sandbox *s);

/* Reports each line that this thread executes in runs that begin from now on, for coverage. NULL
 * ends it. `activation` has only its current line. */
struct line_observer {
    void (*line)(struct line_observer *o, lua_State *L, lua_Debug *activation);
};
void sandbox_observe_lines(struct line_observer *o);

/* Less fuel for this run; 0: no less. */
void sandbox_limit(struct sandbox *s, uint64_t fuel_max);

/* Where this run spends what it costs (profile.h), also in the states that it calls. */
void sandbox_profile(struct sandbox *s, struct profile *profile);
void sandbox_profile_end(struct sandbox *s); /* also when there is none */

/* For a run inside of another state's run: both live on what the outer one has left. What
 * the inner one used is taken from the outer one after it; when it went over, which `over`
 * tells, so has the outer one. */
void sandbox_share(struct sandbox *inner, const struct sandbox *outer);
void sandbox_settle(const struct sandbox *inner, enum sandbox_over over, lua_State *outer);

/* Calls `function` with `ctx` as a light userdata, protected. Returns LUA_OK and leaves
 * nothing on the stack, or another status and leaves the error value, which the next call
 * takes as its second argument. Sets `over`. */
int sandbox_call(struct sandbox *s, lua_CFunction function, void *ctx);

/* --- inside sandbox_call() only --- */

static inline struct sandbox *sandbox_of(lua_State *L)
{
    struct sandbox *s;

    memcpy(&s, lua_getextraspace(L), sizeof(s));
    return s;
}

/* Returns the previous value, for the caller to restore. A Lua error does not restore it. */
static inline bool sandbox_set_preemptible(struct sandbox *s, bool is_preemptible)
{
    const bool was = s->is_preemptible;

    atomic_signal_fence(memory_order_seq_cst);
    s->is_preemptible = is_preemptible;
    atomic_signal_fence(memory_order_seq_cst);
    return was;
}

/* As lua_call(), for a recipe's code. The call is preemptible. */
void sandbox_call_recipe(lua_State *L, int arguments, int results);
/* Runs a C function in the current frame, without preemption. Every function that recipes can call, and
 * that touches anything outside the Lua state, runs through here. */
int sandbox_call_host(lua_State *L, lua_CFunction function);
/* As lua_rawset(), but preemptible. Use it for keys or tables that a recipe has chosen, because
 * one new key can make Lua rehash a table of colliding keys. */
void sandbox_set_entry(lua_State *L, int table);

/* Pays for work done in C; raises when the fuel does not last. After a signal it also checks for a
 * stall, so a C loop that pays at each step is limited even where its steps are slower than they seem. */
void sandbox_charge(lua_State *L, uint64_t fuel);

/* Work that has taken a part of the time at which a run would stall costs at least that part of the
 * fuel (slow_time.h), but does not fail for it. The end returns the fuel to add to `spent`, at most
 * `left`. sandbox_call() times itself; a host can time the work around it too. */
void sandbox_timing_begin(const struct sandbox_budget *b);
uint64_t sandbox_timing_end(const struct sandbox_budget *b, uint64_t spent, uint64_t left);

/* The remaining fuel, but no larger a share of the budget than is left of the CPU time. */
uint64_t sandbox_fuel_left(struct sandbox *s);

/* For each step of a C loop whose cost Lua does not reveal, such as the walk of a table that was
 * once large. Ends a run that is far beyond its CPU time. It costs a few nanoseconds. */
void sandbox_check_stall(lua_State *L);

/* The same, but only after a signal of the watchdog. One lookup in a recipe's table can pass 65,536
 * colliding slots, so every loop over keys gets them from sandbox_next() or key_push(). */
static inline void sandbox_poll(lua_State *L)
{
    if (sandbox_of(L)->is_check_due) sandbox_check_stall(L);
}

static inline int sandbox_next(lua_State *L, int table)
{
    sandbox_poll(L);
    return lua_next(L, table);
}

/* A table that was created later has a greater serial number. */
uint64_t sandbox_table_serial(lua_State *L, int table);

void sandbox_put_off(lua_State *L); /* raises, as at the end of a budget */

/* After a lua_pcall() of somebody else's code: sets `over` by its status, and raises again
 * if it is set, so that nobody catches the end of the budget. */
void sandbox_after_pcall(lua_State *L, int status);

/* Compiles text (never bytecode) and pushes the function, or raises. */
void sandbox_push_compiled(lua_State *L, const char *name, struct bytes source);
/* The same without a time limit, so that our own sources load on the slowest machine. */
void sandbox_push_built_in(lua_State *L, const char *name, struct bytes source);

/* Pushes an environment that holds only `_G`, and through which the library is seen. */
void sandbox_push_environment(lua_State *L);

/* Which budget, and how much it is; appends. `over` is set. */
void sandbox_describe_over(const struct sandbox *s, struct buf *out);

#endif
