/* sasl_login.h -- SASL DIGEST-MD5 logins of the users in `zookeeper-sasl-users`.
 *
 * A login gives the connection the ACL identity sasl:NAME. It does not make the client a
 * Tidelock user. A failed login closes the connection. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_SASL_LOGIN_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_SASL_LOGIN_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Reads the users again, at most once a second. An invalid file leaves them unchanged. */
void zk_sasl_reload(struct service *s, struct zk_sasl *sasl);

/* Handles one SASL request: appends the reply's body, and returns its error code. */
int zk_sasl_step(struct buf *out, struct job *j, struct bytes token);
/* False if the connection must log in before it sends a request of this type. Logs the cause. */
bool zk_sasl_admits(struct conn *c, int32_t type);

#endif
