#include "core/machine/quarantine.h"

#include <stdatomic.h>

#include "core/base/hash.h"

/* Servers compare fingerprints, so the seed is fixed. */
uint64_t work_fingerprint(const struct guarded_work *w)
{
    uint64_t hash = hash_bytes(bytes_str(w->stage), 0);

    hash = hash_bytes(w->recipe, hash);
    hash = hash_bytes(w->operation, hash);
    return hash_bytes(w->content, hash);
}

static uint64_t for_stall(uint64_t fingerprint, const struct guarded_work *w)
{
    return hash_bytes(bytes_str(w->stage), w->by) << 32 | (uint32_t) fingerprint;
}

uint64_t work_stall_fingerprint(const struct guarded_work *w)
{
    return for_stall(work_fingerprint(w), w);
}

static struct quarantined *find(struct quarantine *q, uint64_t fingerprint)
{
    for (uint32_t i = 0; i < q->count; i++) {
        if (q->entries[i].fingerprint == fingerprint) return &q->entries[i];
    }
    return NULL;
}

static bool is_quarantined(struct quarantine *q, const struct guarded_work *w)
{
    const uint64_t fingerprint = work_fingerprint(w);

    return find(q, fingerprint) != NULL || find(q, for_stall(fingerprint, w)) != NULL;
}

static const struct guarded_work **innermost(struct quarantine *q,
                                             const struct guarded_work *w)
{
    return w->is_background ? &q->background : &q->current;
}

static uint32_t cpu_ms(const struct quarantine *q)
{
    if (q->clock == NULL) return 0;
    return atomic_load_explicit(&q->clock->cpu_ms, memory_order_relaxed);
}

bool quarantine_enter(struct quarantine *q, struct guarded_work *w)
{
    if (q == NULL) return true;
    if (q->count > 0 && is_quarantined(q, w)) return false;
    w->outer = *innermost(q, w);
    w->began_cpu_ms = cpu_ms(q);
    *innermost(q, w) = w;
    return true;
}

void quarantine_leave(struct quarantine *q, const struct guarded_work *w)
{
    if (q == NULL) return;
    const uint32_t took_ms = cpu_ms(q) - w->began_cpu_ms;

    *innermost(q, w) = w->outer;
    if (took_ms >= WORK_SLOW_MS && q->clock->slow != NULL)
        q->clock->slow(q->clock, w, took_ms);
}

static bool has_used(const struct quarantine *q, const struct guarded_work *w,
                     uint32_t quarters)
{
    while (w != NULL && w->outer != NULL) w = w->outer;
    return w != NULL && cpu_ms(q) - w->began_cpu_ms >= q->clock->stall_ms / 4 * quarters;
}

bool quarantine_is_past(const struct quarantine *q, enum work_deadline deadline)
{
    if (q == NULL || q->clock == NULL || q->clock->stall_ms == 0) return false;
    return has_used(q, q->current, deadline) ||
           (deadline != DEADLINE_OF_REQUEST && has_used(q, q->background, deadline));
}

const struct guarded_work *quarantine_suspect(const struct quarantine *q)
{
    if (q == NULL) return NULL;
    return q->current != NULL ? q->current : q->background;
}

uint32_t quarantine_count(const struct quarantine *q)
{
    return q == NULL ? 0 : q->count;
}

static struct quarantined *first_to_expire(struct quarantine *q)
{
    struct quarantined *first = &q->entries[0];

    for (uint32_t i = 1; i < q->count; i++) {
        if (q->entries[i].until_ms < first->until_ms) first = &q->entries[i];
    }
    return first;
}

/* Servers repeat their entries to each other, which must not extend them. */
void quarantine_add(struct quarantine *q, uint64_t fingerprint, uint64_t until_ms)
{
    if (find(q, fingerprint) != NULL) return;
    struct quarantined *slot =
        q->count < QUARANTINE_MAX ? &q->entries[q->count++] : first_to_expire(q);

    *slot = (struct quarantined){ fingerprint, until_ms };
}

void quarantine_expire(struct quarantine *q, uint64_t now_ms)
{
    for (uint32_t i = q->count; i > 0; i--) {
        if (q->entries[i - 1].until_ms <= now_ms)
            q->entries[i - 1] = q->entries[--q->count];
    }
}
