/* event_acls.h -- the ACL that decides who may see a watch event.
 *
 * It is the ACL of the event's node at the time of its transaction, and the log does not have it. The
 * private ACLs of events are therefore kept in memory while any connection is behind. */
#ifndef CORE_SERVER_CLIENTS_EVENT_ACLS_H
#define CORE_SERVER_CLIENTS_EVENT_ACLS_H

#include "core/server/clients/service_state.h"

enum { EVENT_ACLS_BYTES_MAX = 32 << 20 };

/* Call after each feed_txn() that had events. */
void event_acls_keep(struct service *s, uint64_t zxid);
void event_acls_clear(struct event_acls *all);
/* For an event that the feed delivers live or to a connection that is behind. Empty: everybody may see
 * it. The result is valid until the next read of the state. */
struct bytes event_acl(const struct service *s, const struct event *e, uint64_t zxid);

/* True if event_acl() would be wrong for the transaction that the feed delivers. */
static inline bool event_acls_are_lost(const struct service *s, uint64_t zxid)
{
    return s->feed.audience == WATCH_FIRE_OWNER && zxid <= s->event_acls.lost_zxid;
}

#endif
