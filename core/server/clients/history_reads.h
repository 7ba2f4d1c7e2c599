/* history_reads.h -- runs searches of node history (core/history) for clients and the admin page,
 * and decides what their users may see. */
#ifndef CORE_SERVER_CLIENTS_HISTORY_READS_H
#define CORE_SERVER_CLIENTS_HISTORY_READS_H

#include "core/history/store.h"
#include "core/server/clients/service_state.h"

enum {
    HISTORY_READS_MAX = 32, /* each may hold a few megabytes */
    HISTORY_READS_OF_KEY_MAX = 8,
};

struct history_read {
    struct history_query query;
    uint64_t key; /* the principal that asks */
    /* Called once, in a later loop iteration, and then the read is the caller's again. At shutdown,
     * when all connections are closed, it is called without a result. */
    void (*done)(struct service *s, struct history_read *read);
    struct list member;
};

/* The caller sets `key`, `done` and the search, except for its `zxid`, `time_ms` and `first_zxid`.
 * Returns 0, ERR_BUSY, or ERR_CONFIG if this server keeps no history. */
int history_read_start(struct service *s, struct history_read *read);

enum history_sight {
    HISTORY_HIDES,
    HISTORY_LACKS_ACL,    /* it is hidden, because only another server can decide */
    HISTORY_SHOWS_CHANGE, /* who and when */
    HISTORY_SHOWS_VALUES, /* the user may change the node */
};

/* What the user may now see of a record that the search found. */
enum history_sight history_read_sight(struct service *s, const struct history_read *read,
                                      const struct history_record *r);
/* The word for a record's kind in the protocol. */
const char *history_kind_name(const struct history_record *r);

void history_reads_turn(struct service *s);
void history_reads_cancel(struct service *s);

#endif
