#include <inttypes.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/zookeeper/conn_state.h"

void zk_log_limit(struct conn *c, const char *why, uint64_t limit)
{
    enum { LOG_EVERY_MS = 1000 };
    struct zk_all *all = c->all;
    const uint64_t now_ms = uv_now(c->service->loop);
    char address[ADDRESS_TEXT_MAX];

    if (all->limit_logged_ms != 0 && now_ms - all->limit_logged_ms < LOG_EVERY_MS) return;
    all->limit_logged_ms = now_ms;
    address_of_caller(&c->stream, address);
    log_line(LOG_WARN, "clients",
             "msg=\"a ZooKeeper client exceeded a limit\" why=\"%s\" limit=%" PRIu64
             " address=%s session=0x%" PRIx64,
             why, limit, address, zk_conn_of(c)->session);
}

/* --- counting --- */

void zk_received(struct job *j, int32_t type)
{
    struct zk_conn *own = zk_conn_of(j->conn);

    own->last_type = type;
    own->last_xid = (int32_t) j->id;
    if (own->timed != 0) return;
    own->timed = j->number;
    own->timed_ms = uv_now(j->conn->service->loop);
}

static void time_add(struct zk_times *t, uint64_t ms)
{
    t->min_ms = t->count == 0 || ms < t->min_ms ? ms : t->min_ms;
    t->max_ms = ms > t->max_ms ? ms : t->max_ms;
    t->last_ms = ms;
    t->sum_ms += ms;
    t->count++;
}

static void sent(const struct job *j)
{
    struct zk_conn *own = zk_conn_of(j->conn);
    struct zk_all *all = j->conn->all;

    own->sent++;
    all->sent++;
    if (j->number < own->timed || own->timed == 0) return;
    own->told_ms = uv_now(j->conn->service->loop);
    time_add(&own->times, own->told_ms - own->timed_ms);
    time_add(&all->times, own->told_ms - own->timed_ms);
    own->timed = 0;
}

/* --- replies --- */

size_t zk_reply_begin(struct buf *out, const struct job *j, uint64_t zxid, int error)
{
    struct zk_conn *own = zk_conn_of(j->conn);
    const size_t begun = out->len;
    /* A client must never see the zxid decrease. An error that is queued behind other
     * replies therefore carries zxid 0, which clients ignore. */
    const bool has_zxid = j->method != JUTE_AUTH && (zxid != 0 || reply_is_due(j));

    if (zxid > own->zxid) own->zxid = zxid;
    sent(j);
    jute_put_int(out, 0);
    jute_put_int(out, j->method == JUTE_PING ? -2 : (int32_t) j->id);
    jute_put_long(out, has_zxid ? (int64_t) own->zxid : 0);
    jute_put_int(out, error);
    return begun;
}

void zk_reply_end(struct buf *out, size_t begun)
{
    jute_set_int(out, begun, (int32_t) (out->len - begun - 4));
}

void zk_reply(struct buf *out, const struct job *j, uint64_t zxid, int error)
{
    zk_reply_end(out, zk_reply_begin(out, j, zxid, error));
}

void zk_reply_to_ping(struct conn *c)
{
    const struct job ping = { .conn = c, .method = JUTE_PING };

    zk_reply(conn_out(c), &ping, zk_conn_of(c)->zxid, JUTE_OK);
}

/* Clients know only ZooKeeper's error codes. A temporary error (no leader, overload, shutdown)
 * closes the connection instead. The client then tries another server, and treats the outcome
 * as unknown. */
int zk_error_of(int code)
{
    switch (code) {
    case ERR_NO_NODE:
        return JUTE_NO_NODE;
    case ERR_NODE_EXISTS:
        return JUTE_NODE_EXISTS;
    case ERR_BAD_VERSION:
        return JUTE_BAD_VERSION;
    case ERR_NOT_EMPTY:
        return JUTE_NOT_EMPTY;
    case ERR_EPHEMERAL_PARENT:
        return JUTE_EPHEMERAL_PARENT;
    case ERR_BAD_PATH:
    case ERR_TOO_LARGE:
    case ERR_BAD_OPTION:
    case ERR_BAD_MESSAGE:
        return JUTE_BAD_ARGUMENTS;
    case ERR_RESERVED:
    case ERR_NOT_PERMITTED:
    case ERR_REFUSED: /* an ACL or a trigger rejected the request */
        return JUTE_NO_AUTH;
    case ERR_OVER_QUOTA:
    case ERR_DISK_FULL:
        return JUTE_QUOTA_EXCEEDED;
    case ERR_SCRIPT_FAILED:
    case ERR_OVER_BUDGET:
    case ERR_RESTING:
    case ERR_QUARANTINED:
        return JUTE_SYSTEM_ERROR;
    case ERR_OK:
    case ERR_NO_QUORUM:
    case ERR_BUSY:
    case ERR_PENDING:
    case ERR_STOPPING:
    case ERR_NOT_LEADER:
    case ERR_STALE:
    case ERR_CLOSED:
    /* The following errors mean that the connection has lost its session. */
    case ERR_SESSION_EXPIRED:
    case ERR_GUARD_FAILED:
    case ERR_SEQ_ACKNOWLEDGED:
    case ERR_NOT_ATTACHED:
    case ERR_BAD_SECRET:
        return 0;
    }
    /* Any other code comes from a trigger. It is reported as a permanent error, because a
     * retry would fail too. */
    return JUTE_NO_AUTH;
}
