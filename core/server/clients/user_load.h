/* user_load.h -- what all connections of one user hold at this server, and what happens at
 * the user's limits (core/access/user_shares.h).
 *
 *     requests in flight, their bytes   the user's connections are not read
 *     unread output                     its reads wait; stalled connections are closed
 *     request rate                      its requests wait in their connections' queues
 *     the server's time                 its reads, queries, reports, replays and large
 *                                       messages wait (core/access/user_pace.h)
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
    LOAD_REQUESTS_MIN = 2,       /* one slow request and a renewal */
    LOAD_SMALL_BYTES = 1024,     /* a message that is taken even at the limit of bytes */
    LOAD_LARGE_BYTES = 32 << 10, /* a smaller message is decoded within a millisecond */
    LOAD_LITTLE_OUTPUT_BYTES = 1 << 20,
};

void user_loads_init(struct service *s);
void user_loads_fini(struct service *s);
/* Calls `resume` for paused connections, as far as their users are below their limits. */
void user_loads_turn(struct service *s, void (*resume)(struct conn *c));
bool user_loads_again(const struct service *s);
/* Logs the limits that were reached, each at most once in ten seconds. */
void user_loads_sweep(struct service *s);
struct user_load *user_load_of(struct service *s,
                               struct bytes name); /* NULL if it is empty */

/* Moves all that the connection holds to `user`, which may be NULL. */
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
bool load_may_report(struct conn *c); /* after false, the same message is taken again */
void load_reported(struct conn *c, uint32_t cpu_ms); /* must follow if that was true */
bool load_may_replay(struct conn *c);
bool load_may_answer(const struct job *j);
bool load_may_start(const struct job *j);
void load_started(const struct job *j);
/* One read had so many TLS records that it took a large part of the read budget. */
void load_note_many_records(const struct conn *c);
/* Charges decoding or a report, in steps (meter.h). Only such work then waits,
 * and reads do not delay it. */
void load_charge_bulk(const struct conn *c, uint64_t steps);
/* For a read that takes many iterations: other users' work keeps yielding to it. */
void load_note_active(const struct conn *c);
/* A user's first replay of a transaction is free, because other users can make it expensive. */
void load_charge_replay(const struct conn *c, uint64_t zxid, uint64_t steps);
/* Charges a read or a query to its user's share of the server's time. */
void load_charge_read(const struct job *j, size_t response_bytes, uint64_t fuel,
                      uint32_t cpu_ms);
/* A write was applied. Its user counts as active even if it is connected to another server,
 * because its writes wait for this server's votes. */
void user_loads_note_write(struct service *s, uint64_t by);

bool load_output_is_full(const struct conn *c);
/* The server is behind with sending more than `total_max` bytes, and more than a little of that is
 * for this user. Connections without a user count as one. */
bool load_outruns_flush(const struct conn *c, size_t total_max);
bool load_may_output(
    struct conn *c); /* False: the connection is resumed when there is room. */
bool load_is_modest(const struct conn *c);    /* share_of_user_is_modest() */
bool load_is_tired(const struct conn *c);     /* its user has had its share of this turn */
bool load_is_overdrawn(const struct conn *c); /* and as much again */
/* Most of what it receives would have to wait, or a large read would delay the other connections. */
bool load_reads_little(const struct conn *c);

/* share_large_must_wait(). Responses that outran the flush would get connections closed at
 * SERVICE_OUT_MAX. Some turns are exempt, because smaller responses can keep the flush behind. */
static inline bool load_large_must_wait(struct conn *c)
{
    enum { EXEMPT_EVERY = 16 };
    struct service *s = c->service;

    if (s->is_flush_behind && s->out_bytes > SERVICE_OUT_MAX / 2 &&
        s->shares.turn % EXEMPT_EVERY != 0)
        s->shares.large_bytes = SHARE_LARGE_TURN_BYTES;
    return share_large_must_wait(&s->shares, &c->load.large_ticket);
}

/* The request keeps or ends a session, so most limits let it pass. */
static inline bool load_is_for_session(const struct job *j)
{
    return j->renew != 0 || j->kind == JOB_CLOSES || j->is_heartbeat;
}

#endif
