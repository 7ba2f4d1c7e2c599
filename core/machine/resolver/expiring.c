/* Nodes that expire: the 't' cells are their order, and expires_first of the tally says when to
 * look, so that a leader keeps nothing of them in memory and looks for none in vain. */
#include "core/base/check.h"
#include "core/machine/resolver/inside.h"
#include "core/tree/transient.h"

static const struct asker nobody = { 0 };

/* The one that expires first. What expired up to expires_first is gone: to begin behind it
 * spares a walk over what was deleted. */
static bool first_expiring(struct resolver *r, struct buf *key, uint64_t *expires)
{
    uint8_t room[KV_ID_KEY_BYTES];
    const struct bytes from = r->expiry_skipped.len > 0
                                  ? buf_bytes(&r->expiry_skipped)
                                  : kv_id_key(room, 't', r->tally.expires_first);

    if (!kv_seek(&r->pending.view, BYTES_LIT("t"), from, KV_FORWARD, key)) return false;
    *expires = get_u64_be(key->ptr + 1);
    return true;
}

/* One transaction of its own, so that each is found in the log by its zxid. False: it was put
 * off. A node that waits for a recall is skipped, so that it delays no other node. */
static bool node_expire(struct resolver *r, struct bytes key)
{
    const struct bytes path = node_expiry_key_path(key);
    struct node n;

    try_begin(r, r->due_tries);
    txn_begin_try(r, 0, UINT32_MAX);
    CHECK(node_find(&r->pending.view, path, &n)); /* T5 */
    tx_expire(&r->tx, path);
    MAYBE(events_follow(r, node_is_container(&n) ? SCRIPT_EMPTIED : SCRIPT_TTL, BYTES_LIT("")));
    txn_spend_ending(r);
    if (!is_put_off(r) && txn_awaits_recall(r)) {
        buf_clear(&r->expiry_skipped);
        buf_put_bytes_raw(&r->expiry_skipped, key);
        return !try_end_due(r);
    }
    if (!is_put_off(r)) txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
    return !try_end_due(r);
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
    uint64_t expires = 0;

    if (r->txns_count == 0) batch_times_set(r);
    while (resolver_room(r) && r->tally.expires_first <= r->clock_ms) {
        if (!first_expiring(r, &key, &expires)) expires = UINT64_MAX;
        if (r->expiry_skipped.len == 0) r->tally.expires_first = expires;
        if (expires > r->clock_ms || !node_expire(r, buf_bytes(&key))) break;
    }
    buf_fini(&key);
    tell_time(r);
}
