/* expiring_ahead.c -- nodes that expire ahead of a late queue, so that one user's expiries do not hold
 * up everyone's lock delays and leases. A node has no user, so searches let directories stand for teams.
 * What a search passes over stays due, and expires in its order. */
#include "core/resolver/calls/calls.h"
#include "core/resolver/expiring.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/pacing.h"
#include "core/tree/path.h"

enum { OVERTAKEN_NODE_FUEL = 50 }; /* to find a node and match its path */

enum {
    BYPASS_LATE_MS = 200,
    BYPASS_WINDOW_MS = 1000,
    /* For each window below a top-level directory. Each further level has half as much. */
    BYPASS_FUEL_MAX = 8 * TURN_FUEL_MAX,
    /* Of the keys that one search retries after a recall. Further nodes expire in their order. */
    RECALLED_BYTES_MAX = 256 << 10,
};

/* Adds `fuel` to a directory, and returns its total. A directory whose place is taken stays uncounted. */
static uint64_t directory_spend(const struct resolver *r, struct expiry_search *s,
                                int level, struct bytes directory, uint64_t fuel)
{
    const uint64_t hash = hash_keyed(directory, r->seed);
    struct bypass_directory *d = &s->directories[level][hash % BYPASS_PLACES];

    if (d->fuel == 0) d->hash = hash;
    return d->hash == hash ? d->fuel += fuel : 0;
}

/* Adds `fuel` to the first ancestors of `path`. Returns false if one has used up its part. */
static bool bypass_spend(const struct resolver *r, struct expiry_search *s,
                         struct bytes path, uint64_t fuel)
{
    const struct bytes parent = path_parent(path);
    bool has_fuel = true;
    size_t len = 0;

    for (int level = 0; level < BYPASS_LEVELS && len < parent.len; level++) {
        do len++;
        while (len < parent.len && parent.ptr[len] != '/');
        has_fuel &= directory_spend(r, s, level, bytes_of(parent.ptr, len), fuel) <
                    (uint64_t) BYPASS_FUEL_MAX >> level;
    }
    return has_fuel;
}

/* False: it was put off. One node takes at most half of the fuel, so it cannot close a top-level
 * directory to other teams. The search rests after slow triggers. */
static bool node_pass(struct resolver *r, enum search_kind kind, struct bytes key)
{
    struct expiry_search *s = &r->searches[kind];
    const struct bytes path = node_expiry_key_path(key);
    const bool wants_triggers = kind == SEARCH_QUIET_TRIGGERS;
    const uint64_t used = pacing_turn_used(r);
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);
    struct buf skipped = { 0 };

    if (kind != SEARCH_PLAIN && !bypass_spend(r, s, path, 0)) return true;
    r->match_steps = 0;
    r->expiry_awaits_recall = false;
    const bool is_done = node_may_fire_triggers(r, path) != wants_triggers ||
                         node_try(r, key, &skipped, wants_triggers ? BYPASSES : OVERTAKES);
    const uint64_t fuel = pacing_turn_used(r) > used ? pacing_turn_used(r) - used : 0;
    const uint64_t cpu_ms = (uint32_t) (quarantine_cpu_ms(r->quarantine) - began_cpu_ms);
    const bool is_slow = cpu_ms >= WORK_SLOW_MS;

    buf_fini(&skipped);
    if (r->expiry_awaits_recall && s->recalled.len + s->resumed.len < RECALLED_BYTES_MAX)
        buf_put_bytes(&s->recalled, key);
    if (kind != SEARCH_PLAIN)
        (void) bypass_spend(
            r, s, path, is_slow || fuel > BYPASS_FUEL_MAX / 2 ? BYPASS_FUEL_MAX / 2 : fuel);
    if (is_slow) s->rests_ms = r->now_ms + 3 * cpu_ms;
    if (is_slow && wants_triggers)
        r->slow_expiries_rest_ms = r->now_ms + cpu_ms + WORK_SLOW_MS;
    return is_done;
}

/* A seek that finds nothing due may have passed many outdated times, and the next one would pass them
 * again. The search then rests for a while. */
static bool next_due(struct resolver *r, struct expiry_search *s, struct bytes behind,
                     struct buf *key)
{
    enum { REST_MS_MAX = 400 };
    const struct bytes from =
        bytes_cmp(buf_bytes(&s->at), behind) > 0 ? buf_bytes(&s->at) : behind;
    const uint64_t began_us = kv_took_us(&r->pending.view);

    if (expiring_next(r, from, key) == KV_FOUND && get_u64_be(key->ptr + 1) <= r->clock_ms)
        return true;
    const uint64_t rest_ms = (kv_took_us(&r->pending.view) - began_us) / 1000 * 20;

    s->rests_ms = r->now_ms + (rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX);
    return false;
}

/* Tries the first node whose recall has ended, if it is still due. False: it was put off. */
static bool retry_resumed(struct resolver *r, enum search_kind kind, struct buf *key)
{
    struct expiry_search *s = &r->searches[kind];
    struct reader keys = reader_of(buf_bytes(&s->resumed));
    struct bytes unused;

    buf_clear(key);
    buf_put_bytes_raw(key, read_bytes(&keys, SIZE_MAX));
    const size_t taken = s->resumed.len - reader_left(&keys);

    if (kv_get(&r->pending.view, buf_bytes(key), &unused) &&
        !node_pass(r, kind, buf_bytes(key)))
        return false;
    buf_drop(&s->resumed, taken);
    return true;
}

/* Continues a search after the key `behind`, with a budget of its own. A new window begins only when
 * it has reached the present, or the busy directories could take every step. */
static void search(struct resolver *r, enum search_kind kind, struct bytes behind)
{
    const uint64_t used_max = pacing_turn_used(r) + TURN_FUEL_MAX / 2;
    const uint64_t until_us = kv_took_us(&r->pending.view) + TICK_WAIT_US_MAX;
    struct expiry_search *s = &r->searches[kind];
    struct buf key = { 0 };
    bool is_due = true;

    for (; pacing_turn_used(r) < used_max && batch_has_room(r);
         r->fuel += OVERTAKEN_NODE_FUEL) {
        if (r->now_ms < s->rests_ms || kv_took_us(&r->pending.view) > until_us) break;
        s->is_retrying = s->resumed.len > 0 && (!s->is_retrying || !is_due);
        if (s->is_retrying) {
            if (!retry_resumed(r, kind, &key)) break;
            continue;
        }
        is_due = is_due && next_due(r, s, behind, &key);
        if (!is_due && s->resumed.len > 0) continue;
        if (!is_due || !node_pass(r, kind, buf_bytes(&key))) break;
        buf_clear(&s->at);
        buf_put_bytes_raw(&s->at, buf_bytes(&key));
    }
    buf_fini(&key);
    if (is_due || r->now_ms < s->window_ends_ms) return;
    memset(s->directories, 0, sizeof s->directories);
    s->window_ends_ms = r->now_ms + BYPASS_WINDOW_MS;
}

static bool is_late(const struct resolver *r, uint64_t due_ms)
{
    return due_ms <= r->clock_ms && r->clock_ms - due_ms >= BYPASS_LATE_MS;
}

void searches_run(struct resolver *r, struct bytes behind, bool has_triggers)
{
    if (has_triggers) search(r, SEARCH_PLAIN, behind);
    if (is_late(r, get_u64_be(behind.ptr + 1))) search(r, SEARCH_QUIET, behind);
}

/* A search never moves back, or one user's recalls could keep it from reaching the nodes of others. */
void searches_resume(struct resolver *r)
{
    for (struct expiry_search *s = r->searches; s < r->searches + SEARCH_KINDS; s++) {
        buf_put_bytes_raw(&s->resumed, buf_bytes(&s->recalled));
        buf_clear(&s->recalled);
    }
}

void searches_forget(struct resolver *r)
{
    for (struct expiry_search *s = r->searches; s < r->searches + SEARCH_KINDS; s++) {
        buf_fini(&s->at);
        buf_fini(&s->recalled);
        buf_fini(&s->resumed);
    }
}

void nodes_overtake(struct resolver *r)
{
    uint8_t room[KV_ID_KEY_BYTES];

    if (r->triggers->loader.phase != LOADING_DONE) return;
    if (r->txns_count == 0) batch_times_set(r);
    searches_run(r, kv_id_key(room, 't', r->tally.expires_first),
                 r->triggers->bindings_count > 0);
}

/* Triggers can be slow, so this needs room in the tick, unlike the other searches. */
void nodes_bypass_with_triggers(struct resolver *r)
{
    uint8_t room[KV_ID_KEY_BYTES];

    if (r->triggers->bindings_count == 0 || !resolver_room(r) ||
        r->now_ms < r->slow_expiries_rest_ms)
        return;
    if (r->txns_count == 0) batch_times_set(r);
    if (is_late(r, r->tally.expires_first))
        search(r, SEARCH_QUIET_TRIGGERS, kv_id_key(room, 't', r->tally.expires_first));
}

/* --- nodes that calls wait for --- */

/* Finds a due node among the first few that the call waits for. */
static bool awaited_due(struct resolver *r, const struct parked_call *c, struct buf *key)
{
    enum { PATHS_MAX = 4 };
    const uint64_t began_us = kv_took_us(&r->pending.view), used = pacing_turn_used(r);
    struct user_allowance *allowance =
        c->account == NULL ? NULL : &c->account->awaited_allowance;
    struct buf paths = { 0 };
    bool is_due = false;
    struct node n;

    r->fuel += OVERTAKEN_NODE_FUEL;
    if (allowance != NULL && !pacing_has_allowance(r, allowance)) return false;
    watches_list_first(c, PATHS_MAX, &paths);
    for (struct reader left = reader_of(buf_bytes(&paths));
         !is_due && reader_left(&left) > 0;) {
        const struct bytes path = read_bytes(&left, SIZE_MAX);

        r->fuel += OVERTAKEN_NODE_FUEL;
        is_due = node_read(&r->pending.view, path, &n) && n.expires != 0 &&
                 n.expires <= r->clock_ms;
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
    for (uint64_t i = 0;
         i < r->calls->count && resolver_room(r) && resolver_fuel(r) < fuel_max; i++) {
        const struct parked_call *c = calls_take_turn(r);

        if (!awaited_due(r, c, &key)) continue;
        struct paced_work work = pacing_of_woken(r, c->account);

        work.large = &r->large_expiries; /* the triggers may be another team's */
        if (c->account != NULL) work.unflushed = &c->account->awaited_unflushed;
        if (pacing_pauses(r, &work)) continue;
        (void) node_try(r, buf_bytes(&key), &skipped, IN_TURN);
        pacing_charge(r, &work, 0);
    }
    buf_fini(&key);
    buf_fini(&skipped);
}
