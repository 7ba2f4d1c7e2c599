/* resolver.h -- the leader's half of the machine: requests in, batches of resolved ops out.
 *
 * It resolves each request against the newest state, its own unchosen changes included, and
 * appends the outcome to the open batch: an effect, or a refusal without effect (which rests
 * on unchosen state, and so must be chosen before anybody hears of it). Recipes run here.
 * Calls that wait live here, in memory, and nowhere else: after a change of leader their
 * servers send them again and they run from the start.
 *
 * Pure: time comes in. Exists on every server, does nothing unless started.
 *
 * Invariants: V1 what a batch contains was computed on the applied state plus every batch
 * taken before it, in that order. V2 a session's requests are resolved in seq order, each
 * once. V3 a call's own writes never wake it. V4 after resolver_stop() nothing of the reign
 * is left. V5 an expiry is resolved once, and nothing of that session after it. V6 a try that
 * is put off leaves nothing. */
#ifndef CORE_RESOLVER_RESOLVER_H
#define CORE_RESOLVER_RESOLVER_H

#include "core/access/principal.h"
#include "core/access/user_shares.h"
#include "core/machine/machine.h"
#include "core/machine/quarantine.h"
#include "core/machine/roster.h"
#include "core/machine/script.h"
#include "core/scheduler/scheduler.h"

struct resolver;

struct resolver_config {
    struct scripts *scripts; /* borrowed; NULL: every call is refused with ERR_NO_RECIPE */
    uint64_t seed;           /* of hash tables */
    struct tx_limits limits; /* of the whole tree; 0 = none */
    enum access_mode access; /* whether those who ask are judged */
    struct denials *denials; /* where it notes who was refused what; may be NULL */
    struct user_shares *shares; /* borrowed: limits per user, and their hits; NULL: no limits */
    struct quarantine *quarantine; /* borrowed; may be NULL */
    uint32_t container_delay_ms;   /* shortens CONTAINER_GRACE_MS; 0: it does not */
    size_t unflushed_bytes_max;    /* of pending and applied cells: the write gate; 0: no limit */
    struct scheduler *scheduler;   /* borrowed; NULL: its own, on resolver_estimated_us() */
};

struct resolver *resolver_new(const struct resolver_config *config, struct machine *m);
void resolver_free(struct resolver *r);
/* Replaces resolver_config.access. Call it between requests. */
void resolver_set_access(struct resolver *r, enum access_mode access);

/* The reign begins: everything before it is applied. Gives every session its deadline.
 * With many recipes, the first turns only load their triggers, and have no room. */
void resolver_start(struct resolver *r, uint64_t now_ms);
void resolver_stop(struct resolver *r);
bool resolver_started(const struct resolver *r);
/* For tests: a resolver that is not started keeps nothing that contradicts the applied state. */
void resolver_check(struct resolver *r);

struct resolver_time {
    uint64_t now_ms; /* monotonic: deadlines */
    int64_t wall_ms; /* UTC: a batch's time is max(wall_ms, the newest time before) */
};

struct resolver_request {
    uint32_t origin;
    uint64_t tag;
    struct bytes request; /* encoded, request.h */
    uint32_t tries;       /* how often resolver_try() has put it off */
};

/* Resolves, holds (a gap before it) or parks (a call that waits) one request. Returns 0, or a
 * code when it was not taken (ERR_BUSY, ERR_BAD_MESSAGE): then see resolver_refuse().
 * resolver_room() must be true. It then runs the calls that it has woken, as far as the turn
 * allows, so it is for callers that have no sources of their own. */
int resolver_submit(struct resolver *r, const struct resolver_request *request,
                    struct resolver_time time);

/* The same for a step of the leader's stage. ERR_PENDING is no refusal, but says that the request
 * waits for a prefetch (core/tree/subtree_prefetch.h), the disk (core/tree/io_budget.h) or a recall.
 * It is to come again, before all others of its client, once resolver_prefetch_subtree() was true. */
int resolver_try(struct resolver *r, const struct resolver_request *request,
                 struct resolver_time time);
/* The entry of the limited user of the latest request, or NULL. Valid until resolver_stop(). */
struct user_usage *resolver_step_user(const struct resolver *r);
/* Reads for those that were put off, some milliseconds at most. */
bool resolver_prefetch_subtree(struct resolver *r);
bool resolver_prefetch_subtrees(const struct resolver *r); /* there is something to be read, or to be tried again */

/* A request of kind MEMBER. It is alone: nothing stands in the open batch and every batch
 * taken is applied (CHECK). The batch that it leaves must be the next one taken and proposed
 * with `change`; with number 0 that is none, and it is a batch like any other: the request
 * was refused, or asks for what is so already. `heard` are the members that answered lately:
 * who would leave no majority of voters among them is refused. */
void resolver_change(struct resolver *r, const struct resolver_request *request,
                     struct resolver_time time, nodes_set heard, struct members *change);
/* What the leader knows of the others when the level is to change: `heard` answered lately,
 * `able` run a program that speaks `newest`. This server is among both. */
struct resolver_peers {
    nodes_set heard, able;
    uint32_t newest;
};
void resolver_peers(struct resolver *r, const struct resolver_peers *peers);
/* Runs one step of moving old ACL records into their nodes (acl_upgrade.h). Call it in place of
 * requests and ticks while the machine needs migration. False: there was nothing left to do. */
bool resolver_migrate(struct resolver *r, struct resolver_time time);
/* Raises the state to `level` if it is lower. In a state that has no roster yet, the same
 * transaction puts the one that the cluster was founded with; otherwise `founders` is NULL. */
void resolver_found(struct resolver *r, const struct roster *founders,
                    const struct format_version *level, struct resolver_time time);

/* Answers a request that was not taken, through the batch like everything else, with `code`
 * and no effect, not even on its session: the same seq may be sent again. */
void resolver_refuse(struct resolver *r, const struct resolver_request *request,
                     struct resolver_time time, int code);

/* From now on nothing may make the tree larger: ERR_DISK_FULL. */
void resolver_full(struct resolver *r, bool full);

/* False: the open batch is big enough, take it first; or resolver_is_loading(). */
bool resolver_room(const struct resolver *r);
/* A new leader loads the triggers first, some in each turn. */
bool resolver_is_loading(const struct resolver *r);
/* True until this server has applied the last batch that takes several milliseconds to apply. */
bool resolver_apply_is_slow(const struct resolver *r);
/* A loop iteration begins, and the leader's stage of the scheduler gets its time. */
void resolver_turn(struct resolver *r);
/* Runs that stage while the batch has room. `holds_background`: expiries, session ends, timers and
 * migrations wait for a later tick. */
void resolver_run(struct resolver *r, struct resolver_time time, bool holds_background);
void resolver_turn_end(struct resolver *r);
void resolver_interrupt(struct resolver *r); /* the run ends after the current step */
bool resolver_has_work(const struct resolver *r); /* that could run now */
/* The time that all work so far would have taken, for a deterministic clock. */
uint64_t resolver_estimated_us(const struct resolver *r);
/* Something stands in the open batch; and how many answers for clients. */
bool resolver_has_batch(const struct resolver *r);
uint32_t resolver_answers(const struct resolver *r);

/* Queues what is due: expired sessions and nodes, timers, calls past their time limit, and work that
 * was put off. */
void resolver_poll(struct resolver *r, struct resolver_time time);
/* resolver_poll(), resolver_run() and resolver_turn_end(). */
void resolver_tick(struct resolver *r, struct resolver_time time);

/* The client of this session was heard of. False: it is over, its end is resolved, or a mark
 * has to be lifted (idle_sessions.h). The answer must then wait until resolver_lifts_marks() is false,
 * and all that is resolved by then is applied. */
bool resolver_renew(struct resolver *r, uint64_t session, uint64_t now_ms);
/* True if the session has never existed, or its end is applied. Its renewal need not wait then. */
bool resolver_session_is_gone(struct resolver *r, uint64_t session);
void resolver_lift_marks(struct resolver *r); /* as far as there is room */
bool resolver_lifts_marks(const struct resolver *r);
void resolver_stalled(struct resolver *r, uint64_t lost_ms);

/* Takes the open batch, and the origins it answers into `origins` (bit id - 1). The caller gets
 * one reference. NULL when there is nothing. */
struct blob *resolver_take(struct resolver *r, uint32_t *origins);
/* An empty batch, to open a reign. */
struct blob *resolver_take_opening(struct resolver *r, struct resolver_time time);

/* The machine has applied everything up to this zxid: forget the pending copies. */
void resolver_applied(struct resolver *r, uint64_t zxid);

struct resolver_stats {
    uint64_t waiting, held, pending_cells, script_runs, expiries;
    bool behind;     /* something is due, and goes on with the next tick */
    uint64_t leased; /* sessions that have a deadline here */
};
struct resolver_stats resolver_stats(const struct resolver *r);

#endif
