/* slow_checks.h -- loads a source that is about to be stored, and keeps the result if that was slow
 * or the request has many sources.
 *
 * A deployment that is put off (dependents.h) then gets further with each attempt. */
#ifndef CORE_RESOLVER_SLOW_CHECKS_H
#define CORE_RESOLVER_SLOW_CHECKS_H

#include "core/kv/kv.h"

struct resolver;

/* What the slow checks of one attempt add up to. */
struct slow_checks {
    uint64_t fuel, work;
    uint32_t cpu_ms;
    bool hides_require; /* a source has libraries, although it does not name `require` */
};

/* The result is in r->out. Kept results go to `kept`. */
void slow_checks_load(struct resolver *r, struct kv_overlay *kept,
                      struct slow_checks *spent, struct bytes name, struct bytes source);

bool source_mentions_require(struct bytes source);
/* The arguments are r->work and the CPU clock from before the load. */
bool load_was_slow(const struct resolver *r, uint64_t work_first, uint32_t began_cpu_ms);

#endif
