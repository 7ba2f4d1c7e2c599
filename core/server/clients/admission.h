/* admission.h -- which connections a server keeps.
 *
 * A connection is PENDING until it is ADMITTED. A closed server admits it when it has
 * authenticated, because only then is its user known. Any other server admits it at once if
 * there is room. If there is none, a connection that may speak TLS stays pending until its
 * `hello`, so that the rejection can be sent inside TLS.
 *
 * Pending connections have their own limit. Beyond it the server closes the oldest pending
 * connection of the address that has the most, so idle connections cannot lock out clients
 * that are about to authenticate. Administrators are admitted beyond all other limits, up
 * to CONNS_ADMIN_MORE. */
#ifndef CORE_SERVER_CLIENTS_ADMISSION_H
#define CORE_SERVER_CLIENTS_ADMISSION_H

#include "core/access/user_shares.h"

struct conn;
struct pending_address;

struct admission {
    struct table by_address; /* of struct pending_address */
    struct list addresses;
    uint32_t pending, admitted;
    uint64_t evictions;
    uint64_t rejected_ms, evicted_ms;          /* of the latest one; 0: never */
    uint64_t rejected_log_ms, evicted_log_ms;  /* of the latest log line */
    char why[sizeof "busy: " + SHARE_WHY_MAX]; /* of the latest rejection */
};

struct conn_admission {
    struct pending_address *pending; /* NULL: it is not pending */
    struct list by_address;
    bool admitted;
};

void admission_init(struct admission *a);
void admission_fini(struct admission *a); /* every connection has left */

/* For a connection that was just accepted. It may be closed or rejected here. */
void admission_arrive(struct conn *c);
/* For a connection whose user is known. 0: it is admitted. Otherwise the caller ends the
 * connection: ERR_BUSY if its user is at the limit, ERR_CLOSED if the server or the address
 * is. `*why` is borrowed until the next call. */
int admission_decide(struct conn *c, const char **why);
void admission_leave(struct conn *c);

#endif
