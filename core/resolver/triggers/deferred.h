/* deferred.h -- work that a migration holds up, and that cannot be rejected.
 *
 * A session still ends and a call still times out during a migration, but their triggers and
 * `cancel` functions must not see half-migrated data. They are queued as children of the lead's
 * node, and run in their order when the data is final, before any call does.
 *
 *     later-<number> = 1 | recipe | function | is_first u8 | kind u8 | cause u8 | path | data
 *                        | before
 *                    | 2 | session | seq | by | began | request */
#ifndef CORE_RESOLVER_TRIGGERS_DEFERRED_H
#define CORE_RESOLVER_TRIGGERS_DEFERRED_H

#include "core/resolver/triggers/triggers.h"

#define DEFERRED_PREFIX "later-"

enum { DEFERRED_TRIGGER = 1, DEFERRED_CANCEL };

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
