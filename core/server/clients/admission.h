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
 * to CONNS_ADMIN_MORE. The last slots are kept for users with few connections. */
#ifndef CORE_SERVER_CLIENTS_ADMISSION_H
#define CORE_SERVER_CLIENTS_ADMISSION_H

#include "core/server/clients/service_state.h"

void admission_init(struct admission *a);
void admission_fini(struct admission *a); /* every connection has left */

/* For a connection that was just accepted. It may be closed or rejected here. */
void admission_arrive(struct conn *c);
/* For a connection whose user is known. 0: it is admitted. Otherwise the caller ends the
 * connection: ERR_BUSY if its user is at the limit, ERR_CLOSED if the server or the address
 * is. `*why` is borrowed until the next call.
 *
 * After a further `hello`, an admitted connection keeps its slot and counts toward its new user.
 * If that `hello` identifies no user, the connection still counts toward the previous one.
 * Watches stay charged to the user that set them. */
int admission_decide(struct conn *c, const char **why);
void admission_leave(struct conn *c);

#endif
