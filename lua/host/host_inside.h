/* host_inside.h -- what the files of the host share; nobody else includes it.
 *
 *     host.c          the public functions; names
 *     host_sources.c  which source a call runs: the newest, or the one that it began with
 *     host_require.c  code that recipes share: require()
 *     host_states.c   loaded recipes, each in a Lua state
 *     host_runs.c     one run, its outcome, and runs inside of runs
 *     host_check.c    before a source is stored: it loads, and what it is bound to
 *     host_about.c    checks runs against the declarations in `about`
 *     host_migrations.c  calls wait while their recipe's tree goes to a new version
 *     host_owners.c   runs act as their recipe's owner
 *     host_grants.c   what follows from the declaration of a grant
 *     host_givers.c   the records of grants, by which they outlast changes of their recipes
 *     host_turns.c    tx:take_turn() by a declared rule
 *     host_log.c      what they say: tx:log(), errors with their stack, steps
 *     host_records.c  what every function did; who goes over the budget too often rests */
#ifndef LUA_HOST_HOST_INSIDE_H
#define LUA_HOST_HOST_INSIDE_H

#include "core/base/table.h"
#include "core/machine/recipe_caller.h"
#include "core/machine/recipe_owner.h"
#include "lua/host/host.h"
#include "lua/sandbox/profile.h"
#include "lua/api/schema.h"
#include "lua/api/tx_grant.h"

enum {
    HOST_MESSAGE_BYTES_MAX = 4096,
    HOST_PLACES = 4 * HOST_RECORDS_MAX,
    HOST_ERROR_FUEL = 20000, /* to turn an error into its text and details */

    HOST_TRIGGER_BYTES_OF_FUEL = 2, /* of source: a whole budget compiles in about 80 ms */

    HOST_NOTES_MAX = 256,       /* runs that said something, or failed */
    HOST_SAID_BYTES_MAX = 4096, /* by one of them */
    HOST_ARGS_BYTES_MAX = 1024, /* of a run's arguments; longer ones are not kept */
    HOST_SAY_FUEL = 30,
    HOST_MISSES_KEPT = 4096,
    HOST_STEPS_BYTES_MAX = 128 << 10,
};

struct recipe_state {
    struct sandbox sandbox; /* sandbox.lua == NULL: this place is free */
    struct table_link link; /* these three: of a state in the cache */
    struct list by_use;
    size_t bytes;
    uint64_t owner; /* a hash of its name when the state was cached; 0: none */
    char name[HOST_NAME_BYTES_MAX + 1];
    struct buf source; /* H3 */
    const uint8_t *built_in; /* the original of `source` if that is constant, else NULL */
    struct buf libraries; /* what it required: name, source, each as buf_put_bytes() */
    struct buf missing;   /* the names for which `require` failed, each as buf_put_bytes() */
    struct lua_host *host;
    struct schema schema;         /* its declarations, and those of its libraries */
    struct schema_range declared; /* its own functions in `schema` */
    bool declares;
    bool keeps_about; /* set before loading, by code that reads the table */
    bool is_new;      /* set before loading a source that is about to be stored */
    bool has_cancel;
    bool loading;
    uint64_t load_fuel; /* what loading it took, and no run has paid yet */
    uint64_t used;      /* host->uses when last used */
    bool running;      /* a run of it is under way, maybe another one inside of it */
};

/* What a run of one recipe needs. The first frame's transaction and result are the
 * resolver's; those of a run inside of another are here. A Lua error may leave any frame,
 * so all that owns memory is kept from call to call. */
struct host_frame {
    struct tx_run run;
    struct recipe_state *state;
    struct script_call call;
    struct tx tx;
    bool tx_open;
    struct script_result out;
    struct owner_scope scope;
    struct recipe_caller caller;
    struct buf args, name;
    struct schema_grant grant; /* of the running function */
    bool wants_time_limit;         /* the caller of a grant has passed `max_hold` */
    bool has_granted; /* the top-level call has returned that grant */
    struct buf received; /* the grants of its inner runs, each as buf_put_bytes() */
    struct tx try_tx, *around_try; /* while run.tries */
};

struct host_record; /* host_log.c */
/* tx:log(): the arguments from 2 on. */
void host_say(lua_State *L, struct tx_run *run);
/* A function of `tx` was called, by who asks for steps. */
void host_step(lua_State *L, struct tx_run *run, struct bytes what);
/* Keeps what the run said and how it failed, if it did. */
void host_note(struct lua_host *h, const struct script_call *call, const struct tx *tx,
               const struct script_result *out);
void host_note_undone(struct lua_host *h, const struct script_call *call, const struct tx *tx,
                      struct bytes message);

/* host_records.c */

struct lua_host {
    struct scripts scripts;
    struct sandbox_budget budget;
    struct table states;       /* by the recipe's name */
    struct list states_by_use; /* the least recently used first */
    size_t states_bytes, states_bytes_max;
    struct recipe_state spare;            /* for one run of a rarely used recipe: host_states.c */
    uint64_t misses;                      /* of a crowded cache */
    uint32_t missed[HOST_MISSES_KEPT];    /* the hashes of recent ones */
    uint64_t uses;
    struct host_frame frames[HOST_DEPTH_MAX];
    int depth;                   /* frames in use */
    enum overdraft inherited;    /* by a trigger and all that it calls, from the call that fired it */
    /* Where the libraries of a recipe come from that is looked for, or loaded. */
    struct {
        struct tx *tx;  /* NULL: no tree is at hand */
        uint64_t began; /* as of struct script_call */
        uint32_t level; /* likewise */
        struct buf scratch;
    } from;
    struct host_beside beside;
    uint64_t failed_load_fuel; /* what the latest load that failed has cost */
    bool checks_outcomes;
    struct host_record *records; /* NULL until there is one */
    size_t records_count;
    uint16_t records_at[HOST_PLACES]; /* by the hash of the name: index + 1 */
    struct profile profile; /* of the run at hand, when somebody asks for its steps */
    struct buf lines;       /* ... and what it tells */
    struct buf said;  /* by the run at hand: lines, each as buf_put_bytes() */
    struct buf stack; /* of its error */
    struct buf held;  /* the recipe whose migration holds it up; mostly empty */
    struct buf required; /* names, each as buf_put_bytes(), that the newest load asked for */
    struct buf notes[HOST_NOTES_MAX]; /* a ring */
    struct host_note_origin note_origins[HOST_NOTES_MAX];
    size_t notes_count;               /* ever made */
};

/* host.c */
bool host_function_is_public(struct bytes function);
bool host_split(struct bytes name, struct bytes *recipe, struct bytes *function);

/* host_migrations.c: a recipe's calls wait while its tree is brought to a new version. */
#define HOST_MIGRATES "the recipe's data is being migrated to a new version: retry later"
/* True if the recipe or one of its libraries is part of a migration that the run does not belong
 * to. Sets h->held, and the outermost run then ends with host_end_held(), whatever it catches. */
bool host_is_held(struct lua_host *h, const struct recipe_state *s,
                  const struct script_call *call, struct tx *t);
void host_end_held(struct lua_host *h, struct script_result *out);
/* The zxid as of which the call's sources are chosen: `call->began`, or the end of a later
 * migration of the recipe or one of its libraries. */
uint64_t host_sources_zxid(struct lua_host *h, struct tx *t, const struct script_call *call);

/* host_sources.c */
struct recipe_source {
    struct bytes text; /* borrowed: until the transaction changes */
    uint64_t version;  /* its zxid, when it has been replaced since; else 0 */
    bool shipped;
};
/* The source of the call's recipe: as it was when the call began, and of the cluster's level. */
bool source_find(struct tx *t, const struct script_call *call, struct buf *scratch,
                 struct recipe_source *source);
/* The same, or one that lies beside the tree (host_look_beside()). */
bool host_find_source(struct lua_host *h, struct tx *t, const struct script_call *call,
                      struct buf *scratch, struct recipe_source *source);

/* host_owners.c */
/* owner_enter() for this frame, whose `run` is ready. */
enum owner_verdict host_enter(struct host_frame *f, const struct recipe_source *source,
                              struct script_result *out);
void host_leave(struct host_frame *f, struct script_result *out); /* owner_leave() likewise */
/* False if the owner who reads the log of the outermost run does not own this one. */
bool host_may_log(const struct tx_run *run);
/* How much of this run the reader of its steps may see. */
enum host_visibility { HOST_SHOWS_NOTHING, HOST_SHOWS_SOME, HOST_SHOWS_ALL };
enum host_visibility host_visibility(const struct tx_run *run);
/* Call after the run is logged. An error of the tree names a node that the writer, who receives
 * the trigger's error, may not be allowed to see. */
void host_hide_trigger_error(const struct script_call *call, struct tx *tx,
                             struct script_result *out);
void host_owner_of(const struct tx *tx, struct bytes recipe, char name[ACCESS_NAME_MAX + 1]);

/* host_grants.c */
/* Whether it has the form FUNCTION._release or FUNCTION._remaining. */
bool grants_name_is_supplied(struct bytes function);
/* If the run calls such a function, and it exists, replaces the top of the stack by it. */
bool grants_replace_by_supplied(lua_State *L, struct tx_run *run);
void grants_reset(struct host_frame *f); /* before every run */
/* Call before a declared grant runs. May replace run->tx, until grants_end(). */
void grants_begin(lua_State *L, struct tx_run *run, const struct schema_function *f, int args);
/* This does nothing for other functions. */
void grants_check_result(lua_State *L, struct tx_run *run, int result);
void grants_end(struct host_frame *f, struct script_result *out); /* after every run */

/* host_turns.c */
void turns_load(lua_State *L, const struct recipe_state *s, int module); /* while it has `about` */
void turns_begin(lua_State *L, struct tx_run *run, const struct schema_function *f, int args);

/* host_givers.c */
/* Records that the running function has returned the valid grant at `result`. */
void givers_add(lua_State *L, struct host_frame *f, int result);
/* Whether the arguments are a grant that is held, and the call is one that its giver has promised. */
bool givers_name_call(struct tx *t, const struct script_call *call, enum grant_supplied *which);

/* host_states.c */
/* Compiles a recipe or a library and pushes its function, or raises. */
void host_push_compiled(lua_State *L, const char *name, struct bytes source);
/* The state with exactly that source compiled, or NULL, and `out` says why. */
struct recipe_state *recipe_state_for(struct lua_host *h, struct bytes name,
                                      struct bytes source, struct script_result *out);
bool recipe_state_open(struct lua_host *h, struct recipe_state *s, struct bytes name,
                       struct bytes source, struct script_result *out);
void recipe_state_close(struct recipe_state *s);
void recipe_states_free(struct lua_host *h);
void recipe_state_settle(struct recipe_state *s); /* after a run: H2 */
bool recipe_state_is_ready(struct lua_host *h, struct bytes name, struct bytes source);
/* Pushes the recipe's table of functions. */
void recipe_state_push_module(lua_State *L);

/* host_about.c */
/* Compiles the declarations of the module on top of the stack, and removes them from it. */
void about_load(lua_State *L);
/* The same for a library, which it replaces by one whose functions check their arguments. */
void about_load_library(lua_State *L);
/* Call last before the state is kept. It only makes runs faster. */
void about_cache_names(lua_State *L);
void about_check_args(lua_State *L, struct tx_run *run, int index);
void about_convert_result(lua_State *L, const struct script_call *call); /* on top */
/* Call after a run. Replaces an outcome that the function has not declared by an error. */
void about_check_outcome(struct recipe_state *s, const struct script_call *call,
                         struct script_result *out);

/* host_describe.c: answers a call that has `describes`. */
void host_run_describe(struct lua_host *h, const struct script_call *call, struct tx *tx,
                       struct bytes source, struct script_result *out);

/* host_require.c */
/* What the state required is what it would get now. */
bool libraries_hold(struct lua_host *h, const struct recipe_state *s);
/* Pushes an environment in which there is require(). */
void host_push_environment(lua_State *L);

/* host_runs.c */
/* Which budget ended it, if any did. The state is as it was before. */
enum sandbox_over run_frame(struct host_frame *f, struct script_result *out,
                            const struct sandbox *around);
/* The tx object's `call_other`. */
void run_other(lua_State *L, struct tx_run *run);
/* The tx object's `has_function`. */
bool run_has_function(lua_State *L, struct bytes name);
void end_with(struct script_result *out, int code, struct bytes message);
void end_with_name(struct script_result *out, int code, struct bytes name);
/* After a call that failed; its error value is on the stack. */
void end_with_error_value(struct recipe_state *s, struct script_result *out);
uint64_t fuel_spent(const struct sandbox *b, uint64_t fuel_first);

/* host_check.c: the `check` of core/machine/script.h */
void host_check(struct scripts *scripts, struct tx *tx, struct bytes name,
                struct bytes source, struct script_result *out);

/* host_records.c */
/* NULL: it has none. */
struct host_record *record_find(struct lua_host *h, const struct script_call *call);
struct run_facts {
    struct bytes source;
    bool may_rest; /* the shipped ones may not: their users share them; nor may queries */
    int64_t time_ms, clock_ms; /* of the batch: core/machine/machine.h */
    uint64_t took_ns;
};
/* True: the function rests, and `out` says until when. */
bool record_rests(struct host_record *r, const struct script_call *call,
                  const struct run_facts *facts, struct script_result *out);
/* `r` is what record_find() returned before the run. */
void record_run(struct lua_host *h, struct host_record *r, const struct script_call *call,
                const struct script_result *out, const struct run_facts *facts);
/* The `undone` of core/machine/script.h. */
void host_undone(struct scripts *scripts, const struct script_call *call,
                 const struct tx *tx, struct bytes why);
/* Likewise, its `skipped`. */
void host_skipped(struct scripts *scripts, const struct script_call *call, const struct tx *tx);
void records_free(struct lua_host *h);

#endif
