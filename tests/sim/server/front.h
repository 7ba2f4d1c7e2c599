/* front.h -- a server's clients' side, as the server sees it: the service of core/server,
 * which guests speak with. Without guests there is none, and all of this does nothing. */
#ifndef TESTS_SIM_FRONT_H
#define TESTS_SIM_FRONT_H

#include "core/base/bytes.h"

struct client_protocol;
struct server;
struct txn;

extern const struct client_protocol *front_wire; /* what clients speak here */
extern bool front_is_cold; /* requests prefetch what they will read, at once */

void front_start(struct server *n); /* before its replica: it hears what that recalls */
void front_end(struct server *n);
void front_txn(struct server *n, const struct txn *t, uint64_t zxid);
void front_applied(struct server *n, uint64_t slot);
void front_attached(struct server *n, uint64_t session, uint64_t zxid);
void front_recalled(struct server *n, uint64_t slot, uint64_t zxid_first,
                    uint64_t zxid_last);
bool front_owns(uint64_t tag);
/* Any number of ZooKeeper renewals share this tag, and nobody gets their answers. */
bool front_is_untagged(uint64_t tag);
void front_answer(struct server *n, uint64_t tag, int code, struct bytes result);
void front_ready(struct server *n, uint64_t tag, int code);
void front_installed(struct server *n);
bool front_listens(const struct server *n);
void front_turn(struct server *n); /* the replica's, with what its guests ask */

#endif
