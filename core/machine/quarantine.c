#include "core/machine/quarantine.h"

#include "core/base/hash.h"

/* Servers compare fingerprints, so the seed is fixed. */
uint64_t work_fingerprint(const struct guarded_work *w)
{
    uint64_t hash = hash_bytes(bytes_str(w->stage), 0);

    hash = hash_bytes(w->recipe, hash);
    hash = hash_bytes(w->operation, hash);
    return hash_bytes(w->content, hash);
}

static struct quarantined *find(struct quarantine *q, uint64_t fingerprint)
{
    for (uint32_t i = 0; i < q->count; i++) {
        if (q->entries[i].fingerprint == fingerprint) return &q->entries[i];
    }
    return NULL;
}

bool quarantine_enter(struct quarantine *q, struct guarded_work *w)
{
    if (q == NULL) return true;
    if (q->count > 0 && find(q, work_fingerprint(w)) != NULL) return false;
    w->outer = q->current;
    q->current = w;
    return true;
}

void quarantine_leave(struct quarantine *q, const struct guarded_work *w)
{
    if (q != NULL) q->current = w->outer;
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
