/* results.c -- the stored results that make a session's writes exactly-once: recording them,
 * dropping the acknowledged ones, and counting their bytes. session.h describes the cells. */
#include "core/base/check.h"
#include "core/session/session_cell.h"
#include "core/tree/tx_meter.h"

enum {
    RESULT_KEY_BYTES = KV_ID_KEY_BYTES + 8,
    WAITS = 0, /* in place of a result, followed by the zxid of the first commit */
};

static struct bytes result_key(uint8_t room[RESULT_KEY_BYTES], uint64_t id, uint64_t seq)
{
    kv_id_key(room, 'r', id);
    put_u64_be(room + KV_ID_KEY_BYTES, seq);
    return bytes_of(room, RESULT_KEY_BYTES);
}

struct bytes session_marker(uint8_t room[SESSION_MARKER_BYTES], uint64_t zxid)
{
    room[0] = WAITS;
    put_u64(room + 1, zxid);
    return bytes_of(room, SESSION_MARKER_BYTES);
}

static bool is_waiting(struct bytes cell)
{
    return cell.len == SESSION_MARKER_BYTES && cell.ptr[0] == WAITS;
}

static bool result_cell(struct kv_view *v, uint64_t id, uint64_t seq, struct bytes *cell)
{
    uint8_t room[RESULT_KEY_BYTES];

    return kv_get(v, result_key(room, id, seq), cell);
}

bool session_result(struct kv_view *v, uint64_t id, uint64_t seq, struct bytes *result)
{
    return result_cell(v, id, seq, result) && !is_waiting(*result);
}

uint64_t session_began(struct kv_view *v, uint64_t id, uint64_t seq)
{
    struct bytes cell;

    if (!result_cell(v, id, seq, &cell) || !is_waiting(cell)) return 0;
    return get_u64(cell.ptr + 1);
}

/* --- counting bytes --- */

uint64_t session_result_cost(size_t len)
{
    return RESULT_KEY_BYTES + len;
}

uint64_t session_excess(uint64_t result_bytes)
{
    return result_bytes > SESSION_FREE_BYTES ? result_bytes - SESSION_FREE_BYTES : 0;
}

static void user_key(struct buf *key, struct bytes user)
{
    buf_put_u8(key, 'u');
    buf_put_bytes_raw(key, user);
}

uint64_t session_user_excess(struct kv_view *v, struct bytes user)
{
    struct buf key = { 0 };
    struct bytes cell;

    user_key(&key, user);
    const uint64_t excess = kv_get(v, buf_bytes(&key), &cell) ? get_u64(cell.ptr) : 0;

    buf_fini(&key);
    return excess;
}

/* Most sessions stay below SESSION_FREE_BYTES, so their writes never touch the user's cell. */
static void charge_user(struct kv_overlay *o, uint64_t zxid, const struct session *s,
                        uint64_t bytes_before)
{
    const uint64_t before = session_excess(bytes_before);
    const uint64_t after = session_excess(s->result_bytes);
    struct buf key = { 0 };
    uint8_t cell[8];

    if (before == after) return;
    const struct bytes user = session_user(&o->view, s->id);

    if (user.len == 0) return;
    const uint64_t total = session_user_excess(&o->view, user) + after - before;

    user_key(&key, user);
    put_u64(cell, total);
    if (total == 0) kv_delete(o, buf_bytes(&key), zxid);
    if (total != 0) kv_put(o, buf_bytes(&key), bytes_of(cell, sizeof cell), zxid);
    buf_fini(&key);
}

static uint64_t bytes_in_range(struct kv_view *v, uint64_t id, uint64_t after,
                               uint64_t last)
{
    uint64_t bytes = 0;
    struct bytes cell;

    for (uint64_t seq = after + 1; seq <= last; seq++) {
        if (result_cell(v, id, seq, &cell)) bytes += session_result_cost(cell.len);
    }
    return bytes;
}

/* --- lists of sequence numbers --- */

static size_t list_count(struct bytes list)
{
    return list.len / SESSION_SEQ_BYTES;
}

static uint64_t list_at(struct bytes list, size_t i)
{
    return get_u64(list.ptr + i * SESSION_SEQ_BYTES);
}

/* The index of the first number above `seq`. */
static size_t list_above(struct bytes list, uint64_t seq)
{
    size_t low = 0, high = list_count(list);

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (list_at(list, middle) <= seq) low = middle + 1;
        else high = middle;
    }
    return low;
}

static bool list_has(struct bytes list, uint64_t seq)
{
    const size_t above = list_above(list, seq);

    return above > 0 && list_at(list, above - 1) == seq;
}

bool session_list_is_valid(struct bytes list)
{
    if (list.len % SESSION_SEQ_BYTES != 0 || list_count(list) > SESSION_EXCEPT_MAX)
        return false;
    for (size_t i = 0; i < list_count(list); i++) {
        if (list_at(list, i) <= (i == 0 ? 0 : list_at(list, i - 1))) return false;
    }
    return true;
}

/* Borrowed until the 'x' cell changes. */
static struct bytes exceptions_of(struct kv_view *v, const struct session *s)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes list = { 0 };

    if (s->ack < s->ack_high) CHECK(kv_get(v, kv_id_key(room, 'x', s->id), &list)); /* S4 */
    return list;
}

uint64_t session_results_in(struct kv_view *v, const struct session *s, uint64_t ack)
{
    if (ack > s->last) ack = s->last;
    return list_count(exceptions_of(v, s)) + (ack > s->ack_high ? ack - s->ack_high : 0);
}

/* --- dropping --- */

enum session_read_end session_read_results(struct kv_view *v, const struct session *s,
                                           uint64_t *through, struct bytes except,
                                           const struct io_budget *budget)
{
    const struct bytes list = exceptions_of(v, s);
    const size_t listed = list_count(list);
    const uint64_t count = session_results_in(v, s, *through);
    uint64_t bytes = 0, reads = 0;

    for (uint64_t i = list_above(list, s->ack); i < count; i++) {
        const uint64_t seq = i < listed ? list_at(list, i) : s->ack_high + 1 + (i - listed);

        if (seq > *through) break;
        if (list_has(except, seq)) continue;
        if (bytes >= SESSION_ACK_BYTES_AIM) {
            *through = seq - 1;
            return SESSION_READ_PART;
        }
        if (reads++ == SESSION_ACK_COUNT_MAX && budget != NULL && s->counted) {
            *through = seq - 1;
            return SESSION_READ_MANY;
        }
        if (budget != NULL && io_budget_is_exhausted(budget)) return SESSION_READ_GAVE_WAY;
        bytes += bytes_in_range(v, s->id, seq - 1, seq);
    }
    return SESSION_READ_ALL;
}

bool session_ack_reads(const struct session *s, uint64_t ack)
{
    return s->counted && ack > s->ack && ack < s->last;
}

/* Returns the cost of the result, which only a read can tell. Without `reads` it returns 0. */
static uint64_t drop_one(struct kv_overlay *o, uint64_t zxid, uint64_t id, uint64_t seq,
                         bool reads)
{
    uint8_t room[RESULT_KEY_BYTES];
    const struct bytes key = result_key(room, id, seq);
    size_t len;

    if (reads) return kv_take_sized(o, key, zxid, &len) ? session_result_cost(len) : 0;
    kv_delete(o, key, zxid); /* S6 */
    return 0;
}

static bool is_unapplied(const struct kv_overlay *pending, uint64_t id, uint64_t seq)
{
    uint8_t room[RESULT_KEY_BYTES];
    const struct bytes key = result_key(room, id, seq);

    return kv_overlay_changes(pending, key, kv_hash(key, pending->view.seed));
}

/* Drops every result up to `ack`, and returns the bytes that it has read. The sequence numbers are
 * known, which avoids a seek. */
static uint64_t drop_through(struct kv_overlay *o, uint64_t zxid, struct session *s,
                             uint64_t ack, enum session_layer layer)
{
    const struct bytes list = exceptions_of(&o->view, s);
    const bool reads = session_ack_reads(s, ack);
    uint8_t room[KV_ID_KEY_BYTES];
    uint64_t bytes = 0;

    for (size_t i = list_above(list, s->ack); i < list_above(list, ack); i++) {
        bytes += drop_one(o, zxid, s->id, list_at(list, i), reads);
    }
    if (s->ack < s->ack_high && ack >= s->ack_high) {
        kv_delete(o, kv_id_key(room, 'x', s->id), zxid);
    }
    while (s->ack_high < ack) {
        const uint64_t seq = ++s->ack_high;

        if (layer == SESSION_APPLIED || is_unapplied(o, s->id, seq))
            bytes += drop_one(o, zxid, s->id, seq, reads);
        else if (reads) bytes += bytes_in_range(&o->view, s->id, seq - 1, seq);
    }
    s->result_bytes = reads ? s->result_bytes - bytes : 0;
    s->ack = ack;
    return bytes;
}

void results_drop_all(struct kv_overlay *o, uint64_t zxid, struct session *s)
{
    const uint64_t bytes_before = s->result_bytes;

    (void) drop_through(o, zxid, s, s->last, SESSION_APPLIED);
    charge_user(o, zxid, s, bytes_before);
}

/* --- selective acknowledgement --- */

void session_ack(struct tx *t, uint64_t id, uint64_t through, struct bytes except)
{
    const struct op op = {
        .kind = OP_SESSION_ACK, .owner = id, .seq = through, .data = except
    };

    tx_append_session(t, &op);
    tx_charge(t, COST_OF_LOADED_BYTE * results_apply_ack(&t->over, t->zxid, &op));
}

/* Drops the result if the op acknowledges it. Otherwise appends `seq` to `kept`. */
static void ack_one(struct kv_overlay *o, uint64_t zxid, struct session *s,
                    const struct op *op, uint64_t seq, struct buf *kept)
{
    if (seq > op->seq || list_has(op->data, seq)) buf_put_u64(kept, seq);
    else s->result_bytes -= drop_one(o, zxid, s->id, seq, true);
}

static void put_exceptions(struct kv_overlay *o, uint64_t zxid, struct session *s,
                           struct bytes kept)
{
    uint8_t room[KV_ID_KEY_BYTES];

    s->ack = kept.len == 0 ? s->ack_high : list_at(kept, 0) - 1;
    if (kept.len == 0) MAYBE(kv_take(o, kv_id_key(room, 'x', s->id), zxid));
    else kv_put(o, kv_id_key(room, 'x', s->id), kept, zxid);
}

/* Acknowledgements from two connections can arrive in either order. Both are true, so a
 * result stays only if neither covers it. */
uint64_t results_apply_ack(struct kv_overlay *o, uint64_t zxid, const struct op *op)
{
    struct buf kept = { 0 };
    struct session s;

    CHECK(session_read(&o->view, op->owner, &s));
    const uint64_t bytes_before = s.result_bytes;
    const struct bytes list = exceptions_of(&o->view, &s);
    const bool was_counted = s.counted;

    if (!s.counted) s.result_bytes = bytes_in_range(&o->view, s.id, s.ack, s.last);
    const uint64_t held = s.result_bytes;

    s.counted = true;
    for (size_t i = list_above(list, s.ack); i < list_count(list); i++) {
        ack_one(o, zxid, &s, op, list_at(list, i), &kept);
    }
    for (; s.ack_high < op->seq && s.ack_high < s.last; s.ack_high++) {
        ack_one(o, zxid, &s, op, s.ack_high + 1, &kept);
    }
    put_exceptions(o, zxid, &s, buf_bytes(&kept));
    session_cell_put(o, &s, zxid);
    charge_user(o, zxid, &s, bytes_before);
    buf_fini(&kept);
    return was_counted ? held - s.result_bytes : held;
}

/* --- exactly once --- */

/* How far the results are acknowledged, once request `seq` has brought its `ack`. */
static uint64_t ack_after(const struct session *s, uint64_t seq, uint64_t ack)
{
    if (ack >= seq) ack = seq - 1;
    return ack > s->ack ? ack : s->ack;
}

static enum session_verdict judge_seen(struct kv_view *v, const struct session *s,
                                       uint64_t seq)
{
    struct bytes cell;

    if (seq <= s->ack) return SESSION_ACKNOWLEDGED;
    if (result_cell(v, s->id, seq, &cell)) {
        return is_waiting(cell) ? SESSION_WAITING : SESSION_REPEATED;
    }
    return seq <= s->ack_high ? SESSION_ACKNOWLEDGED : SESSION_WAITING;
}

enum session_verdict session_judge_live(struct kv_view *v, const struct session *s,
                                        uint64_t seq, uint64_t ack)
{
    if (seq <= s->last) return judge_seen(v, s, seq);
    if (seq != s->last + 1) return SESSION_GAP;
    ack = ack_after(s, seq, ack);
    if (ack < s->ack_high) ack = s->ack_high;
    return s->last - ack >= SESSION_RESULTS_MAX ? SESSION_FULL : SESSION_NEW;
}

enum session_verdict session_judge(struct kv_view *v, uint64_t id, uint64_t seq,
                                   uint64_t ack)
{
    struct session s;

    return session_read(v, id, &s) ? session_judge_live(v, &s, seq, ack) : SESSION_OVER;
}

uint64_t session_bytes_after(struct kv_view *v, const struct session *s, uint64_t seq,
                             uint64_t ack)
{
    const struct bytes list = exceptions_of(v, s);
    uint64_t bytes = s->result_bytes;

    ack = ack_after(s, seq, ack);
    if (!s->counted || ack >= s->last) return 0;
    for (size_t i = list_above(list, s->ack); i < list_above(list, ack); i++) {
        bytes -= bytes_in_range(v, s->id, list_at(list, i) - 1, list_at(list, i));
    }
    return bytes - bytes_in_range(v, s->id, s->ack_high, ack);
}

/* Stores the result, or the marker of a request that has none yet. */
static void put_first(struct kv_overlay *o, uint64_t zxid, struct session *s, uint64_t seq,
                      struct bytes result)
{
    uint8_t room[RESULT_KEY_BYTES], marker[SESSION_MARKER_BYTES];

    if (result.ptr == NULL) result = session_marker(marker, zxid);
    kv_put_new(o, result_key(room, s->id, seq), result, zxid);
    if (s->counted) s->result_bytes += session_result_cost(result.len);
}

/* Replaces the marker, unless the result was acknowledged before it existed. */
static void put_later(struct kv_overlay *o, uint64_t zxid, struct session *s, uint64_t seq,
                      struct bytes result)
{
    uint8_t room[RESULT_KEY_BYTES];
    struct bytes cell;

    if (result.ptr == NULL || seq <= s->ack) return; /* S2 */
    if (s->counted) {
        if (!result_cell(&o->view, s->id, seq, &cell)) return; /* S4 */
        s->result_bytes += result.len - cell.len;
    }
    kv_put(o, result_key(room, s->id, seq), result, zxid);
}

enum { DROPS_UNMETERED = 4 };

static uint64_t exceptions_through(struct kv_view *v, const struct session *s, uint64_t ack)
{
    if (s->ack >= s->ack_high || ack <= s->ack) return 0;
    const struct bytes list = exceptions_of(v, s);

    return list_above(list, ack) - list_above(list, s->ack);
}

/* The order of the changes is part of the digest. A session without byte counts must keep
 * the order of earlier releases, which store its cell before the result. */
struct session_drops session_record(struct kv_overlay *o, uint64_t zxid, uint64_t id,
                                    uint64_t seq, uint64_t ack, struct bytes result,
                                    enum session_layer layer)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct kv_place at;
    struct bytes cell;
    struct session s;

    if (!kv_get_place(o, kv_id_key(room, 's', id), &at, &cell))
        return (struct session_drops){ 0 };
    session_cell_decode(cell, id, &s);
    if (s.timeout_ms == 0) return (struct session_drops){ 0 }; /* it is over */
    const uint64_t bytes_before = s.result_bytes;
    const bool first = seq > s.last;

    CHECK(seq >= 1);
    CHECK(seq <= s.last + 1);
    ack = ack_after(&s, seq, ack);
    const uint64_t dropped =
        (ack > s.ack_high ? ack - s.ack_high : 0) + exceptions_through(&o->view, &s, ack);
    const uint64_t bytes_read = ack > s.ack ? drop_through(o, zxid, &s, ack, layer) : 0;

    if (first) s.last = seq;
    if (!s.counted) session_cell_put_at(o, &at, &s, zxid);
    (first ? put_first : put_later)(o, zxid, &s, seq, result);
    if (s.counted) session_cell_put_at(o, &at, &s, zxid);
    charge_user(o, zxid, &s, bytes_before);
    return (struct session_drops){
        .count = dropped,
        .cost = COST_OF_LOADED_BYTE * bytes_read +
                (dropped > DROPS_UNMETERED ? dropped * COST_OF_WALKED_NODE : 0),
        .reads = bytes_read > 0 ? dropped : 0
    };
}

/* --- checking --- */

static void check_result(struct kv_view *v, struct bytes key)
{
    struct session s;

    CHECK(key.len == RESULT_KEY_BYTES);
    CHECK(session_cell_read(v, get_u64_be(key.ptr + 1), &s)); /* S3 */
    const uint64_t seq = get_u64_be(key.ptr + KV_ID_KEY_BYTES);

    CHECK(seq > s.ack && seq <= s.last);                            /* S2 */
    CHECK(seq > s.ack_high || list_has(exceptions_of(v, &s), seq)); /* S4 */
}

static void check_exceptions(struct kv_view *v, struct bytes key)
{
    struct session s;

    CHECK(session_cell_read(v, get_u64_be(key.ptr + 1), &s)); /* S3 */
    CHECK(s.ack < s.ack_high);                                /* S4 */
}

static uint64_t check_stored(struct kv_view *v, uint64_t id, uint64_t seq)
{
    struct bytes cell;

    CHECK(result_cell(v, id, seq, &cell)); /* S6 */
    return session_result_cost(cell.len);
}

/* Returns what the session adds to its user's cell. */
static uint64_t check_bytes(struct kv_view *v, uint64_t id)
{
    struct session s;

    CHECK(session_cell_read(v, id, &s));
    const struct bytes list = exceptions_of(v, &s);
    uint64_t bytes = 0;

    for (uint64_t seq = s.ack_high; seq < s.last;) bytes += check_stored(v, id, ++seq);
    for (size_t i = list_above(list, s.ack); i < list_count(list); i++) {
        bytes += check_stored(v, id, list_at(list, i));
    }
    CHECK(s.result_bytes == (s.counted ? bytes : 0)); /* S5 */
    return session_user(v, id).len > 0 ? session_excess(s.result_bytes) : 0;
}

void results_check(struct kv_view *v)
{
    struct buf key = { 0 };
    uint64_t excess = 0;

    while (kv_next(v, BYTES_LIT("r"), &key)) check_result(v, buf_bytes(&key));
    while (kv_next(v, BYTES_LIT("x"), &key)) check_exceptions(v, buf_bytes(&key));
    for (uint64_t id = 0; session_next(v, &id);) excess += check_bytes(v, id);
    while (kv_next(v, BYTES_LIT("u"), &key)) {
        excess -= session_user_excess(v, bytes_of(key.ptr + 1, key.len - 1));
    }
    CHECK(excess == 0); /* S5 */
    buf_fini(&key);
}
