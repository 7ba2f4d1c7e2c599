#include "tests/fuzz/cost/deletions.h"

#include "tests/fuzz/cost/cold_reads.h"
#include "tests/fuzz/cost/counters.h"
#include "tests/fuzz/cost/oracles.h"

enum { PASSED_MAX = 3, SLICE_US = 10000 };

static struct kv_overlay deleted; /* on any server */
static struct kv_far database = { .slice_us = SLICE_US };

/* This module's own work and memory do not count. */
struct counts_before {
    int64_t work, heap, heap_peak;
};

static struct counts_before counts_now(void)
{
    return (struct counts_before){ counts[COUNTER_WORK], counts[COUNTER_HEAP], heap_peak };
}

static void counts_restore(struct counts_before c)
{
    counts[COUNTER_WORK] = c.work;
    counts[COUNTER_HEAP] = c.heap;
    heap_peak = c.heap_peak;
}

/* `to` is null if the seek has found nothing. */
static bool passes_many(struct bytes prefix, struct bytes from, struct bytes to,
                        enum kv_direction direction)
{
    const struct counts_before before = counts_now();
    const int sign = direction == KV_FORWARD ? 1 : -1;
    struct buf at = { 0 }, next = { 0 };
    int passed = 0;

    buf_put_bytes_raw(&at, from);
    while (passed <= PASSED_MAX &&
           kv_seek(&deleted.view, prefix, buf_bytes(&at), direction, &next) &&
           (to.ptr == NULL || sign * bytes_cmp(buf_bytes(&next), to) < 0)) {
        buf_clear(&at);
        buf_put_bytes_raw(&at, buf_bytes(&next));
        passed++;
    }
    buf_fini(&at);
    buf_fini(&next);
    counts_restore(before);
    return passed > PASSED_MAX;
}

static bool watched_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                         enum kv_direction direction, struct buf *key)
{
    const bool may_pause = database.pause.after_us != 0;
    const bool found = deleted.view.seek(v, prefix, from, direction, key);
    const bool is_watched =
        prefix.len > 0 && (prefix.ptr[0] == 'n' || prefix.ptr[0] == 's');

    if (!may_pause && is_watched && !cold_reads_are_ahead &&
        passes_many(prefix, from, found ? buf_bytes(key) : (struct bytes){ 0 }, direction))
        oracles_report_here("endless seek", "it cannot pause among deleted keys");
    return found;
}

void deletions_watch(struct kv_overlay *applied)
{
    if (deleted.view.seek == NULL) kv_overlay_init(&deleted, NULL, 1);
    applied->view.seek = watched_seek;
    applied->view.far = &database;
}

static void note_deletion(const struct kv_overlay *o, struct bytes key)
{
    const struct counts_before before = counts_now();

    if (o->view.seek == watched_seek) kv_put(&deleted, key, BYTES_LIT(""), 0);
    counts_restore(before);
}

void __real_kv_delete(struct kv_overlay *o, struct bytes key, uint64_t stamp);

void __wrap_kv_delete(struct kv_overlay *o, struct bytes key, uint64_t stamp)
{
    note_deletion(o, key);
    __real_kv_delete(o, key, stamp);
}

bool __real_kv_take_sized(struct kv_overlay *o, struct bytes key, uint64_t stamp,
                          size_t *len);

bool __wrap_kv_take_sized(struct kv_overlay *o, struct bytes key, uint64_t stamp,
                          size_t *len)
{
    const bool found = __real_kv_take_sized(o, key, stamp, len);

    if (found) note_deletion(o, key);
    if (found) counts[COUNTER_LOADED] += (int64_t) *len;
    return found;
}

bool __wrap_kv_take(struct kv_overlay *o, struct bytes key, uint64_t stamp)
{
    size_t len;

    return __wrap_kv_take_sized(o, key, stamp, &len);
}
