#include "core/resolver/txn/background.h"

#include <stdio.h>

#include "core/base/errors.h"
#include "core/resolver/txn/state.h"

enum { LOG_EVERY_MS = 60000, FORGET_MS = 3 * BACKGROUND_RETRY_MS };

struct guarded_work background_work(const char *stage, struct bytes name)
{
    return (struct guarded_work){
        .stage = stage, .content = name, .path = name, .is_background = true
    };
}

static struct skipped_item *find(struct background *b, const struct guarded_work *w)
{
    if (b->count == 0) return NULL;
    const uint64_t fingerprint = work_fingerprint(w);

    for (uint32_t i = 0; i < b->count; i++) {
        if (b->skipped[i].fingerprint == fingerprint) return &b->skipped[i];
    }
    return NULL;
}

static void note_failure(struct resolver *r, const struct guarded_work *w, int code)
{
    struct background *b = &r->background;
    struct skipped_item *item = find(b, w);

    if (item == NULL && b->count == BACKGROUND_SKIPPED_MAX) return;
    if (item == NULL) {
        item = &b->skipped[b->count++];
        *item =
            (struct skipped_item){ .stage = w->stage, .fingerprint = work_fingerprint(w) };
        snprintf(item->name, sizeof item->name, "%.*s", (int) w->path.len,
                 (const char *) w->path.ptr);
    }
    item->code = code;
    item->failed_ms = r->now_ms;
}

int background_enter(struct resolver *r, struct guarded_work *w)
{
    const struct skipped_item *item = find(&r->background, w);

    r->background.code = 0;
    if (item != NULL && r->now_ms < item->failed_ms + BACKGROUND_RETRY_MS)
        return item->code;
    if (quarantine_enter(r->quarantine, w)) return 0;
    note_failure(r, w, ERR_QUARANTINED);
    return ERR_QUARANTINED;
}

int background_leave(struct resolver *r, const struct guarded_work *w)
{
    struct background *b = &r->background;
    struct skipped_item *item = find(b, w);

    quarantine_leave(r->quarantine, w);
    if (b->code != 0) note_failure(r, w, b->code);
    else if (item != NULL) *item = b->skipped[--b->count];
    return b->code;
}

void background_tick(struct resolver *r)
{
    struct background *b = &r->background;

    for (uint32_t i = b->count; i > 0; i--) {
        if (r->now_ms >= b->skipped[i - 1].failed_ms + FORGET_MS)
            b->skipped[i - 1] = b->skipped[--b->count];
    }
}

void background_clear(struct background *b)
{
    b->count = 0;
}

bool resolver_is_suspended(const struct resolver *r)
{
    return r->quarantine != NULL && r->quarantine->suspends_background;
}

uint32_t resolver_skipped(const struct resolver *r)
{
    return r->background.count;
}

const struct skipped_item *resolver_take_skipped(struct resolver *r)
{
    for (uint32_t i = 0; i < r->background.count; i++) {
        struct skipped_item *item = &r->background.skipped[i];

        if (r->now_ms < item->log_from_ms) continue;
        item->log_from_ms = r->now_ms + LOG_EVERY_MS;
        return item;
    }
    return NULL;
}
