/* module.h -- what the files of the Lua module `tidelock` share: arguments, failures, and
 * memory that no Lua error can leak.
 *
 * The module stands on tidelock.h and runs in any Lua from 5.1 on, built for each (older.h). The Lua files,
 * which are compiled in, are its upper half. Each gets the module and a table `shared`, whose field
 * `native` has the C functions that applications do not see.
 *
 * M1  Whatever is allocated in C belongs to a userdata on the stack (struct scratch),
 *     which frees it if an error unwinds this function. So any Lua function may raise.
 * M2  A finalizer may run wherever Lua allocates, and may close the client. So the client
 *     is asked for (client_open) when all arguments are read, right before its call. */
#ifndef LUA_CLIENT_MODULE_H
#define LUA_CLIENT_MODULE_H

#include <lauxlib.h>
#include <lua.h>
#include <msgpack.h>
#include <semaphore.h>
#include <stdbool.h>
#include <sys/types.h>

#include "core/base/bytes.h"
#include "core/client/tidelock.h"
#include "lua/client/older.h"

/* --- one call's memory --- */

struct scratch {
    struct buf packed;   /* what is sent */
    void *got;           /* what came: from tidelock.h */
    msgpack_zone *zone;  /* what it is unpacked into */
};

struct scratch *scratch_push(lua_State *L); /* empty; stays on the stack */
void scratch_drop(struct scratch *s);       /* frees what it has by now */

/* --- failures --- */

/* Pushes nil and an error {code = "no_node", message = "..."}, and returns 2. The message
 * is that of the thread's last failure, unless the client was closed before. */
int fail(lua_State *L, int code);
int fail_plainly(lua_State *L, int code); /* with the code's own text */
int fail_with(lua_State *L, const char *name, const char *message, bool maybe_done);
/* The same with err.details, what a recipe gave to tell why: the value packed in s->got. */
int fail_with_details(lua_State *L, int code, struct scratch *s, size_t len);

/* --- arguments: each raises an error that names the argument --- */

/* One with a zero byte inside reads as "", which no call accepts: C would see its start. */
const char *argument_text(lua_State *L, int arg, const char *name);
/* Data: a string, or tidelock.null (ptr NULL). */
struct bytes argument_data(lua_State *L, int arg, const char *name);

bool is_whole_number(lua_State *L, int index); /* also a float, such as 10 / 2 */

/* The table of options at `arg`, or nothing there; `names` ends with NULL. Refuses any
 * other name: a misspelt `version` would overwrite what it was to protect. */
void options_check(lua_State *L, int arg, const char *const *names);
bool option_flag(lua_State *L, int arg, const char *name);
lua_Integer option_integer(lua_State *L, int arg, const char *name, lua_Integer otherwise,
                           lua_Integer max); /* 0 .. max */
const char *option_text(lua_State *L, int arg, const char *name); /* NULL: not given */
/* A table with path and token, such as a lock, an array of those, or what guards.lua has put in
 * their place. It leaves what the result borrows on the stack. NULL: not given. */
const tl_guard *option_guard(lua_State *L, int arg, tl_guard *guard);
/* (method, index, filter) -> the C method, whose options at `index` are first replaced with
 * filter(client, options, first argument). If the filter returns a second value, such as nil, err, the
 * method returns both at once. Unlike a wrapper in Lua, this keeps the caller's line in errors. */
int options_filter(lua_State *L);

/* Returns `token`, or one that never matches if the table on top of the stack is a lost grant.
 * The servers keep a grant for a short time after the client has reported its loss. */
uint64_t guard_token(lua_State *L, uint64_t token);

/* Options of one call: those of any that reads, and a time limit. */
#define OPTIONS_OF_READS "reads", "max_lag_ms", "timeout_ms", "scope"
void option_reads(lua_State *L, int arg, tl_call_options *how);
/* Milliseconds: not given is 0, as in C, and 0 as short as can be. */
uint32_t option_ms(lua_State *L, int arg, const char *name);

/* --- values, see codec.c --- */

void codec_push_null(lua_State *L);
bool codec_is_null(lua_State *L, int index);
void codec_setup(lua_State *L, int module); /* module.null, module.array */
void codec_encode(lua_State *L, int index, struct buf *out);
/* Pushes the value in `packed`; false: there is none. */
bool codec_push(lua_State *L, struct scratch *s, struct bytes packed);
/* Pushes a recipe's result, or a failure if this Lua cannot represent it, and returns the number
 * of values. With `null`, a result of nil becomes tidelock.null. */
int codec_push_result(lua_State *L, struct scratch *s, struct bytes packed, bool null);

/* --- scopes, see scope.c --- */

void scope_setup(lua_State *L);
int scope_new(lua_State *L); /* client:scope(timeout_ms) */
/* The option `scope`, which stays on the stack; NULL: not given, or `arg` is 0. */
tl_scope *option_scope(lua_State *L, int arg);
lua_Integer scope_left_ms(const tl_scope *scope); /* -1: it is NULL or has no deadline */
uint32_t argument_sleep(lua_State *L);            /* of client:sleep(ms, options) */

/* --- clients and watches --- */

/* The client at `index`; NULL after close(). Borrowed until Lua runs again. */
tl_client *client_open(lua_State *L, int index);
/* The same for a call that may wait, and the end of that call, whose code it returns: between
 * them a signal ends it, and nothing of Lua runs. The client is argument 1, and the call belongs
 * to the scope in the options at `options` (0: there are none). */
tl_client *ask_begin(lua_State *L, int options);
int ask_end(lua_State *L, int code);
void client_setup(lua_State *L, int module, int shared, int native); /* shared.client: methods */
tl_acquire_options acquire_options(lua_State *L, int arg, tl_guard *held);
/* As codec_push_result(). It gives back a grant whose result this Lua cannot represent. */
int push_grant(lua_State *L, struct scratch *s, struct bytes packed, const tl_lock *lock);
/* Options of client:call, at `arg`, other than the guard. */
tl_call_options recipe_options(lua_State *L, int arg, bool *null, uint32_t *wait_ms);
/* Begins to end the sessions of the clients that this thread has opened. Any thread may call it. */
void clients_end_sessions(pid_t thread);

/* --- the log, see log.c --- */

struct lua_log;
struct lua_log *log_queue_new(void);
void log_queue_free(struct lua_log *log);              /* accepts NULL */
void log_queue_put(void *log, const tl_log_event *e);  /* a tl_log_fn */
/* Passes the queued events to the function that is the user value of the client at `index`. */
void log_queue_deliver(lua_State *L, int index, struct lua_log *log);
void client_deliver_log(lua_State *L, int index); /* the same, if that is a client with a log */
int client_health(lua_State *L);                  /* (client) -> tl_health() as a table */

void registration_setup(lua_State *L, int native); /* native.register */
void lease_setup(lua_State *L, int native);        /* native.keep_lease */

/* --- clients in an event loop, see loop.c --- */

struct answers; /* that nobody has taken yet */
struct answers *answers_new(void);
void answers_free(struct answers *in);
struct answers *client_answers(lua_State *L, int index); /* CHECK: it is in a loop */
int client_open_in_loop(lua_State *L);                   /* as connect(), and returns at once */
void loop_setup(lua_State *L, int native);
lua_Integer answers_ticket(struct answers *in);
void answers_put_done(struct answers *in, lua_Integer ticket);

/* --- nodes --- */

extern const luaL_Reg NODE_METHODS[];
void push_stat(lua_State *L, const tl_stat *stat);
void push_names(lua_State *L, const char *at, size_t count); /* each ends with a zero byte */
void push_node(lua_State *L, const tl_node *n, bool data); /* {path, stat, data} */
unsigned create_flags(lua_State *L, int arg);
tl_creation create_options(lua_State *L, int arg);
int client_multi(lua_State *L);

/* --- signals, see signals.c --- */

void signals_setup(lua_State *L, int native); /* native.is_ending */
/* Around whatever waits. `client`: where it stands; `wakes`: posted when a signal comes. Both may
 * be NULL. */
void wait_begin(tl_client *const *client, sem_t *wakes);
void wait_end(lua_State *L);
bool wait_is_over(void);         /* between the two: a signal came */
bool wait_was_interrupted(void); /* the last one of this thread, by a signal */

/* --- mirrors --- */

void mirror_setup(lua_State *L, int module); /* sets its field open_mirror */

/* --- watches --- */

void watch_setup(lua_State *L);
int watch_new(lua_State *L); /* client:watch(path, options) */
/* (client, path, token): a watch whose next() fails with the reason once this grant has ended. */
int watch_new_of_lock(lua_State *L);
/* (watch) -> the ticket that its event-loop client delivers when the watch has news. */
int watch_bell(lua_State *L);
int watch_is_held(lua_State *L); /* (such a watch) -> tl_lock_held() */
int watch_clock(lua_State *L); /* () -> the milliseconds of the C library's clock */

#endif
