/* pinned_versions.c -- keeps the versions of a recipe that waiting calls still need.
 *
 * A waiting call runs the sources that were current when it began, and finds them in the history.
 * The history is therefore pruned only up to the oldest version in use, which leaves no gaps. */
#include <inttypes.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"

/* A new leader learns of the waiting calls only when their clients resend them. */
enum { RESEND_MS = 60000 };

static bool call_uses(const struct parked_call *c, struct bytes recipe)
{
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    return bytes_equal(q.recipe, recipe) ||
           script_names_have(buf_bytes(&c->sources), recipe);
}

static bool calls_may_be_resent(const struct resolver *r)
{
    return r->clock_ms - r->clock_base_ms < RESEND_MS &&
           (!r->renewals.loaded || expiry_count(r->expiry) > 0);
}

bool version_is_pinned(const struct resolver *r, struct bytes recipe, uint64_t from_zxid,
                       uint64_t until_zxid)
{
    if (from_zxid <= r->zxid_inherited && calls_may_be_resent(r)) return true;
    LIST_EACH(at, &r->lanes_all)
    {
        LIST_EACH(call, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            const struct parked_call *c = CONTAINER_OF(call, struct parked_call, by_lane);

            if (c->asker.began < until_zxid && call_uses(c, recipe)) return true;
        }
    }
    return false;
}
