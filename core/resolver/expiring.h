/* expiring.h -- what expiring.c and expiring_ahead.c share. */
#ifndef CORE_RESOLVER_EXPIRING_H
#define CORE_RESOLVER_EXPIRING_H

#include "core/resolver/txn/state.h"

enum expiry_place {
    IN_TURN,
    OVERTAKES, /* only if it fires no triggers */
    BYPASSES,  /* its directory pays for its triggers */
};

/* Seeks the next key of an expiring node. A pause ends the turn. */
enum kv_step expiring_next(struct resolver *r, struct bytes from, struct buf *key);
bool node_may_fire_triggers(struct resolver *r, struct bytes path);
/* False: it was put off. A node that fails or waits for a recall is skipped, so that it delays no
 * other node: its key goes to `skipped`. */
bool node_try(struct resolver *r, struct bytes key, struct buf *skipped,
              enum expiry_place place);

/* Lets nodes without triggers pass the key `behind`. `has_triggers`: triggers slow down the queue. */
void searches_run(struct resolver *r, struct bytes behind, bool has_triggers);
void searches_resume(struct resolver *r); /* after a recall */
void searches_forget(struct resolver *r);

#endif
