/* deferred.h -- cleanups that cannot be rejected, and cannot run now: the triggers of an expiry or of a
 * session's end, and `cancel` functions. They are stored as nodes in one of two kinds of queue:
 *
 *   - During a migration they must not see half-migrated data. They are queued as children of the
 *     lead's node, and run in their order when the data is final, before any call does.
 *   - One that fails at a quota or on a full disk is queued in CLEANUP_RETRIES (calls/cleanup_retries.h).
 *
 *     later-<number> = 1 | recipe | function | is_first u8 | kind u8 | cause u8 | path | data
 *                        | before
 *                    | 2 | session | seq | by | began | request */
#ifndef CORE_RESOLVER_TRIGGERS_DEFERRED_H
#define CORE_RESOLVER_TRIGGERS_DEFERRED_H

#include "core/base/errors.h"
#include "core/resolver/triggers/triggers.h"

#define DEFERRED_PREFIX "later-"
#define CLEANUP_RETRIES "/tidelock/cleanups"

enum { DEFERRED_TRIGGER = 1, DEFERRED_CANCEL };

struct deferred {
    uint8_t kind;
    struct bytes recipe, function; /* of a trigger */
    bool is_first;                 /* of the recipe's triggers for this event */
    struct script_event event;
    struct asker asker; /* of a `cancel` */
    struct bytes request;
    struct bytes released; /* only in a call's record */
};

void deferred_encode_cancel(struct buf *entry, const struct asker *a, struct bytes request);
/* `d` borrows from `entry`. False: it is malformed. */
bool deferred_decode(struct bytes entry, struct deferred *d);

static inline bool cleanup_lacks_room(int code)
{
    return code == ERR_OVER_QUOTA || code == ERR_DISK_FULL;
}

/* Both add the retry to the transaction, unless the queue has no room. */
void cleanup_retry_trigger(struct resolver *r, struct tx *t, const struct binding *b,
                           const struct script_event *event);
void cleanup_retry_cancel(struct resolver *r, const struct asker *a, struct bytes request);

/* For a run that ended as `held`, whose result is still in r->out. Queues the function in `t`. */
void migration_defer_trigger(struct resolver *r, struct tx *t, const struct binding *b,
                             const struct script_event *event);
/* False: the queue has no room. */
bool migration_defer_cancel(struct resolver *r, const struct asker *a,
                            struct bytes request);

/* The reacting trigger of the recipe after `b`, or the first. */
const struct binding *trigger_next(struct resolver *r, const struct binding *b,
                                   struct bytes recipe, struct bytes path);

#endif
