/* pinned_versions.c -- keeps the versions of a recipe that waiting calls still need.
 *
 * A waiting call runs the sources that were current when it began, and finds them in the history.
 * The history is therefore pruned only up to the oldest version in use, which leaves no gaps. */
#include <inttypes.h>

#include "core/base/errors.h"
#include "core/resolver/deployment/deployments.h"

/* A new leader learns of the waiting calls only when their clients resend them. */
enum { RESEND_MS = 60000 };
/* One request can replace 1,024 recipes, and each would visit all waiting calls. */
enum { VISITS_MAX = 2000000 };

static bool call_uses(struct resolver *r, const struct parked_call *c, struct bytes recipe)
{
    r->deployments->calls_visited += 2 + c->sources.len / 128;
    return bytes_equal(c->recipe, recipe) ||
           script_names_have(buf_bytes(&c->sources), recipe);
}

static bool calls_may_be_resent(const struct resolver *r)
{
    return r->clock.ms - r->clock.base_ms < RESEND_MS &&
           (!r->sessions->renewals.loaded || expiry_count(r->sessions->expiry) > 0);
}

bool version_is_pinned(struct resolver *r, struct bytes recipe, uint64_t from_zxid,
                       uint64_t until_zxid)
{
    if (from_zxid <= r->zxid_inherited && calls_may_be_resent(r)) return true;
    if (r->deployments->calls_visited >= VISITS_MAX)
        return true; /* a later put prunes it */
    LIST_EACH(at, &r->calls->lanes_all)
    {
        LIST_EACH(call, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            const struct parked_call *c = CONTAINER_OF(call, struct parked_call, by_lane);

            r->deployments->calls_visited++;
            if (c->asker.began < until_zxid && call_uses(r, c, recipe)) return true;
        }
    }
    return false;
}
