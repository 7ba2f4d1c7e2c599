/* Nodes that expire: the 't' cells are their order, and expires_first of the tally says when to
 * look, so that a leader keeps nothing of them in memory and looks for none in vain. */
#include "core/base/check.h"
#include "core/machine/resolver/calls/calls.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/txn/pacing.h"
#include "core/tree/containers.h"
#include "core/tree/path.h"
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

/* Overtaking is not paced, so an expiry whose paths are expensive to match keeps its place. */
static bool may_fire_triggers(struct resolver *r, struct bytes path)
{
    const struct binding *b = NULL;

    do b = binding_next(r, b, path);
    while (b != NULL && b->b.validates); /* an expiry is not validated */
    return b != NULL || r->match_steps > MATCH_STEPS_SLOW;
}

/* An expiry also deletes the containers that it empties, and attached nodes. */
static bool expiry_may_fire_triggers(struct resolver *r)
{
    tx_finish(&r->tx);
    for (size_t at = 0; at < r->tx.ops.len;) {
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (event_is_told(&op) && may_fire_triggers(r, op.path)) return true;
    }
    return false;
}

enum expiry_place {
    IN_TURN,
    OVERTAKES, /* only if it fires no triggers */
    BYPASSES,  /* its directory pays for its triggers */
};

/* One transaction of its own, so that each is found in the log by its zxid. False: it waits for a
 * recall, or must not overtake. */
static bool node_expire(struct resolver *r, struct bytes path, enum expiry_place place)
{
    struct node n;

    txn_begin_try(r, 0, UINT32_MAX);
    CHECK(node_find(&r->pending.view, path, &n)); /* T5 */
    const bool emptied =
        node_is_container(&n) || bytes_equal(path_parent(path), BYTES_LIT(TREE_EMPTIED));

    tx_expire(&r->tx, path);
    const bool stays = place == OVERTAKES && expiry_may_fire_triggers(r);

    if (place != OVERTAKES) MAYBE(events_follow(r, emptied ? SCRIPT_EMPTIED : SCRIPT_TTL, BYTES_LIT(""), false));
    txn_spend_ending(r);
    if (is_put_off(r)) return true;
    if (stays) return false;
    if (txn_awaits_recall(r)) {
        if (place != IN_TURN && r->overtaker_recalled_ms == 0) r->overtaker_recalled_ms = n.expires;
        return false;
    }
    txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
    return true;
}

/* False: it was put off. A node that fails or waits for a recall is skipped, so that it delays no
 * other node: its key goes to `skipped`. */
static bool node_try(struct resolver *r, struct bytes key, struct buf *skipped, enum expiry_place place)
{
    struct guarded_work work = background_work("expiry", node_expiry_key_path(key));
    int code = background_enter(r, &work);
    bool awaits_recall = false;

    try_begin(r, r->due_tries);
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

enum { OVERTAKEN_NODE_FUEL = 50 }; /* to find a node and match its path */

enum {
    BYPASS_LATE_MS = 200,
    BYPASS_WINDOW_MS = 1000,
    /* For each window below a top-level directory. Each further level has half as much. */
    BYPASS_FUEL_MAX = 8 * TURN_FUEL_MAX,
};

/* Adds `fuel` to a directory, and returns its total. A directory whose place is taken stays uncounted. */
static uint64_t directory_spend(struct resolver *r, int level, struct bytes directory, uint64_t fuel)
{
    const uint64_t hash = hash_bytes(directory, r->seed);
    struct bypass_directory *d = &r->bypass.directories[level][hash % BYPASS_PLACES];

    if (d->fuel == 0) d->hash = hash;
    return d->hash == hash ? d->fuel += fuel : 0;
}

/* Adds `fuel` to the first ancestors of `path`. Returns false if one has used up its part. */
static bool bypass_spend(struct resolver *r, struct bytes path, uint64_t fuel)
{
    const struct bytes parent = path_parent(path);
    bool has_fuel = true;
    size_t len = 0;

    for (int level = 0; level < BYPASS_LEVELS && len < parent.len; level++) {
        do len++;
        while (len < parent.len && parent.ptr[len] != '/');
        has_fuel &= directory_spend(r, level, bytes_of(parent.ptr, len), fuel) < (uint64_t) BYPASS_FUEL_MAX >> level;
    }
    return has_fuel;
}

/* False: it was put off, or its triggers must wait for the end of the queue's pause. One node takes at most half of the fuel, so it cannot close a top-level
 * directory to other teams. The search rests after slow triggers. */
static bool node_bypass(struct resolver *r, struct bytes key, enum expiry_place place)
{
    const struct bytes path = node_expiry_key_path(key);
    const uint64_t used = pacing_turn_used(r);
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);

    if (!bypass_spend(r, path, 0)) return true;
    r->match_steps = 0;
    if (place == OVERTAKES && may_fire_triggers(r, path)) return false;
    const bool is_done = node_try(r, key, &r->bypass.at, place);
    const uint64_t fuel = pacing_turn_used(r) > used ? pacing_turn_used(r) - used : 0;
    const uint64_t cpu_ms = (uint32_t) (quarantine_cpu_ms(r->quarantine) - began_cpu_ms);
    const bool is_slow = cpu_ms >= WORK_SLOW_MS;

    (void) bypass_spend(r, path, is_slow || fuel > BYPASS_FUEL_MAX / 2 ? BYPASS_FUEL_MAX / 2 : fuel);
    if (is_slow) r->overtaking_rests_ms = r->now_ms + 3 * cpu_ms;
    return is_done;
}

/* False: it was put off. */
static bool node_overtake(struct resolver *r, struct bytes key, struct buf *at, enum expiry_place place)
{
    if (at == &r->bypass.at) return node_bypass(r, key, place);
    r->match_steps = 0;
    return may_fire_triggers(r, node_expiry_key_path(key)) || node_try(r, key, at, OVERTAKES);
}

/* A seek that finds nothing due may have passed many outdated times, and the next one would pass them
 * again. The search then rests for a while. */
static bool next_due(struct resolver *r, struct bytes from, struct buf *key)
{
    enum { REST_MS_MAX = 400 };
    const uint64_t began_us = kv_took_us(&r->pending.view);

    if (kv_seek(&r->pending.view, BYTES_LIT("t"), from, KV_FORWARD, key) &&
        get_u64_be(key->ptr + 1) <= r->clock_ms)
        return true;
    const uint64_t rest_ms = (kv_took_us(&r->pending.view) - began_us) / 1000 * 20;

    r->overtaking_rests_ms = r->now_ms + (rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX);
    return false;
}

/* Nodes after `behind` and `at` go ahead, with a budget of their own. What this
 * passes over stays due, and expires in its order. Returns true if it has reached the present. */
static bool overtake(struct resolver *r, struct bytes behind, struct buf *at, enum expiry_place place)
{
    const uint64_t used_max = pacing_turn_used(r) + TURN_FUEL_MAX / 2;
    const uint64_t until_us = kv_took_us(&r->pending.view) + TICK_WAIT_US_MAX;
    struct buf key = { 0 };
    bool is_due = true;

    for (; pacing_turn_used(r) < used_max && batch_has_room(r); r->fuel += OVERTAKEN_NODE_FUEL) {
        if (r->now_ms < r->overtaking_rests_ms || kv_took_us(&r->pending.view) > until_us) break;
        is_due = next_due(r, bytes_cmp(buf_bytes(at), behind) > 0 ? buf_bytes(at) : behind, &key);
        if (!is_due || !node_overtake(r, buf_bytes(&key), at, place)) break;
        buf_clear(at);
        buf_put_bytes_raw(at, buf_bytes(&key));
    }
    buf_fini(&key);
    return !is_due;
}

static bool is_late(const struct resolver *r, uint64_t due_ms)
{
    return due_ms <= r->clock_ms && r->clock_ms - due_ms >= BYPASS_LATE_MS;
}

/* The queue is late. A node has no user, so directories stand for teams: a search passes those with
 * much to expire, so that they do not hold up everyone's lock delays and leases. */
static void bypass_busy_directories(struct resolver *r, struct bytes behind, enum expiry_place place)
{
    if (!is_late(r, get_u64_be(behind.ptr + 1))) return;
    /* A new window before that could spend every search on the busy directories. */
    if (!overtake(r, behind, &r->bypass.at, place) || r->now_ms < r->bypass.until_ms) return;
    memset(r->bypass.directories, 0, sizeof r->bypass.directories);
    r->bypass.until_ms = r->now_ms + BYPASS_WINDOW_MS;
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

        if (!kv_seek(&r->pending.view, BYTES_LIT("t"), from, KV_FORWARD, &key)) break;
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
    uint64_t expires = 0;
    bool is_stuck = false;

    if (r->txns_count == 0) batch_times_set(r);
    if (r->expiry_retry_ms != 0 && r->now_ms >= r->expiry_retry_ms) {
        buf_clear(&r->expiry_skipped);
        r->expiry_retry_ms = 0;
    }
    while (!is_stuck && resolver_room(r) && r->tally.expires_first <= r->clock_ms) {
        if (!first_expiring(r, &key, &expires)) expires = UINT64_MAX;
        if (r->expiry_skipped.len == 0) r->tally.expires_first = expires;
        if (expires > r->clock_ms) break;
        is_stuck = !node_try(r, buf_bytes(&key), &r->expiry_skipped, IN_TURN);
    }
    if (key.len > 0 && (is_stuck || !resolver_room(r))) {
        if (r->runs > runs) (void) overtake(r, buf_bytes(&key), &r->expiry_overtaken, OVERTAKES);
        bypass_busy_directories(r, buf_bytes(&key), BYPASSES);
    }
    buf_fini(&key);
    hasten_containers(r);
    tell_time(r);
}

void nodes_resume(struct resolver *r)
{
    uint8_t room[KV_ID_KEY_BYTES];

    buf_clear(&r->expiry_skipped);
    buf_clear(&r->expiry_hastened);
    if (r->overtaker_recalled_ms == 0) return;
    buf_clear(&r->expiry_overtaken);
    buf_put_bytes_raw(&r->expiry_overtaken, kv_id_key(room, 't', r->overtaker_recalled_ms));
    if (bytes_cmp(buf_bytes(&r->bypass.at), buf_bytes(&r->expiry_overtaken)) > 0) {
        buf_clear(&r->bypass.at);
        buf_put_bytes_raw(&r->bypass.at, buf_bytes(&r->expiry_overtaken));
    }
    r->overtaker_recalled_ms = 0;
}

void nodes_overtake(struct resolver *r)
{
    uint8_t room[KV_ID_KEY_BYTES];

    if (r->triggers->loader.phase != LOADING_DONE) return;
    if (r->txns_count == 0) batch_times_set(r);
    const struct bytes first = kv_id_key(room, 't', r->tally.expires_first);

    if (r->triggers->bindings_count > 0) (void) overtake(r, first, &r->expiry_overtaken, OVERTAKES);
    bypass_busy_directories(r, first, OVERTAKES);
}

/* Finds a due node among the first few that the call waits for. */
static bool awaited_due(struct resolver *r, const struct parked_call *c, struct buf *key)
{
    enum { PATHS_MAX = 4 };
    const uint64_t began_us = kv_took_us(&r->pending.view), used = pacing_turn_used(r);
    struct user_allowance *allowance = c->usage == NULL ? NULL : &c->usage->awaited_allowance;
    struct buf paths = { 0 };
    bool is_due = false;
    struct node n;

    r->fuel += OVERTAKEN_NODE_FUEL;
    if (allowance != NULL && !pacing_has_allowance(r, allowance)) return false;
    watches_list_first(c, PATHS_MAX, &paths);
    for (struct reader left = reader_of(buf_bytes(&paths)); !is_due && reader_left(&left) > 0;) {
        const struct bytes path = read_bytes(&left, SIZE_MAX);

        r->fuel += OVERTAKEN_NODE_FUEL;
        is_due = node_read(&r->pending.view, path, &n) && n.expires != 0 && n.expires <= r->clock_ms;
        if (is_due) node_expiry_key(key, n.expires, path);
    }
    buf_fini(&paths);
    r->fuel += (kv_took_us(&r->pending.view) - began_us) * FUEL_OF_A_US;
    if (allowance != NULL) pacing_spend_allowance(r, allowance, used);
    return is_due;
}

void nodes_expire_awaited(struct resolver *r)
{
    const uint64_t fuel_max = resolver_fuel(r) + TURN_FUEL_MAX / 2;
    struct buf key = { 0 }, skipped = { 0 };

    if (r->calls->count == 0 || !resolver_room(r)) return;
    if (r->txns_count == 0) batch_times_set(r);
    if (!is_late(r, r->tally.expires_first)) return;
    for (uint64_t i = 0; i < r->calls->count && resolver_room(r) && resolver_fuel(r) < fuel_max; i++) {
        const struct parked_call *c = calls_take_turn(r);

        if (!awaited_due(r, c, &key)) continue;
        const struct paced_work work = pacing_of_woken(r, c->usage);

        if (pacing_pauses(r, &work)) continue;
        (void) node_try(r, buf_bytes(&key), &skipped, IN_TURN);
        pacing_charge(r, &work, 0);
    }
    buf_fini(&key);
    buf_fini(&skipped);
}
