/* audit_log.h -- who did what, in lines that an auditor reads: DATA/audit at each server.
 *
 *     time=... zxid=812 user=web key=42 server=2 do=set path=/apps/web/colour result=ok
 *
 * The Paxos log is the trail, and has the number of who asked in each transaction
 * (`tidelockd log dump`). These lines are made of it, so every server has them all; those
 * of logins and of refused reads stand at the server where they were. By default there are
 * lines of what takes the right `admin`, of refusals and of logins; with `audit = writes`
 * of every transaction. Never of data.
 *
 * No request waits for a line. What was applied is looked at once it is; what found no
 * room, or was lost with the process, is made anew out of the log. Invariant A5: a
 * transaction has its lines, or lies within a line `missing from=ZXID to=ZXID`, since the
 * log was cut. */
#ifndef CORE_SERVER_CLIENTS_AUDIT_LOG_H
#define CORE_SERVER_CLIENTS_AUDIT_LOG_H

#include "core/server/clients/service_state.h"

/* When the driver is open, and before anybody comes. */
void audit_log_open(struct service *s, const char *data);
void audit_log_close(struct service *s);

void audit_log_txn(struct service *s, const struct txn *t, uint64_t zxid);
void audit_log_turn(struct service *s);
bool audit_log_again(const struct service *s); /* another turn is due for it */

/* Somebody said who they are; `result`: "ok", or the name of the error. */
void audit_log_login(const struct conn *c, const char *result);

#endif
