#include "core/kv/runs.h"

#include "core/kv/order.h"
#include "core/kv/place.h"

enum { CREDIT_BYTES = 8, HEAD_BYTES = CREDIT_BYTES + 1 };

static struct kv_run run_of(const struct kv_entry *e)
{
    const struct bytes value = entry_value(e);

    return (struct kv_run){ .low = entry_key(e),
                            .high =
                                bytes_of(value.ptr + HEAD_BYTES, value.len - HEAD_BYTES),
                            .credit = get_u64_be(value.ptr),
                            .ends_at_key = value.ptr[CREDIT_BYTES] != 0 };
}

static void run_store(struct kv_overlay *runs, struct kv_run run)
{
    uint8_t head[HEAD_BYTES];
    struct kv_place at;

    put_u64_be(head, run.credit);
    head[CREDIT_BYTES] = run.ends_at_key;
    kv_locate(runs, run.low, &at);
    kv_put_at(runs, &at, bytes_of(head, sizeof head), run.high, 0);
    kv_overlay_order(runs);
}

static void drop_oldest(struct kv_overlay *runs)
{
    struct kv_change oldest;

    while (runs->bytes + runs->count * sizeof(struct kv_entry) > RUNS_BYTES_MAX &&
           kv_overlay_step(runs, &(const struct list *){ NULL }, &oldest))
        kv_delete(runs, oldest.key, 0);
}

bool runs_next(struct kv_overlay *runs, struct bytes from, enum kv_direction direction,
               struct kv_run *run)
{
    const struct kv_entry *nearest = NULL;

    /* Both ends of the runs are in the same order (R2), so the tree serves either. */
    for (const struct kv_entry *at = runs->root; at != NULL;) {
        const bool is_forward = direction == KV_FORWARD;
        const bool reaches = is_forward ? bytes_cmp(run_of(at).high, from) > 0
                                        : bytes_cmp(entry_key(at), from) < 0;

        if (reaches) nearest = at;
        at = reaches == is_forward ? at->left : at->right;
    }
    if (nearest != NULL) *run = run_of(nearest);
    return nearest != NULL;
}

static struct bytes copy_into(struct buf *b, struct bytes key)
{
    buf_clear(b);
    buf_put_bytes_raw(b, key);
    return buf_bytes(b);
}

void runs_add(struct kv_overlay *runs, struct kv_run run)
{
    struct buf low = { 0 }, high = { 0 };
    uint64_t credit = 0;
    struct kv_run old;

    while (runs_next(runs, run.low, KV_FORWARD, &old) && bytes_cmp(old.low, run.high) < 0) {
        if (bytes_cmp(old.low, run.low) < 0) run.low = copy_into(&low, old.low);
        if (bytes_cmp(old.high, run.high) > 0) {
            run.high = copy_into(&high, old.high);
            run.ends_at_key = old.ends_at_key;
        }
        /* It is no sum, because a split gives the credit to both parts. */
        if (old.credit > credit) credit = old.credit;
        kv_delete(runs, old.low, 0); /* R2 */
    }
    run.credit += credit;
    run_store(runs, run);
    drop_oldest(runs);
    buf_fini(&low);
    buf_fini(&high);
}

void runs_split(struct kv_overlay *runs, struct bytes key)
{
    struct kv_run run;

    if (!runs_next(runs, key, KV_BACKWARD, &run) || bytes_cmp(key, run.high) >= 0) return;
    if (run.credit == 0) {
        kv_delete(runs, run.low, 0); /* R1 */
        return;
    }
    run_store(runs, (struct kv_run){ key, run.high, run.credit - 1, run.ends_at_key });
    run_store(runs, (struct kv_run){ run.low, key, run.credit - 1, true }); /* R1 */
    drop_oldest(runs);
}

void runs_note_deleted(struct kv_overlay *runs, struct bytes key)
{
    struct kv_run run;

    if (!runs_next(runs, key, KV_BACKWARD, &run) || !run.ends_at_key ||
        !bytes_equal(run.high, key))
        return;
    run.ends_at_key = false; /* R4 */
    run_store(runs, run);
}
