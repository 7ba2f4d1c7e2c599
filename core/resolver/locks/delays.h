/* delays.h -- finds out whether a lost grant of a lock is in its lock delay (lock_delay.h).
 *
 * The table of locks forgets a grant when it ends, so these functions read the tree. Their work is
 * limited, and beyond the limits they may miss a delay. */
#ifndef CORE_RESOLVER_LOCKS_DELAYS_H
#define CORE_RESOLVER_LOCKS_DELAYS_H

#include "core/tree/grant_layouts.h"
#include "core/resolver/locks/table.h"

/* The searches of one listing share a limit. */
struct delay_search {
    struct resolver *r;
    size_t holders_visited;
};

/* Returns the built-in layout in which `lock` has a delay, or NULL. */
const struct holder_layout *delay_find(struct delay_search *s, struct bytes lock);

/* Whether one of these calls, the oldest first, waits for a delay in a user's own layout. */
bool delay_is_awaited(struct resolver *r, struct bytes lock,
                      const struct parked_call **calls, size_t count);

#endif
