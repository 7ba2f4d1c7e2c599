/* Nodes that expire: the 't' cells are their order, and expires_first of the tally says when to
 * look, so that a leader keeps nothing of them in memory and looks for none in vain. */
#include "core/base/check.h"
#include "core/resolver/expiring.h"
#include "core/resolver/inside.h"
#include "core/tree/containers.h"
#include "core/tree/path.h"
#include "core/tree/transient.h"

static const struct asker nobody = { 0 };

enum kv_step expiring_next(struct resolver *r, struct bytes from, struct buf *key)
{
    const uint64_t slow_us = kv_slow_seeks_us(&r->pending.view);
    const enum kv_step step =
        kv_seek_step(&r->pending.view, BYTES_LIT("t"), from, KV_FORWARD, 0, key);

    r->fuel += step == KV_PAUSED ? TURN_FUEL_MAX : (kv_slow_seeks_us(&r->pending.view) - slow_us) * FUEL_OF_A_US;
    return step;
}

/* The one that expires first. What expired up to expires_first is gone: to begin behind it
 * spares a walk over what was deleted. */
static enum kv_step first_expiring(struct resolver *r, struct buf *key)
{
    uint8_t room[KV_ID_KEY_BYTES];
    const struct bytes from = r->expiry_skipped.len > 0
                                  ? buf_bytes(&r->expiry_skipped)
                                  : kv_id_key(room, 't', r->tally.expires_first);

    return expiring_next(r, from, key);
}

/* Overtaking is not paced, so an expiry whose paths are expensive to match keeps its place. */
bool node_may_fire_triggers(struct resolver *r, struct bytes path)
{
    const struct binding *b = binding_next(r, NULL, path, HEARS_FOLLOWERS);

    return b != NULL || r->match_steps > MATCH_STEPS_SLOW;
}

/* An expiry also deletes the containers that it empties, and attached nodes. */
static bool expiry_may_fire_triggers(struct resolver *r)
{
    tx_finish(&r->tx);
    for (size_t at = 0; at < r->tx.ops.len;) {
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (event_is_told(&op) && node_may_fire_triggers(r, op.path)) return true;
    }
    return false;
}

/* One transaction of its own, so that each is found in the log by its zxid. False: it waits for a
 * recall, or must not overtake. */
static bool node_expire(struct resolver *r, struct bytes path, enum expiry_place place)
{
    struct node n;

    txn_begin_try(r, 0, UINT32_MAX);
    CHECK(node_find(&r->pending.view, path, &n)); /* T5 */
    const bool is_record = bytes_equal(path_parent(path), BYTES_LIT(TREE_EMPTIED));
    const bool emptied =
        is_record ? containers_deferred_directory(path, &n).len == 0 : node_is_container(&n);

    tx_expire(&r->tx, path);
    const bool stays = place == OVERTAKES && expiry_may_fire_triggers(r);

    if (place != OVERTAKES) MAYBE(events_follow(r, emptied ? SCRIPT_EMPTIED : SCRIPT_TTL, BYTES_LIT(""), false));
    txn_spend_ending(r);
    if (is_put_off(r)) return true;
    if (stays) return false;
    r->expiry_awaits_recall = txn_awaits_recall(r);
    if (r->expiry_awaits_recall) return false;
    txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
    return true;
}

bool node_try(struct resolver *r, struct bytes key, struct buf *skipped, enum expiry_place place)
{
    struct guarded_work work = background_work("expiry", node_expiry_key_path(key));
    int code = background_enter(r, &work);
    bool awaits_recall = false;

    try_begin_due(r, place == OVERTAKES ? DUE_OVERTAKING : DUE_EXPIRY, key);
    if (code == 0) {
        awaits_recall = !node_expire(r, work.path, place);
        code = background_leave(r, &work);
    }
    if (code != 0 || awaits_recall) {
        buf_clear(skipped);
        buf_put_bytes_raw(skipped, key);
    }
    if (code != 0 && r->expiry_retry_ms == 0) r->expiry_retry_ms = r->now_ms + BACKGROUND_RETRY_MS;
    return !try_end_due(r);
}

enum { HASTENING_NODES_MAX = 64 }; /* that one tick looks at */

/* Every server records the full grace period of a container when it applies the log, so only the
 * leader can shorten it. A container that this passes over expires after the full period. */
static void hasten_containers(struct resolver *r)
{
    if (r->container_delay_ms == 0 || r->container_delay_ms >= CONTAINER_GRACE_MS) return;
    const uint64_t horizon_ms = r->clock_ms + CONTAINER_GRACE_MS - r->container_delay_ms;
    struct buf *at = &r->expiry_hastened, key = { 0 };
    uint8_t room[KV_ID_KEY_BYTES];
    struct node n;

    if (r->tally.expires_first > horizon_ms) return;
    for (int i = 0; i < HASTENING_NODES_MAX && resolver_room(r); i++) {
        const struct bytes first = kv_id_key(room, 't', r->tally.expires_first);
        const struct bytes from = bytes_cmp(buf_bytes(at), first) > 0 ? buf_bytes(at) : first;

        if (expiring_next(r, from, &key) != KV_FOUND) break;
        if (get_u64_be(key.ptr + 1) > horizon_ms) break;
        CHECK(node_find(&r->pending.view, node_expiry_key_path(buf_bytes(&key)), &n)); /* T5 */
        if (n.life == NODE_GRACE_CONTAINER && !node_try(r, buf_bytes(&key), at, IN_TURN)) break;
        buf_clear(at);
        buf_put_bytes_raw(at, buf_bytes(&key));
    }
    buf_fini(&key);
}

/* How much of a node's time a restart of all servers may give it anew: an eighth of what it
 * has left, or this. */
enum { TELL_MS_MIN = 1000, TELL_SHARE = 8 };

/* An empty transaction whose batch tells the time: see service_clock.h. Without a node that expires
 * there is none, so idle servers stay idle. */
static void tell_time(struct resolver *r)
{
    const uint64_t expires = r->tally.expires_first, told = r->clock_told_ms;
    uint64_t pause = expires > told ? (expires - told) / TELL_SHARE : 0;

    if (pause < TELL_MS_MIN) pause = TELL_MS_MIN;
    if (expires == UINT64_MAX || r->txns_count > 0 || r->clock_ms < told + pause) return;
    txn_begin(r, 0, 0);
    txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
}

void nodes_expire_due(struct resolver *r)
{
    struct buf key = { 0 };
    const uint64_t runs = r->runs;
    bool is_stuck = false;

    if (r->txns_count == 0) batch_times_set(r);
    if (r->expiry_retry_ms != 0 && r->now_ms >= r->expiry_retry_ms) {
        buf_clear(&r->expiry_skipped);
        r->expiry_retry_ms = 0;
    }
    while (!is_stuck && resolver_room(r) && r->tally.expires_first <= r->clock_ms) {
        const enum kv_step step = first_expiring(r, &key);
        const uint64_t expires = step == KV_NONE ? UINT64_MAX : get_u64_be(key.ptr + 1);

        if (r->expiry_skipped.len == 0) r->tally.expires_first = expires;
        if (step == KV_PAUSED) buf_clear(&key);
        if (expires > r->clock_ms || step == KV_PAUSED) break;
        is_stuck = !node_try(r, buf_bytes(&key), &r->expiry_skipped, IN_TURN);
    }
    if (key.len > 0 && (is_stuck || !resolver_room(r))) searches_run(r, buf_bytes(&key), r->runs > runs);
    buf_fini(&key);
    hasten_containers(r);
    tell_time(r);
}

void nodes_resume(struct resolver *r)
{
    buf_clear(&r->expiry_skipped);
    buf_clear(&r->expiry_hastened);
    searches_resume(r);
}
