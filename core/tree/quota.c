#include "core/tree/quota.h"

#include "core/base/check.h"
#include "core/tree/path.h"
#include "core/tree/walk.h"

enum { FORMAT = 1, CELL_BYTES = 1 + 4 * 8, KEY_BYTES_MAX = 1 + LONG_PATH_BYTES_MAX };
/* The first seek for a path is usually answered from memory, and costs about as much as these
 * lookups. Further ones displace each other there, and each costs as much as many quotas. */
enum { MISSES_BEFORE_SEEK = 12, STEPS_OF_FURTHER_SEEK = 30 };

struct search_cost {
    uint64_t steps;
    uint64_t misses; /* beyond those before the first seek, two of them count as a step */
    bool has_sought;
};

/* In `room`, of KEY_BYTES_MAX. */
static struct bytes quota_key(uint8_t *room, struct bytes path)
{
    CHECK(path.len <= LONG_PATH_BYTES_MAX);
    room[0] = 'q';
    memcpy(room + 1, path.ptr, path.len);
    return bytes_of(room, path.len + 1);
}

static bool read_cell(struct kv_view *v, struct bytes key, struct quota *q)
{
    struct bytes cell;

    if (!kv_get(v, key, &cell)) return false;
    CHECK(cell.len == CELL_BYTES);
    CHECK(cell.ptr[0] == FORMAT);
    *q = (struct quota){ .nodes_max = get_u64(cell.ptr + 1),
                         .bytes_max = get_u64(cell.ptr + 9),
                         .nodes = get_u64(cell.ptr + 17),
                         .bytes = get_u64(cell.ptr + 25) };
    return true;
}

bool quota_read(struct kv_view *v, struct bytes path, struct quota *q)
{
    uint8_t room[KEY_BYTES_MAX];

    return path.len <= PATH_BYTES_MAX && read_cell(v, quota_key(room, path), q);
}

/* The nearest ancestor of `at` that may have a quota, or the root. The key of such an ancestor is
 * a prefix of every key between it and that of `at`, so one seek skips all the others. */
static struct bytes skip_ancestors(struct kv_view *v, struct bytes key, struct bytes at)
{
    struct buf before = { 0 };
    size_t shared = 0;

    if (kv_seek(v, BYTES_LIT("q"), bytes_of(key.ptr, 1 + at.len), KV_BACKWARD, &before)) {
        while (shared + 1 < before.len && shared < at.len && before.ptr[shared + 1] == at.ptr[shared])
            shared++;
    }
    buf_fini(&before);
    do at = path_parent(at);
    while (at.len > shared && !path_is_root(at));
    return at;
}

/* The nearest quota at or above *at, which moves there; `key` is that of a path that *at is the
 * start of, as each path is of what lies below it. Adds its work to *cost. */
static bool next_above(struct kv_view *v, struct bytes key, struct bytes *at, struct quota *q,
                       struct search_cost *cost)
{
    size_t misses = 0;

    while (!read_cell(v, bytes_of(key.ptr, 1 + at->len), q)) {
        if (path_is_root(*at)) return false;
        if (++cost->misses > MISSES_BEFORE_SEEK && cost->misses % 2 == 0) cost->steps++;
        if (++misses % MISSES_BEFORE_SEEK != 0) {
            *at = path_parent(*at);
            continue;
        }
        *at = skip_ancestors(v, key, *at);
        cost->steps += cost->has_sought ? STEPS_OF_FURTHER_SEEK : 1;
        cost->has_sought = true;
    }
    return true;
}

static void quota_put(struct kv_overlay *o, uint64_t zxid, struct bytes path,
                      const struct quota *q, bool is_new)
{
    uint8_t room[KEY_BYTES_MAX], cell[CELL_BYTES] = { FORMAT };

    put_u64(cell + 1, q->nodes_max);
    put_u64(cell + 9, q->bytes_max);
    put_u64(cell + 17, q->nodes);
    put_u64(cell + 25, q->bytes);
    (is_new ? kv_put_new : kv_put)(o, quota_key(room, path), bytes_of(cell, sizeof cell), zxid);
}

bool quota_next(struct kv_view *v, struct buf *path)
{
    struct buf from = { 0 };
    bool found;

    buf_put_u8(&from, 'q');
    buf_put_bytes_raw(&from, buf_bytes(path));
    found = kv_seek(v, BYTES_LIT("q"), buf_bytes(&from), KV_FORWARD, path);
    if (found) buf_drop(path, 1);
    buf_fini(&from);
    return found;
}

void quotas_preload(struct kv_view *v)
{
    struct buf path = { 0 };
    struct quota q;

    (void) quota_read(v, BYTES_LIT("/"), &q);
    (void) quota_next(v, &path);
    buf_fini(&path);
}

static bool over(uint64_t max, uint64_t used, uint64_t more)
{
    return max != 0 && more > 0 && (used > max || more > max - used);
}

bool quota_exceeded(struct kv_view *v, struct bytes path, uint64_t nodes, uint64_t bytes,
                    struct bytes *at, struct quota *q)
{
    uint8_t room[KEY_BYTES_MAX];
    const struct bytes key = quota_key(room, path);
    struct search_cost cost = { 0 };

    for (*at = path; next_above(v, key, at, q, &cost); *at = path_parent(*at)) {
        if (over(q->nodes_max, q->nodes, nodes) || over(q->bytes_max, q->bytes, bytes)) {
            return true;
        }
        if (path_is_root(*at)) break;
    }
    return false;
}

uint64_t quotas_above(struct kv_view *v, struct bytes path)
{
    uint8_t room[KEY_BYTES_MAX];
    const struct bytes key = quota_key(room, path);
    struct search_cost cost = { 0 };
    struct quota q;

    for (; next_above(v, key, &path, &q, &cost); path = path_parent(path)) {
        cost.steps++;
        if (path_is_root(path)) break;
    }
    return cost.steps;
}

uint64_t quotas_account(struct kv_overlay *o, uint64_t zxid, struct bytes path, int64_t nodes,
                        int64_t bytes)
{
    uint8_t room[KEY_BYTES_MAX];
    const struct bytes key = quota_key(room, path);
    struct bytes at = path;
    struct search_cost cost = { 0 };
    struct quota q;

    for (; next_above(&o->view, key, &at, &q, &cost); at = path_parent(at)) {
        q.nodes += (uint64_t) nodes;
        q.bytes += (uint64_t) bytes;
        quota_put(o, zxid, at, &q, false);
        cost.steps++;
        if (path_is_root(at)) break;
    }
    return cost.steps;
}

void quota_apply(struct kv_overlay *o, const struct tree_context *c, const struct op *op)
{
    uint8_t room[KEY_BYTES_MAX];
    struct quota q;
    const bool was = quota_read(&o->view, op->path, &q);

    if (op->nodes_max == 0 && op->bytes_max == 0) {
        MAYBE(kv_take(o, quota_key(room, op->path), c->zxid));
        if (was && c->tally != NULL) c->tally->quotas--;
        return;
    }
    q = (struct quota){ op->nodes_max, op->bytes_max, op->nodes, op->bytes };
    quota_put(o, c->zxid, op->path, &q, !was);
    if (!was && c->tally != NULL) c->tally->quotas++;
}

void quotas_check(struct kv_view *v)
{
    struct buf path = { 0 };

    while (quota_next(v, &path)) {
        uint64_t nodes, bytes;
        struct quota q;

        CHECK(quota_read(v, buf_bytes(&path), &q));
        tree_count(v, buf_bytes(&path), UINT64_MAX, &nodes, &bytes);
        CHECK(q.nodes == nodes); /* T6 */
        CHECK(q.bytes == bytes);
    }
    buf_fini(&path);
}
