/* watches.h -- the clients' watches on their connections: the I/O of core/watch/feed.h,
 * where the rules stand. An owner is a connection.
 *
 * Events go into a connection's output when their transaction is applied, for STAGE_US of an iteration.
 * A connection falls behind if that time is over, if its events would take more than a slice, if it has
 * too much unread output, or if its permissions have changed. watches_step() then serves it in its turn.
 * Meanwhile its reads wait, and its other output is held back (held_output.h), within the limit of
 * slow_watchers.h. */
#ifndef CORE_SERVER_CLIENTS_WATCHES_H
#define CORE_SERVER_CLIENTS_WATCHES_H

#include "core/server/clients/service_state.h"

enum {
    /* Unread output at which events wait. It is below CONN_OUT_AIM, so that renewals are still read. */
    CONN_EVENT_BYTES_AIM = LIMIT(256 << 10, 2048),
    /* Snapshots pause at this much unsent output, so responses wait little. */
    CONN_BULK_BYTES_AIM = LIMIT(64 << 10, 4096),
    WATCH_PROGRESS_MS = 5000, /* to those who hear nothing: how far that is all */
};

void watches_init(struct service *s); /* its feed */

/* A job WATCHES or WATCHES_MANY whose read is ready. True: it was answered, its caller ends
 * it. False: it has to catch up; it is ended by job_finish(). The answer of one watch is
 * the wire's read: refused there, it is not armed. Of many, some may be refused: those are
 * what is left in the body, struct watch_refusal by struct. */
bool watches_arm(struct job *j);
struct watch_refusal {
    uint64_t id;
    int code;
};
/* For watch_spec.account. */
uint64_t *watches_account(struct conn *c);
/* Whether the connection's user may arm watches of this watch_weight(); as share_admit().
 */
bool watches_admit(struct conn *c, uint64_t weight, char why[SHARE_WHY_MAX]);
/* Within twice the share, because a majority of the servers may have to take over all watches. */
bool watches_may_move_in(struct conn *c, uint64_t weight);
void watches_unarm(struct conn *c,
                   uint64_t id);     /* a wire does, when it answers an UNWATCHES */
void watches_forget(struct conn *c); /* it closes */
size_t watches_count(const struct conn *c);
/* Call this before adding a watch that the current rules allow. */
void watches_note_rules(struct conn *c);
/* Ends the watches that a change of permissions has invalidated. Call it before the connection is
 * sent a message that can contain a zxid. */
void watches_review(struct conn *c);
/* The same for a message outside the connection's step, which is held back until the review. */
void watches_postpone_review(struct conn *c);
void watches_txn(struct service *s, const struct txn *t, uint64_t zxid); /* feed_txn() */
/* One step of the connection's source `feed`: a review, catching up, or a page of a snapshot. */
enum step_result watches_step(struct conn *c);
void watches_schedule(struct conn *c); /* that source */
void watches_sweep(struct conn *c, uint64_t now_ms); /* now and then */

struct page_node { /* of a snapshot, as client_protocol.page is given them */
    struct bytes path, data;
    uint64_t mzxid;
    bool value; /* its data was asked for */
};
struct page_node page_node_next(struct reader *nodes);

#endif
