/* address_change.h -- lets the driver report that a member was found at an address that
 * differs from the membership record. */
#ifndef CORE_REPLICA_ADDRESS_CHANGE_H
#define CORE_REPLICA_ADDRESS_CHANGE_H

#include "core/replica/replica.h"

/* On the leader, updates the member's address in the membership record. Does nothing on
 * other servers. Idempotent. */
void replica_address_changed(struct replica *r, struct replica_peer peer,
                             const char *address, const char *client);

/* Call when the cluster has been recovered from a surviving server and no longer includes this
 * server. The replica stops participating, and rejects requests as if it had no quorum. */
void replica_superseded(struct replica *r);

#endif
