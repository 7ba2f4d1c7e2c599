/* tls.h -- TLS for a client connection, between the socket and the protocol core.
 *
 * An option names the trusted CA, and otherwise $TIDELOCK_TLS does. The same setting
 * applies to the command line, the library and its language modules. The files are read
 * for each connection, so a new CA needs no restart. */
#ifndef CORE_CLIENT_TLS_H
#define CORE_CLIENT_TLS_H

#include "core/client/protocol/access.h"

enum { CLIENT_TLS_WHY_MAX = 512 };

struct secure;

/* `files` NULL: those of $TIDELOCK_TLS. `host`: what was dialled. NULL: no TLS is asked
 * for; or, if `why` is not empty then, there can be none. */
struct secure *client_tls_new(const char *files, const char *host,
                              char why[CLIENT_TLS_WHY_MAX]);
/* With the CA of the access file `path`, or that of `files` when it has none. NULL: there
 * can be none, and `why` is not empty. */
struct secure *client_tls_new_with(const struct access *a, const char *path,
                                   const char *files, const char *host,
                                   char why[CLIENT_TLS_WHY_MAX]);
void client_tls_free(struct secure *s); /* NULL is fine */

/* To be sent as it is; the caller drops from it what was. */
struct buf *client_tls_wire(struct secure *s);
bool client_tls_is_ready(const struct secure *s); /* the server has shown what it is */
/* What was received; `said` is borrowed until the next call. False: it is over. */
bool client_tls_take(struct secure *s, struct bytes received, struct bytes *said);
/* Seals what `out` has, and empties it. Only when ready. */
void client_tls_put(struct secure *s, struct buf *out);
const char *client_tls_error(const struct secure *s); /* after a failure; borrowed */

#endif
