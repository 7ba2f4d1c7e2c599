/* history_feed.h -- opens the server's node history, and gives it each transaction and its author.
 *
 * Authors (core/history/authors.h) also go to the other servers, in notes. */
#ifndef CORE_SERVER_HISTORY_FEED_H
#define CORE_SERVER_HISTORY_FEED_H

#include "core/server/clients/service_state.h"
#include "core/server/net/waker.h"

/* All zero is closed, and then every function does nothing. */
struct history_feed {
    struct service *service;
    struct waker waker;
    uv_timer_t timer;   /* active while the next note must wait */
    uint64_t recorded;  /* the latest transaction with records, */
    uint64_t previous;  /* and the one before it */
    bool awaits_answer; /* the latest transaction has records, and ends a request */
    struct buf spans;   /* of this slot */
    struct {
        size_t offset;
        uint64_t zxid, conn_number;
    } last; /* of them; `conn_number` is 0 if it cannot be extended */
    struct buf note;
};

/* Call it before the driver opens, because that replays the log. It sets service.history. */
void history_feed_open(struct history_feed *f, struct service *s,
                       const struct datadir *datadir);
/* Call it after the connections and the driver are closed, and then run the loop to completion. */
void history_feed_close(struct history_feed *f);

/* As in struct driver_clients. Call them before the service's own. */
void history_feed_txn(struct history_feed *f, const struct txn *t, uint64_t zxid);
void history_feed_answer(struct history_feed *f, uint64_t tag);
void history_feed_applied(struct history_feed *f);

#endif
