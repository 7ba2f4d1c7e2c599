/* sasl.h -- one SASL DIGEST-MD5 login (RFC 2831) as ZooKeeper uses it, for either side.
 *
 *     client                               server
 *     step("")        -> ""                step("")       -> challenge
 *     step(challenge) -> response          step(response) -> proof, SASL_DONE
 *     step(proof)     -> SASL_DONE
 *
 * The caller transports the tokens. The login only authenticates: it adds no encryption. Each
 * login has its own GNU SASL context, so there is no process-wide state. Only core/sasl uses
 * GNU SASL. */
#ifndef CORE_SASL_SASL_H
#define CORE_SASL_SASL_H

#include "core/sasl/users.h"

enum { SASL_TOKEN_BYTES_MAX = 4096 }; /* the limit of RFC 2831 */

enum sasl_status { SASL_CONTINUE = 1, SASL_DONE, SASL_FAILED };

struct sasl;

/* Both return NULL if the library lacks the mechanism. `users` must outlive the login, and may
 * be reloaded between its steps. */
struct sasl *sasl_server_new(const struct sasl_users *users);
struct sasl *sasl_client_new(const char *user, const char *password);
void sasl_free(struct sasl *s); /* accepts NULL */

/* Takes the other side's token, which is untrusted, and appends the token to send. Every step
 * after SASL_DONE or SASL_FAILED fails. */
enum sasl_status sasl_step(struct sasl *s, struct bytes in, struct buf *out);

/* On a server after SASL_DONE: the user whose password was proven. */
const char *sasl_user(const struct sasl *s);
/* After SASL_FAILED: the cause. It contains no text that the other side has sent. */
const char *sasl_error(const struct sasl *s);

#endif
