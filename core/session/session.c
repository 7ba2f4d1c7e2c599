#include "core/session/session.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/session/lease.h"
#include "core/session/session_cell.h"
#include "core/tree/grant_record.h"
#include "core/tree/node_lease.h"
#include "core/tree/node.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"

enum {
    FORMAT = 1,
    CELL_BYTES = 1 + 8 + SESSION_SECRET_BYTES + 8 + 8,
    FORMAT_COUNTED = 2,
    CELL_BYTES_COUNTED = CELL_BYTES + 8 + 8,
    CLOSE_BYTES_AIM = TX_BYTES_MAX / 4, /* leaves room for containers and triggers */
};

/* -- Cells ---------------------------------------------------------------------------- */

void session_cell_put_at(struct kv_overlay *o, const struct kv_place *at, const struct session *s,
                         uint64_t zxid)
{
    uint8_t cell[CELL_BYTES_COUNTED];

    CHECK(s->ack <= s->last); /* S1 */
    cell[0] = s->counted ? FORMAT_COUNTED : FORMAT;
    put_u64(cell + 1, s->lease_bound_ms + s->timeout_ms);
    memcpy(cell + 9, s->secret, SESSION_SECRET_BYTES);
    put_u64(cell + 9 + SESSION_SECRET_BYTES, s->last);
    put_u64(cell + 17 + SESSION_SECRET_BYTES, s->ack);
    put_u64(cell + CELL_BYTES, s->ack_high);
    put_u64(cell + CELL_BYTES + 8, s->result_bytes);
    kv_put_at(o, at, (struct bytes){ 0 },
              bytes_of(cell, s->counted ? CELL_BYTES_COUNTED : CELL_BYTES), zxid);
}

void session_cell_put(struct kv_overlay *o, const struct session *s, uint64_t zxid)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct kv_place at;

    kv_locate(o, kv_id_key(room, 's', s->id), &at);
    session_cell_put_at(o, &at, s, zxid);
}

void session_cell_decode(struct bytes cell, uint64_t id, struct session *s)
{
    s->counted = cell.len == CELL_BYTES_COUNTED;
    CHECK(s->counted || cell.len == CELL_BYTES);
    CHECK(cell.ptr[0] == (s->counted ? FORMAT_COUNTED : FORMAT));
    s->id = id;
    s->timeout_ms = get_u64(cell.ptr + 1) % LEASE_BOUND_UNIT_MS;
    s->lease_bound_ms = get_u64(cell.ptr + 1) - s->timeout_ms;
    memcpy(s->secret, cell.ptr + 9, SESSION_SECRET_BYTES);
    s->last = get_u64(cell.ptr + 9 + SESSION_SECRET_BYTES);
    s->ack = get_u64(cell.ptr + 17 + SESSION_SECRET_BYTES);
    s->ack_high = s->counted ? get_u64(cell.ptr + CELL_BYTES) : s->ack;
    s->result_bytes = s->counted ? get_u64(cell.ptr + CELL_BYTES + 8) : 0;
}

bool session_cell_read(struct kv_view *v, uint64_t id, struct session *s)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes cell;

    if (!kv_get(v, kv_id_key(room, 's', id), &cell)) return false;
    session_cell_decode(cell, id, s);
    return true;
}

bool session_read(struct kv_view *v, uint64_t id, struct session *s)
{
    return session_cell_read(v, id, s) && s->timeout_ms > 0;
}

void session_own(struct kv_overlay *o, uint64_t zxid, uint64_t id, struct bytes user, uint64_t key)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct buf cell = { 0 };

    buf_put_bytes_raw(&cell, user);
    if (key != 0) {
        buf_put_u8(&cell, 0);
        buf_put_u64(&cell, key);
    }
    kv_put(o, kv_id_key(room, 'w', id), buf_bytes(&cell), zxid);
    buf_fini(&cell);
}

struct bytes session_user(struct kv_view *v, uint64_t id)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes cell;

    return kv_get(v, kv_id_key(room, 'w', id), &cell) ? bytes_cut(&cell, 0) : BYTES_LIT("");
}

uint64_t session_key(struct kv_view *v, uint64_t id)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes cell;

    if (!kv_get(v, kv_id_key(room, 'w', id), &cell)) return 0;
    (void) bytes_cut(&cell, 0);
    return cell.len == sizeof(uint64_t) ? get_u64(cell.ptr) : 0;
}

bool session_is_ending(struct kv_view *v, uint64_t id)
{
    struct session s;

    return session_cell_read(v, id, &s) && s.timeout_ms == 0;
}

enum kv_step session_next_step(struct kv_view *v, uint64_t *id)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct buf key = { 0 };
    struct bytes cell;
    enum kv_step step =
        kv_seek_step(v, BYTES_LIT("s"), kv_id_key(room, 's', *id), KV_FORWARD, 0, &key);

    if (step == KV_PAUSED && kv_get(v, buf_bytes(&key), &cell)) step = KV_FOUND;
    if (step != KV_NONE) {
        CHECK(key.len == KV_ID_KEY_BYTES);
        *id = get_u64_be(key.ptr + 1);
    }
    buf_fini(&key);
    return step;
}

bool session_next(struct kv_view *v, uint64_t *id)
{
    enum kv_step step;

    do step = session_next_step(v, id);
    while (step == KV_PAUSED);
    return step == KV_FOUND;
}

/* -- Open and close ------------------------------------------------------------------- */

static void apply_open(struct kv_overlay *o, const struct tree_context *c, const struct op *op)
{
    const uint64_t zxid = c->zxid;
    struct session s = { .id = op->owner,
                         .timeout_ms = op->timeout_ms,
                         .counted = c->level >= LEVEL_0_3 };
    struct session taken;

    CHECK(op->data.len == SESSION_SECRET_BYTES);
    CHECK(op->timeout_ms > 0);
    CHECK(!session_cell_read(&o->view, op->owner, &taken));
    memcpy(s.secret, op->data.ptr, SESSION_SECRET_BYTES);
    session_cell_put(o, &s, zxid);
}

/* After the way back
 * to level 1 the 'w' cell stays: a program that does not know it leaves it, too, and all
 * states must be the same. */
static void apply_close(struct kv_overlay *o, const struct tree_context *c, const struct op *op)
{
    const uint64_t zxid = c->zxid;
    uint8_t room[KV_ID_KEY_BYTES];
    struct session s;

    CHECK(session_cell_read(&o->view, op->owner, &s));
    if (s.counted) results_drop_all(o, zxid, &s); /* while its user is still known */
    kv_delete(o, kv_id_key(room, 's', op->owner), zxid);
    if (c->level != LEVEL_FIRST) MAYBE(kv_take(o, kv_id_key(room, 'w', op->owner), zxid));
    if (!s.counted) results_drop_all(o, zxid, &s); /* last, for the digest of earlier releases */
}

static void apply_end(struct kv_overlay *o, uint64_t zxid, const struct op *op)
{
    struct session s;

    CHECK(session_read(&o->view, op->owner, &s));
    results_drop_all(o, zxid, &s);
    s.timeout_ms = s.lease_bound_ms = 0;
    session_cell_put(o, &s, zxid);
}

void session_apply(struct kv_overlay *o, const struct tree_context *c, const struct op *op)
{
    if (op->kind == OP_SESSION_OPEN) {
        apply_open(o, c, op);
    } else if (op->kind == OP_SESSION_ACK) {
        (void) results_apply_ack(o, c->zxid, op);
    } else if (op->kind == OP_SESSION_END) {
        apply_end(o, c->zxid, op);
    } else {
        CHECK(op->kind == OP_SESSION_CLOSE);
        apply_close(o, c, op);
    }
}

static void append_session_op(struct tx *t, const struct op *op)
{
    struct tree_context c = { .zxid = t->zxid, .time_ms = t->time_ms, .level = t->level };

    tx_append_session(t, op);
    session_apply(&t->over, &c, op);
}

int session_open(struct tx *t, uint64_t timeout_ms, struct bytes secret)
{
    if (secret.len != SESSION_SECRET_BYTES) return ERR_BAD_PARAMS;
    append_session_op(t, &(struct op){ .kind = OP_SESSION_OPEN,
                                       .owner = t->zxid,
                                       .timeout_ms = timeout_ms,
                                       .data = secret });
    return 0;
}

/* The node goes; if it is to linger, an empty one without an owner takes its place, a new
 * one: what was granted with the old one is not granted any more. Returns what that costs, in
 * nodes. */
static uint64_t end_ephemeral(struct tx *t, struct bytes path, bool expired)
{
    struct node n;

    CHECK(node_read(&t->over.view, path, &n)); /* T2 */
    const uint64_t work = 1 + node_bytes(&n) / WALK_WORK_BYTES;
    const uint64_t delay_ms = expired ? node_linger_ms(n.life, n.life_ms) : 0;
    const uint64_t taken_ms = grant_record_end(t, path, &n);

    tx_append_delete(t, path);
    tx_append_placeholder(t, path, delay_ms > taken_ms ? delay_ms : taken_ms);
    return work;
}

/* A session ends in one transaction as long as the servers can afford it, and else in small steps. */
static bool takes_more(struct tx *t, uint64_t work, uint64_t nodes_max)
{
    const bool is_large = t->cost >= TX_COST_MAX / 4 || t->over.bytes >= tx_held_bytes_max(t) / 2 ||
                          (work > 0 && tx_slow_seeks_us(t) >= TX_SLOW_SEEKS_US_MAX / 4);
    const bool is_full = nodes_max > END_STEP_NODES_MAX ? is_large : tx_step_is_full(t);

    return work < nodes_max && t->ops.len < CLOSE_BYTES_AIM && !is_full && !tx_gives_way(t);
}

/* True when none is left. A small step ends at a paused seek, and keeps the nodes before it. */
static bool end_ephemerals(struct tx *t, uint64_t id, bool expired, uint64_t nodes_max,
                           struct buf *last)
{
    struct buf prefix = { 0 }, key = { 0 };
    struct kv_view *v = tx_seek_view(t);
    struct kv_pausable step;
    uint64_t work = 0;
    bool more, is_paused = false;

    node_owner_prefix(&prefix, id);
    if (last->len > 0) node_owner_key(&key, id, buf_bytes(last));
    while ((more = kv_next(v, buf_bytes(&prefix), &key)) && takes_more(t, work, nodes_max)) {
        const struct bytes path = node_owner_key_path(buf_bytes(&key));

        work += end_ephemeral(t, path, expired);
        buf_clear(last);
        buf_put_bytes_raw(last, path);
        if (nodes_max <= END_STEP_NODES_MAX) v = kv_pausable_init(&step, &t->over.view, 0, &is_paused);
    }
    buf_fini(&prefix);
    buf_fini(&key);
    return !more && !is_paused && !tx_is_put_off(t);
}

size_t session_release(struct tx *t, uint64_t id, bool expired, uint64_t nodes_max,
                       struct bytes paths)
{
    struct reader r = reader_of(paths);
    uint64_t work = 0;
    struct node n;

    while (reader_left(&r) > 0 && takes_more(t, work, nodes_max)) {
        const struct bytes path = read_bytes(&r, LONG_PATH_BYTES_MAX);

        if (!node_find(&t->over.view, path, &n) || n.owner != id) continue;
        work += end_ephemeral(t, path, expired);
    }
    return paths.len - reader_left(&r);
}

void session_mark_ended(struct tx *t, uint64_t id)
{
    append_session_op(t, &(struct op){ .kind = OP_SESSION_END, .owner = id });
}

int session_close(struct tx *t, uint64_t id, bool expired, uint64_t nodes_max,
                  struct buf *last)
{
    struct session s;

    if (!session_cell_read(&t->over.view, id, &s)) return ERR_SESSION_EXPIRED;
    if (end_ephemerals(t, id, expired, nodes_max, last)) {
        append_session_op(t, &(struct op){ .kind = OP_SESSION_CLOSE, .owner = id });
        return 0;
    }
    if (s.timeout_ms > 0) session_mark_ended(t, id);
    return ERR_PENDING;
}

/* -- Checking ------------------------------------------------------------------------- */

static void check_session(struct kv_view *v, struct bytes key)
{
    struct session s;

    CHECK(key.len == KV_ID_KEY_BYTES);
    CHECK(session_cell_read(v, get_u64_be(key.ptr + 1), &s));
    CHECK(s.ack <= s.ack_high && s.ack_high <= s.last); /* S1 */
}

static void check_owned(struct kv_view *v, struct bytes key)
{
    struct session s;

    CHECK(session_cell_read(v, get_u64_be(key.ptr + 1), &s)); /* S3 */
}

void session_check(struct kv_view *v)
{
    struct buf key = { 0 };

    while (kv_next(v, BYTES_LIT("s"), &key)) check_session(v, buf_bytes(&key));
    results_check(v);
    while (kv_next(v, BYTES_LIT("e"), &key)) check_owned(v, buf_bytes(&key));
}
