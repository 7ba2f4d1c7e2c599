/* tls.h -- TLS for a client connection, between the socket and the protocol core.
 *
 * The trusted CA comes from an option, or else from $TIDELOCK_TLS. The same setting applies to
 * the command line, the library and its language modules. The files are read for each
 * connection, so a new CA needs no restart. */
#ifndef CORE_CLIENT_TLS_H
#define CORE_CLIENT_TLS_H

#include "core/client/protocol/access.h"

enum { CLIENT_TLS_WHY_MAX = 512 };

struct secure;

/* Creates the TLS state for a connection to `host`. `files` defaults to $TIDELOCK_TLS. Returns
 * NULL if TLS is not configured. On an error, returns NULL and sets `why`. */
struct secure *client_tls_new(const char *files, const char *host,
                              char why[CLIENT_TLS_WHY_MAX]);
/* Like client_tls_new(), but uses the CA in the access file `path`. If the access file has no
 * CA, it uses the CA in `files`. On an error, returns NULL and sets `why`. */
struct secure *client_tls_new_with(const struct access *a, const char *path,
                                   const char *files, const char *host,
                                   char why[CLIENT_TLS_WHY_MAX]);
/* Loads the files as those two functions do, but begins no handshake, whose key share is costly.
 * `a` is NULL without an access file. On an error, returns false and sets `why`. */
bool client_tls_check(const struct access *a, const char *path, const char *files,
                      char why[CLIENT_TLS_WHY_MAX]);
void client_tls_free(struct secure *s); /* accepts NULL */

/* The encrypted output. The caller removes the bytes that it has sent. */
struct buf *client_tls_wire(struct secure *s);
/* Returns true once the server is authenticated. */
bool client_tls_is_ready(const struct secure *s);
/* Decrypts received bytes into `said`, which is valid until the next call. Returns false if the
 * connection has failed or closed. */
bool client_tls_take(struct secure *s, struct bytes received, struct bytes *said);
/* Encrypts and empties `out`, unless too much encrypted output is still unsent. The handshake
 * must be complete. */
void client_tls_put(struct secure *s, struct buf *out);
/* Returns the error message after a failure. The message is borrowed. */
const char *client_tls_error(const struct secure *s);

#endif
