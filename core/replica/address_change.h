/* address_change.h -- lets the driver report that a member was found at an address that
 * differs from the membership record. */
#ifndef CORE_REPLICA_ADDRESS_CHANGE_H
#define CORE_REPLICA_ADDRESS_CHANGE_H

#include "core/replica/replica.h"

/* A leader changes the roster; others do nothing. Asked again, it does no harm. */
void replica_address_changed(struct replica *r, struct replica_peer peer,
                             const char *address, const char *client);

/* The cluster went on from a survivor without this server: it does nothing any more, and
 * what is asked is refused, as without a majority. */
void replica_superseded(struct replica *r);

#endif
