/* trial.h -- a cluster of one server in memory, on which recipes are tried.
 *
 * The machine, the resolver and the recipe host of a real server, without Paxos, disk and
 * network: what is submitted is resolved, chosen and applied, with all that it wakes, before
 * the function returns. Time stands still unless trial_advance() moves it. A session is
 * renewed all the time until its client vanishes.
 *
 * Nothing is drawn at random, so that a run can be repeated. */
#ifndef LUA_TRIAL_TRIAL_H
#define LUA_TRIAL_TRIAL_H

#include "core/machine/query.h"
#include "core/machine/request.h"
#include "core/resolver/resolver.h"
#include "lua/host/host.h"

struct trial_call {
    uint64_t session, seq;
    bool answered;
    struct buf request;   /* as it was sent: a new leader gets it again */
    struct buf answer;    /* a result, when answered */
};

struct trial_session {
    uint64_t id;
    uint64_t seq; /* of its newest request */
    uint64_t by;  /* who opened it; 0: the default client */
    bool vanished;
};

struct trial {
    struct kv_overlay store; /* after trial_freeze(): the changes since then */
    struct trial_base {
        bool is_frozen;
        struct kv_overlay store;
        struct resolver_time now;
        uint64_t round, slot;
    } base;
    struct machine machine;
    struct resolver *resolver;
    struct queries queries;
    struct lua_host *host;
    struct resolver_time now;
    uint64_t round, slot, reign_first;
    uint64_t by; /* the default client: unchecked, or `admin` once there are users */
    int rounds_max;      /* of the leader's loop after each request or step of time: for tests of what
                          * takes several. 0: until nothing is left to do */
    struct buf endless;  /* an error message, once the leader has had work that did not finish */
    struct buf calls;    /* struct trial_call; a call's tag is its place + 1 */
    struct buf sessions; /* struct trial_session */
};

void trial_init(struct trial *t);
void trial_fini(struct trial *t);

/* A trial whose first zxid is above this number, so that zxids, session IDs and tokens can be told
 * from the small numbers that recipes store. */
enum { TRIAL_ZXID_HIGH = 7000000 };
void trial_init_high(struct trial *t);

/* Makes the current tree the one to which trial_reset() returns. There must be no session. From now
 * on, recipes run through `scripts`, and trial_advance() skips the time in which nothing is due. */
void trial_freeze(struct trial *t, struct scripts *scripts);
/* Starts again from the frozen tree, without compiling any recipe. */
void trial_reset(struct trial *t);

/* A state of a frozen trial. Starts zeroed, and can be saved to again. */
struct trial_snapshot {
    struct buf cells, resolver, sessions;
    struct buf waiting; /* of size_t: the calls that had no answer */
    size_t calls_count;
    struct resolver_time now;
    struct service_clock clock;
    uint64_t round, slot, reign_first;
};
/* False if the leader has more in memory than waiting calls: timers, users, a migration, or a
 * session that is about to expire. */
bool trial_save(struct trial *t, struct trial_snapshot *s);
/* There must have been no trial_reset() since trial_save(). */
void trial_restore(struct trial *t, const struct trial_snapshot *s);
void trial_snapshot_fini(struct trial_snapshot *s);

size_t trial_calls_count(const struct trial *t);
const struct trial_call *trial_call_at(const struct trial *t, size_t call);

/* Adds a key for this user, who is created if necessary, and returns its number; 0 if the name
 * is invalid or reserved. From now on, the cluster has access = closed. */
uint64_t trial_add_user(struct trial *t, struct bytes name);
/* The principal that sends the requests of this session; `session` may be 0. */
uint64_t trial_principal(const struct trial *t, uint64_t session);

/* The session's id. It is open, and ends by trial_end(), or by time once it vanished. */
uint64_t trial_open(struct trial *t, uint64_t timeout_ms);
uint64_t trial_open_as(struct trial *t, uint64_t timeout_ms, uint64_t by);
void trial_end(struct trial *t, uint64_t session);
void trial_vanish(struct trial *t, uint64_t session);

/* Sends a request of kind WRITE or CALL for `session` (0: none), whose numbers are filled in
 * here. Returns the handle of its answer. */
size_t trial_send(struct trial *t, uint64_t session, struct request *request);
/* False: it waits. The result is borrowed until the next call of this module. */
bool trial_answer(struct trial *t, size_t call, struct result *result);
void trial_cancel(struct trial *t, size_t call);
void trial_time_out(struct trial *t, size_t call); /* as if its time limit ended now */
void trial_query(struct trial *t, const struct query *query, struct result *result);

/* In steps, so that what is due in between happens in its order. */
void trial_advance(struct trial *t, uint64_t ms);
/* Runs the work that rounds_max has left. */
void trial_settle(struct trial *t);
/* The wall clock is set, forward or back; nothing else moves. */
void trial_leap(struct trial *t, int64_t ms);

/* The leader dies: calls that wait are sent again to its successor. */
void trial_new_leader(struct trial *t);
/* The same in parts: the successor knows no waiting call until it is resent. */
void trial_lose_leader(struct trial *t);
void trial_resend(struct trial *t, size_t call);

struct kv_view *trial_view(struct trial *t); /* the applied state */
uint64_t trial_runs(const struct trial *t);  /* of recipe functions, until now */

#endif
