/* audit_log.h -- writes the audit log, DATA/audit, on each server.
 *
 *     time=... zxid=812 user=web key=42 server=2 do=set path=/apps/web/colour result=ok
 *
 * Lines are derived from the Paxos log, which records the principal of each transaction
 * (`tidelockd log dump`), so every server has all of them. Logins, denied reads and
 * administrative requests appear only on the server that handled them. By default the audit
 * log contains logins, denials and actions that need the `admin` permission. With
 * `audit = writes` it contains every transaction. It never contains node data.
 *
 * No request waits for the audit log. Lines that did not fit in the buffer, or were lost
 * in a crash, are regenerated from the Paxos log.
 *
 * Invariant A5: no transaction's lines are lost silently. If they can no longer be
 * regenerated, a line `missing from=ZXID to=ZXID` covers the transaction. */
#ifndef CORE_SERVER_CLIENTS_AUDIT_LOG_H
#define CORE_SERVER_CLIENTS_AUDIT_LOG_H

#include "core/server/clients/service_state.h"

/* Call after the driver is opened and before clients connect. */
void audit_log_open(struct service *s, const char *data);
void audit_log_close(struct service *s);

void audit_log_txn(struct service *s, const struct txn *t, uint64_t zxid);
void audit_log_turn(struct service *s);
/* Returns true if the audit log needs another loop iteration. */
bool audit_log_again(const struct service *s);

/* Records an authentication attempt. `result` is "ok" or the name of the error. */
void audit_log_login(const struct conn *c, const char *result);
/* Records an admitted request that needs `admin`, `backup` or `monitor`, before its outcome
 * is known. `target` is the request's first argument, or empty. */
void audit_log_request(const struct conn *c, const char *method, struct bytes target);
/* Records a login to the admin page. `key` is PRINCIPAL_ANYBODY if it failed. */
void audit_log_page_login(struct service *s, uint64_t key, const uv_stream_t *stream);

#endif
