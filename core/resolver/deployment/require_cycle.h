/* require_cycle.h -- explains why recipes that require each other cannot be stored.
 *
 * A request's recipes are loaded one by one, so the first member of a cycle finds its library
 * missing. The sources are only searched (lua_requires.h), and may contain a `require` that never
 * runs. A cycle therefore explains a failed load, but never rejects a request by itself. */
#ifndef CORE_RESOLVER_DEPLOYMENT_REQUIRE_CYCLE_H
#define CORE_RESOLVER_DEPLOYMENT_REQUIRE_CYCLE_H

#include <stdbool.h>

struct request;
struct resolver;
struct want;

/* Call after recipe_check() has rejected `w` with ERR_NO_RECIPE. If `q` stores the missing library
 * and that leads to a cycle, replaces r->out's message and returns true. */
bool require_cycle_explain(struct resolver *r, const struct request *q,
                           const struct want *w);

#endif
