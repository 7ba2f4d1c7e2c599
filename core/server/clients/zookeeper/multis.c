#include "core/base/check.h"
#include "core/server/clients/zookeeper/reply_context.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/server/clients/zookeeper/writes.h"
#include "core/tree/path.h"

struct multi {
    struct zk_write_ops ops;
    struct zk_reply_context note;
    struct buf items;
};

static bool may_stand_in_one(int32_t type)
{
    return type == JUTE_CREATE || type == JUTE_CREATE2 || type == JUTE_CREATE_CONTAINER ||
           type == JUTE_CREATE_TTL || type == JUTE_DELETE || type == JUTE_SET_DATA ||
           type == JUTE_CHECK;
}

/* Handles an operation that this server rejects, by substituting an operation that always
 * fails at the leader. The multi is still sent, because an earlier operation may fail
 * first.
 *
 * The substitute is normally a check of an invalid path. For ZK_WRONG_PATH it is an invalid
 * create under the same parent, because the error code depends on that parent. */
static void refuse_one(struct multi *m, int error, struct bytes path)
{
    struct want never = { .kind = WANT_CHECK, .path = BYTES_LIT("/."), .version = -1 };
    struct buf invalid = { 0 };

    if (error == ZK_WRONG_PATH) { /* such a path always contains a slash */
        const struct bytes parent = zk_path_parent(path);

        if (!path_is_root(parent)) buf_put_bytes_raw(&invalid, parent);
        buf_put_bytes_raw(&invalid, never.path);
        never = (struct want){ .kind = WANT_CREATE, .path = buf_bytes(&invalid) };
    }
    m->note.failing = m->note.count;
    m->note.error = error;
    zk_want_add(&m->ops, &never);
    buf_fini(&invalid);
}

static bool take_one(struct conn *c, struct multi *m, struct reader *r, int32_t type)
{
    struct jute_ask ask;

    if (!may_stand_in_one(type) || !jute_ask_read(r, type, &ask)) return false;
    if (m->note.error == 0) {
        const int error = zk_want_take(c, &ask, &m->ops);
        if (error != 0) refuse_one(m, error, ask.path);
    }
    const bool contains = ask.number == JUTE_CONTAINER && type == JUTE_CREATE;
    m->note.count++;
    /* Only the paths that go to the leader count toward the limits on requests in flight. */
    if (m->note.error != 0) return true;
    zk_reply_context_put_item(&m->items, contains ? JUTE_CREATE_CONTAINER : type, ask.path);
    return true;
}

static bool take_all(struct conn *c, struct multi *m, struct reader *r)
{
    struct jute_head h = jute_head_read(r);

    for (; !h.done && !r->bad; h = jute_head_read(r)) {
        if (!take_one(c, m, r, h.type)) return false;
    }
    return !r->bad;
}

/* Operations after a rejected one are not sent to the leader, but each gets a result. */
enum { FAILED_OP_BYTES = 13 };

void zk_multi_ask(struct job *j, struct bytes body)
{
    struct reader r = reader_of(body);
    struct multi m = { .note = { .number = j->number } };

    j->method = JUTE_MULTI;
    if (!take_all(j->conn, &m, &r)) {
        zk_refuse_ask(j, JUTE_BAD_BYTES);
    } else if (m.note.count == 0) {
        zk_read_ask(j, JUTE_MULTI, (struct bytes){ 0 });
    } else if (!zk_wants_send(j, &m.ops)) {
        zk_refuse_ask(j, JUTE_BAD_ARGUMENTS);
    } else {
        if (m.note.error != 0) j->reply_bytes = m.note.count * FAILED_OP_BYTES;
        zk_reply_context_put(j->conn, &m.note, buf_bytes(&m.items));
    }
    buf_fini(&m.ops.wants);
    buf_fini(&m.items);
}

/* --- the response --- */

static void put_failed(struct buf *out, const struct job *j, const struct result *r,
                       const struct zk_reply_context *note)
{
    /* If the whole request failed, the first operation is reported as the cause. */
    int64_t failing = r->index > (int64_t) j->guards ? r->index - j->guards : 0;
    const bool refused =
        note->error != 0 && note->error != ZK_WRONG_PATH && failing == note->failing;

    /* Clamp `failing`. After a reconnection, this result may belong to an earlier request with
     * more operations (see writes.h). */
    if (failing >= note->count) failing = note->count - 1;
    for (uint32_t i = 0; i < note->count; i++) {
        int error = i < failing ? JUTE_OK : JUTE_NOT_LOOKED_AT;

        if (i == failing) error = refused ? note->error : zk_error_of(r->code);
        jute_put_head(out, -1, false, error);
        jute_put_int(out, error);
    }
}

static void put_done(struct buf *out, int32_t type, const struct result_part *part)
{
    const bool creates = part->kind == WANT_CREATE;

    jute_put_head(out, creates && type != JUTE_CREATE ? JUTE_CREATE2 : type, false,
                  JUTE_OK);
    if (creates) jute_put_bytes(out, part->path);
    if (type == JUTE_SET_DATA || (creates && type != JUTE_CREATE))
        zk_put_stat(out, &part->stat);
}

static const unsigned kinds[] = {
    [JUTE_DELETE] = WANT_DELETE, [JUTE_SET_DATA] = WANT_SET, [JUTE_CHECK] = WANT_CHECK
};

/* Returns false if the result does not match this request. It then belongs to a write of the
 * session's previous connection (writes.h). */
static bool put_results(struct buf *out, const struct job *j, const struct result *r,
                        const struct zk_reply_context *note, struct reader *items)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part;

    if (note->error != 0 || r->parts_count < note->count + j->guards) return false;
    for (uint32_t i = 0; i < j->guards; i++) CHECK(result_part_next(&parts, &part) == 0);
    for (uint32_t i = 0; i < note->count; i++) {
        const struct zk_reply_context_item item = zk_reply_context_item_next(items);
        const bool plain = item.type == JUTE_DELETE || item.type == JUTE_SET_DATA ||
                           item.type == JUTE_CHECK;

        CHECK(result_part_next(&parts, &part) == 0);
        if (plain ? part.kind != kinds[item.type] : !zk_is_created(&part, item.path)) {
            return false;
        }
        put_done(out, item.type, &part);
    }
    return true;
}

void zk_multi_written(struct buf *out, struct job *j, const struct result *r)
{
    const size_t before = out->len;
    struct zk_reply_context note;
    struct reader items;

    CHECK(zk_reply_context_take(j->conn, j->number, &note, &items));
    const size_t begun = zk_reply_begin(out, j, r->zxid, JUTE_OK);
    if (r->code != 0) {
        put_failed(out, j, r, &note);
    } else if (!put_results(out, j, r, &note, &items)) {
        out->len = before;
        j->ends = true;
        return;
    }
    jute_put_head(out, -1, true, -1);
    zk_reply_end(out, begun);
}
