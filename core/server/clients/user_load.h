/* user_load.h -- what all connections of one user hold at this server, and what happens at
 * the user's limits (core/access/user_shares.h).
 *
 *     requests in flight, their bytes   the user's connections are not read
 *     unread output                     its reads and events wait; stalled connections are closed
 *     request rate                      its requests wait in their connections' queues
 *
 * These limits slow a user down and return no errors. Paused connections resume in the
 * order in which they were paused. Sessions survive the limits: a connection may always
 * have LOAD_REQUESTS_MIN small requests in flight, and a renewal never waits in a queue.
 *
 * A connection has no user here, and no limits, if the server is not closed or the client
 * is an administrator. Connections that have not authenticated count as one user.
 *
 * Invariant L1: a user's usage is the sum of the charges of its connections and of its
 * orphans, which are requests that the replica still holds after their connection has
 * closed. */
#ifndef CORE_SERVER_CLIENTS_USER_LOAD_H
#define CORE_SERVER_CLIENTS_USER_LOAD_H

#include "core/server/clients/service_state.h"

#define LOAD_UNAUTHENTICATED "(unauthenticated)" /* no user can have this name */

enum {
    LOAD_REQUESTS_MIN = 2,          /* one slow request and a renewal */
    LOAD_SMALL_BYTES = 1024,        /* a message that is taken even at the limit of bytes */
    LOAD_SMALL_OUTPUT_BYTES = 4096, /* of a connection; it passes SERVICE_OUT_AIM */
};

void user_loads_init(struct service *s);
void user_loads_fini(struct service *s);
/* Schedules the paused connections whose users are below their limits again. */
void user_loads_wake(struct service *s);
/* Logs the limits that were reached, each at most once in ten seconds. */
void user_loads_sweep(struct service *s);
struct user_load *user_load_of(struct service *s,
                               struct bytes name); /* NULL if it is empty */

/* Moves the connection's work, and all that it holds, to `user`, which may be NULL. */
void load_assign(struct conn *c, struct user_load *user);
/* The limit of `to` that load_assign() would exceed, or SHARE_KINDS. */
enum share_kind load_exceeded_by_move(const struct conn *c, const struct user_load *to);
/* To be called when the connection's jobs, input or output have changed. */
void load_update(struct conn *c);
/* The replica keeps the job's request although its connection closes. */
void load_orphan_add(const struct job *j);
void load_orphan_answered(struct service *s, uint64_t tag);

/* When one of these returns false, the connection is paused and will be resumed. */
bool load_may_take(struct conn *c, size_t message_bytes);
bool load_may_output(struct conn *c, size_t bytes); /* 0 bytes: their number is unknown */
bool load_may_start(const struct job *j);
void load_started(const struct job *j);
/* A write was applied. Its user counts as active even if it is connected to another server,
 * because its writes wait for this server's votes. */
void user_loads_note_write(struct service *s, uint64_t by);
void user_loads_report_writers(struct service *s); /* to the scheduler, after the batch */

bool load_output_is_full(const struct conn *c);

/* The account for events, snapshots and replays. The connections without a user share one, or a change
 * with thousands of watchers would put as many accounts before each request. */
static inline uint64_t load_delivery_account(const struct user_load *user)
{
    return user == NULL ? ACCOUNT_CALLS : user->account_id;
}

/* The request keeps or ends a session, so most limits let it pass. */
static inline bool load_is_for_session(const struct job *j)
{
    return j->renew != 0 || j->kind == JOB_CLOSES || j->is_heartbeat;
}

#endif
