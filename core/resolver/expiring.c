#include "core/resolver/expiring.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/kv/pause.h"
#include "core/resolver/inside.h"
#include "core/resolver/sessions/sessions.h"
#include "core/tree/containers.h"
#include "core/tree/grant_record.h"
#include "core/tree/path.h"
#include "core/tree/transient.h"

static const struct asker nobody = { 0 };

enum expiry_step { EXPIRY_DONE, EXPIRY_MORE, EXPIRY_PUT_OFF };

static void expire_next(struct resolver *r, struct work_item *w);

struct expiring *expiring_new(uint64_t seed, uint32_t container_delay_ms)
{
    struct expiring *e = mem_zalloc(sizeof *e);

    e->container_delay_ms = container_delay_ms;
    for (int i = 0; i < EXPIRY_QUEUES; i++) work_init(&e->work[i], expire_next);
    kv_overlay_init(&e->locks, NULL, seed);
    return e;
}

static void rewind_queues(struct expiring *e)
{
    for (int i = 0; i < EXPIRY_QUEUES; i++) buf_fini(&e->skipped[i]);
}

void expiring_clear(struct expiring *e)
{
    for (int i = 0; i < EXPIRY_QUEUES; i++) {
        work_remove(&e->work[i]);
        e->tries[i] = 0;
    }
    kv_overlay_clear(&e->locks);
    rewind_queues(e);
    buf_fini(&e->hastened);
    e->retry_ms = 0;
}

void expiring_free(struct expiring *e)
{
    expiring_clear(e);
    kv_overlay_fini(&e->locks);
    free(e);
}

void expiring_resume(struct resolver *r)
{
    rewind_queues(r->expiring);
    buf_clear(&r->expiring->hastened);
    expiring_poll(r);
}

static uint64_t deadline_of(const struct buf *key)
{
    return get_u64_be(key->ptr + 1);
}

static void key_set(struct buf *to, const struct buf *key)
{
    buf_clear(to);
    buf_put_bytes_raw(to, buf_bytes(key));
}

/* --- the queue of locks --- */

/* Returns the node's deadline. 0: it has none, and was not added. */
static uint64_t lock_add(struct resolver *r, struct bytes path)
{
    struct buf key = { 0 };
    struct node n;

    if (!node_read_head(&r->pending.view, path, &n) || n.expires == 0) return 0;
    node_expiry_key(&key, n.expires, path);
    kv_put(&r->expiring->locks, buf_bytes(&key), BYTES_LIT(""), 0);
    buf_fini(&key);
    return n.expires;
}

/* Replaces a hint, whose node may have been renewed or deleted since. True: it was still right. */
static bool lock_refresh(struct resolver *r, const struct buf *key)
{
    kv_delete(&r->expiring->locks, buf_bytes(key), 0);
    return lock_add(r, node_expiry_key_path(buf_bytes(key))) == deadline_of(key);
}

/* Most locks are released long before their deadline. Each new hint therefore pays for a look at
 * the two oldest, which keeps the queue within a small multiple of the existing nodes. */
static void lock_note(struct resolver *r, struct bytes path)
{
    struct buf key = { 0 };
    struct kv_change oldest;

    if (lock_add(r, path) == 0) return;
    for (int i = 0; i < 2 && r->expiring->locks.count > 1; i++) {
        CHECK(kv_overlay_step(&r->expiring->locks, &(const struct list *){ NULL }, &oldest));
        buf_clear(&key);
        buf_put_bytes_raw(&key, oldest.key);
        (void) lock_refresh(r, &key);
    }
    buf_fini(&key);
}

void expiring_note_awaited(struct resolver *r, struct bytes path)
{
    if (r->tally.expires_first != UINT64_MAX) lock_note(r, path);
}

/* A lock delay is a TTL node that replaces a deleted node (NODE_LINGERS). */
void expiring_note_commit(struct resolver *r, struct bytes ops)
{
    struct reader left = reader_of(ops);
    struct bytes deleted = { 0 };
    struct op op;

    if (r->tally.deadline_zxid != r->zxid) return;
    while (reader_left(&left) > 0) {
        CHECK(op_decode_valid(&left, &op) == 0);
        if (op.kind == OP_DELETE) deleted = op.path;
        if (op.kind != OP_CREATE) continue;
        if (op.life == NODE_LEASED ||
            (op.life == NODE_TTL &&
             (bytes_equal(op.path, deleted) || path_is_within(op.path, BYTES_LIT(TREE_GRANTS)))))
            lock_note(r, op.path);
    }
}

/* --- one node --- */

/* One transaction of its own, so that each is found in the log by its zxid. False: it waits for a
 * recall. */
static bool node_expire(struct resolver *r, struct bytes path)
{
    struct node n;

    txn_begin_try(r, 0, UINT32_MAX);
    CHECK(node_find(&r->pending.view, path, &n)); /* T5 */
    const bool is_record = bytes_equal(path_parent(path), BYTES_LIT(TREE_EMPTIED));
    const bool emptied =
        is_record ? containers_deferred_directory(path, &n).len == 0 : node_is_container(&n);
    const uint64_t lease = lease_of_record(r, path, &n);

    tx_expire(&r->tx, path);
    MAYBE(events_follow(r, emptied ? SCRIPT_EMPTIED : SCRIPT_TTL, BYTES_LIT(""), false));
    if (is_put_off(r)) return true;
    if (txn_awaits_recall(r)) return false;
    if (lease != 0) session_mark_ended(&r->tx, lease);
    if (txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 }) == 0 && lease != 0)
        ending_of_lease(r, lease);
    return true;
}

/* The key of a node that fails or waits for a recall goes to `skipped`. */
static enum expiry_step node_try(struct resolver *r, const struct buf *key, struct buf *skipped,
                                 enum expiry_queue queue)
{
    struct guarded_work work = background_work("expiry", node_expiry_key_path(buf_bytes(key)));
    int code = background_enter(r, &work);
    bool awaits_recall = false;

    try_begin(r, r->expiring->tries[queue]);
    if (code == 0) {
        awaits_recall = !node_expire(r, work.path);
        code = background_leave(r, &work);
    }
    if (code != 0 || awaits_recall) key_set(skipped, key);
    if (code != 0 && r->expiring->retry_ms == 0)
        r->expiring->retry_ms = r->now_ms + BACKGROUND_RETRY_MS;
    return try_end(r) ? EXPIRY_PUT_OFF : EXPIRY_MORE;
}

/* --- steps --- */

static enum expiry_step step_locks(struct resolver *r, struct buf *key)
{
    struct buf *skipped = &r->expiring->skipped[EXPIRY_LOCKS];

    if (r->expiring->locks.count == 0) return EXPIRY_DONE;
    key_set(key, skipped);
    if (!kv_next(&r->expiring->locks.view, BYTES_LIT("t"), key) || deadline_of(key) > r->clock.ms)
        return EXPIRY_DONE;
    return lock_refresh(r, key) ? node_try(r, key, skipped, EXPIRY_LOCKS) : EXPIRY_MORE;
}

/* The first 't' key after `after`. No node expires before `expires_first`. */
static enum kv_step seek_after(struct resolver *r, const struct buf *after, struct buf *key)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes from = kv_id_key(room, 't', r->tally.expires_first);

    if (bytes_cmp(buf_bytes(after), from) > 0) from = buf_bytes(after);
    return kv_seek_step(&r->pending.view, BYTES_LIT("t"), from, KV_FORWARD, 0, key);
}

static enum expiry_step step_oldest(struct resolver *r, struct buf *key)
{
    struct buf *skipped = &r->expiring->skipped[EXPIRY_ALL];

    if (r->tally.expires_first > r->clock.ms) return EXPIRY_DONE;
    const enum kv_step step = seek_after(r, skipped, key);
    const uint64_t expires = step == KV_NONE ? UINT64_MAX : deadline_of(key);

    if (skipped->len == 0) r->tally.expires_first = expires;
    if (expires > r->clock.ms) return EXPIRY_DONE;
    return step == KV_PAUSED ? EXPIRY_PUT_OFF : node_try(r, key, skipped, EXPIRY_ALL);
}

/* Every server records the full grace period of a container when it applies the log, so only the
 * leader can shorten it. A container that this passes over expires after the full period. */
static enum expiry_step step_containers(struct resolver *r, struct buf *key)
{
    const uint32_t delay_ms = r->expiring->container_delay_ms;

    if (delay_ms == 0 || delay_ms >= CONTAINER_GRACE_MS) return EXPIRY_DONE;
    const uint64_t horizon_ms = r->clock.ms + CONTAINER_GRACE_MS - delay_ms;
    struct buf *at = &r->expiring->hastened;
    struct node n;

    if (r->tally.expires_first > horizon_ms || seek_after(r, at, key) != KV_FOUND ||
        deadline_of(key) > horizon_ms)
        return EXPIRY_DONE;
    CHECK(node_read_head(&r->pending.view, node_expiry_key_path(buf_bytes(key)), &n)); /* T5 */
    if (n.life == NODE_GRACE_CONTAINER && node_try(r, key, at, EXPIRY_ALL) == EXPIRY_PUT_OFF)
        return EXPIRY_PUT_OFF;
    key_set(at, key);
    return EXPIRY_MORE;
}

/* How much of a node's time a restart of all servers may give it anew: an eighth of what it
 * has left, or this. */
enum { TELL_MS_MIN = 1000, TELL_SHARE = 8 };

/* An empty transaction whose batch tells the time: see service_clock.h. Without a node that expires
 * there is none, so idle servers stay idle. */
static void tell_time(struct resolver *r)
{
    const uint64_t expires = r->tally.expires_first, told = r->clock.told_ms;
    uint64_t pause = expires > told ? (expires - told) / TELL_SHARE : 0;

    if (pause < TELL_MS_MIN) pause = TELL_MS_MIN;
    if (expires == UINT64_MAX || r->batch.txns_count > 0 || r->clock.ms < told + pause) return;
    txn_begin(r, 0, 0);
    txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
}

static enum expiry_step step_all(struct resolver *r, struct buf *key)
{
    enum expiry_step step = step_oldest(r, key);

    if (step == EXPIRY_DONE) step = step_containers(r, key);
    if (step != EXPIRY_MORE) tell_time(r);
    return step;
}

static void expire_next(struct resolver *r, struct work_item *w)
{
    struct expiring *e = r->expiring;
    const enum expiry_queue queue = w == &e->work[EXPIRY_LOCKS] ? EXPIRY_LOCKS : EXPIRY_ALL;
    struct buf key = { 0 };

    if (resolver_is_suspended(r)) return;
    if (r->batch.txns_count == 0) batch_times_set(r);
    const enum expiry_step step = queue == EXPIRY_LOCKS ? step_locks(r, &key) : step_all(r, &key);

    buf_fini(&key);
    e->tries[queue] = step == EXPIRY_PUT_OFF ? e->tries[queue] + 1 : 0;
    if (step == EXPIRY_MORE) work_continue(r, w);
    if (step == EXPIRY_PUT_OFF) work_put_off(r, w, false);
}

void expiring_poll(struct resolver *r)
{
    struct expiring *e = r->expiring;

    if (r->tally.expires_first == UINT64_MAX) return;
    if (e->retry_ms != 0 && r->now_ms >= e->retry_ms) {
        rewind_queues(e);
        e->retry_ms = 0;
    }
    if (e->locks.count > 0) work_add(r, &e->work[EXPIRY_LOCKS], NULL, WORK_LOCK_EXPIRY);
    work_add(r, &e->work[EXPIRY_ALL], NULL, WORK_NODE_EXPIRY);
}
