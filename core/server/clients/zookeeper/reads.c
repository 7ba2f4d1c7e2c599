#include "core/server/clients/zookeeper/reads.h"

#include "core/server/clients/job_read.h"
#include "core/server/clients/buf_trim.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/zookeeper/connect.h"
#include "core/server/clients/zookeeper/descendant_count.h"
#include "core/server/clients/zookeeper/large_listing.h"
#include "core/server/clients/zookeeper/watches.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/server/clients/zookeeper/sasl_login.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "core/tree/io_budget.h"
#include "core/tree/path.h"

/* --- requests --- */

void zk_read_ask(struct job *j, int32_t type, struct bytes body)
{
    j->method = (uint32_t) type;
    j->class = JOB_READ;
    j->level = type == JUTE_SYNC ? JOB_LEVEL_STRONG : JOB_LEVEL_SESSION;
    j->at_least = zk_conn_of(j->conn)->zxid;
    buf_put_bytes_raw(&j->body, body);
}

void zk_refuse_ask(struct job *j, int error)
{
    zk_read_ask(j, ZK_REFUSED, (struct bytes){ 0 });
    j->node = (uint32_t) -error;
}

struct will_read zk_will_read(const struct job *j)
{
    struct reader r = reader_of(buf_bytes(&j->body));
    const struct bytes path = jute_bytes(&r);
    const bool lists = j->method == JUTE_GET_CHILDREN || j->method == JUTE_GET_CHILDREN2;

    switch (j->method) {
    case JUTE_EXISTS:
    case JUTE_GET_DATA:
    case JUTE_GET_CHILDREN:
    case JUTE_GET_CHILDREN2:
        if (path_check_long(path) != 0) break;
        return (struct will_read){ .path = path,
                                   .children =
                                       lists && !zk_listing_is_whole(j->conn, path) };
    }
    return (struct will_read){ 0 };
}

/* --- Tidelock's permissions (core/access), which apply in addition to ACLs --- */

/* The special nodes below /zookeeper, which clients expect, need no permission. */
static bool may_see(const struct job *j, struct bytes path)
{
    if (zk_path_is_special(path)) return true;
    return permission_check(conn_authorize(j->conn), PERMISSION_READ,
                            path.len == 0 ? BYTES_LIT("/") : path);
}

/* Removes the names that a rule hides from an encoded list. Returns how many remain. */
static int32_t hide_names(struct buf *out, size_t begun, const struct job *j,
                          struct bytes parent, int32_t count)
{
    struct hidden_names names = hidden_names_of(j->conn, parent);
    struct reader r = reader_of(bytes_of(out->ptr + begun, out->len - begun));
    size_t kept = begun;
    int32_t left = 0;

    if (names.hidden.who == NULL) return count;
    for (; count > 0; count--) {
        const struct bytes name = jute_bytes(&r);
        const size_t size = name.len + 4;

        meter_add(j->conn, METER_PERMISSION_STEPS + (parent.len + size) / WATCH_STEP_BYTES);
        if (hidden_names_have(&names, name) && !zk_path_is_special(buf_bytes(&names.path)))
            continue;
        memmove(out->ptr + kept, name.ptr - 4, size);
        kept += size;
        left++;
    }
    buf_fini(&names.path);
    out->len = kept;
    return left;
}

/* --- reply bodies: each function appends one, and returns the header's error code --- */

static int put_data(struct buf *out, const struct zk_node *n)
{
    jute_put_bytes(out, n->data);
    zk_node_put_stat(out, n);
    return JUTE_OK;
}

/* Reads the names of the children in one pass. If they are too many, or that takes too long, as it
 * can with large nodes, marks the job to collect the names incrementally (large_listing.h). */
static int32_t read_names(struct buf *out, struct job *j, struct bytes path,
                          bool are_too_many)
{
    const bool may_gather =
        j->method != JUTE_MULTI_READ && j->items_done == 0 && path.len > 0;
    const uint64_t steps = may_gather ? METER_PAGE_STEPS : METER_ATOMIC_STEPS;
    const int32_t count = are_too_many ? -1 : zk_children_put(out, j, path, steps);

    if (j->unfinished) return ZK_NOT_GATHERED;
    if (count >= 0) return count;
    j->unfinished = may_gather;
    j->items_done = may_gather;
    return are_too_many ? ZK_NOT_GATHERED : ZK_TOO_LARGE;
}

/* Appends the names of a node's children. A long list must be collected in advance
 * (large_listing.h). Returns ZK_NOT_GATHERED if that has not happened yet, for example
 * because the list has only just become long, or its listing was evicted. */
static int32_t put_names(struct buf *out, struct job *j, struct bytes path, uint64_t count)
{
    struct kv_view *v = driver_view(j->conn->service->driver);
    const size_t before = out->len;

    j->unfinished = j->items_done > 0 && zk_listing_gathers(j->conn, path);
    if (j->unfinished) return ZK_NOT_GATHERED;
    if (count > ZK_NAMES_AT_ONCE || j->items_done > 0) {
        const int32_t missing = zk_missing_put(out, v, path);
        const int32_t gathered = zk_listing_put(out, j->conn, path);
        if (gathered >= 0) return missing + gathered;
        out->len = before;
        if (gathered == ZK_TOO_LARGE) return gathered;
    }
    return read_names(out, j, path, count > ZK_NAMES_MAX);
}

static int put_children(struct buf *out, struct job *j, const struct jute_ask *ask,
                        const struct zk_node *n)
{
    const size_t at = out->len;

    jute_put_int(out, 0);
    int32_t count = put_names(out, j, ask->path, n->stat.num_children);
    if (count == ZK_NOT_GATHERED && j->method != JUTE_MULTI_READ) return ZK_UNTOLD;
    if (count < 0) return JUTE_SYSTEM_ERROR;
    count = hide_names(out, at + 4, j, ask->path, count);
    jute_set_int(out, at, count);
    if (ask->type == JUTE_GET_CHILDREN2) zk_node_put_stat(out, n);
    return JUTE_OK;
}

/* Appends the descendant count. Closes the connection if the count is unavailable, which
 * happens only when the client's permissions have just changed. */
static int count_below(struct buf *out, struct conn *c)
{
    const int32_t count = zk_count_take(c);

    if (count < 0) return ZK_UNTOLD;
    jute_put_int(out, count);
    return JUTE_OK;
}

static int put_acl(struct buf *out, struct conn *c, const struct jute_ask *ask,
                   const struct zk_node *n)
{
    if (!zk_acl_allows(c, n->acl, ACL_READ | ACL_ADMIN)) return JUTE_NO_AUTH;
    if (zk_path_is_config(ask->path)) {
        zk_acl_put_open(out, ACL_READ);
    } else {
        zk_acl_put(out, n->acl, !zk_acl_allows(c, n->acl, ACL_ADMIN));
    }
    zk_node_put_stat(out, n);
    return JUTE_OK;
}

static int read_node(struct buf *out, struct job *j, const struct jute_ask *ask)
{
    const bool lists = ask->type == JUTE_GET_CHILDREN || ask->type == JUTE_GET_CHILDREN2;
    struct zk_node n;
    int error = JUTE_OK;

    if (!may_see(j, ask->path)) return JUTE_NO_AUTH;
    if (!zk_node_read(j->conn, ask->path, &n)) return JUTE_NO_NODE;
    if (ask->type == JUTE_GET_ACL) return put_acl(out, j->conn, ask, &n);
    if (!zk_acl_allows(j->conn, n.acl, ACL_READ)) return JUTE_NO_AUTH;
    if (lists) {
        error = put_children(out, j, ask, &n);
    } else if (ask->type == JUTE_GET_DATA) {
        error = put_data(out, &n);
    } else {
        error = count_below(out, j->conn);
    }
    if (error == JUTE_OK && ask->watch) {
        error = zk_watch(j, ask->path, lists ? ZK_WATCH_CHILDREN : ZK_WATCH_DATA);
    }
    return error;
}

/* The watch is set even if the node does not exist. */
static int exists(struct buf *out, struct job *j, const struct jute_ask *ask)
{
    struct zk_node n;

    if (ask->path.len > 0 && memchr(ask->path.ptr, '\0', ask->path.len) != NULL) {
        return JUTE_BAD_ARGUMENTS;
    }
    if (!may_see(j, ask->path)) return JUTE_NO_AUTH;
    const bool found = zk_node_read(j->conn, ask->path, &n);

    if (found && !zk_acl_allows(j->conn, n.acl, ACL_READ)) return JUTE_NO_AUTH;
    const int error = ask->watch ? zk_watch(j, ask->path, ZK_WATCH_DATA) : JUTE_OK;

    if (error != JUTE_OK) return error;
    if (!found) return JUTE_NO_NODE;
    zk_node_put_stat(out, &n);
    return JUTE_OK;
}

/* Lists the session's ephemeral nodes. Counts and sizes limit the result. Time limits only slow
 * searches in the database. */
static int ephemerals(struct buf *out, struct job *j, const struct jute_ask *ask)
{
    struct kv_pausable pausable;
    struct kv_view *v = job_seek_view(j, &pausable);
    const size_t at = out->len, end = at + ZK_NAMES_BYTES_MAX;
    struct buf key = { 0 }, prefix = { 0 };
    int32_t count = 0;
    bool fits = true;

    jute_put_int(out, 0);
    if (ask->path.len > LONG_PATH_BYTES_MAX) return JUTE_OK;
    node_owner_key(&prefix, zk_conn_of(j->conn)->session, ask->path);
    for (bool found = kv_first(v, buf_bytes(&prefix), &key); found && fits;
         found = kv_next(v, buf_bytes(&prefix), &key)) {
        const struct bytes path = node_owner_key_path(buf_bytes(&key));

        meter_add_name(j->conn, path.len);
        /* Below format level 3, a session may own hidden nodes, such as ACL records. */
        if (!zk_path_is_hidden(path)) {
            jute_put_bytes(out, path);
            count++;
        }
        fits = count <= ZK_NAMES_MAX && out->len <= end &&
               j->conn->service->meter.steps <= METER_ATOMIC_STEPS &&
               !meter_is_overdue(&j->conn->service->meter, out->len - at) && !j->unfinished;
    }
    buf_fini(&key);
    buf_fini(&prefix);
    jute_set_int(out, at, count);
    return fits ? JUTE_OK : JUTE_SYSTEM_ERROR;
}

/* Returns the error for a create with an invalid path. A missing or inaccessible parent
 * takes precedence over the invalid path. */
static int wrong_path(const struct job *j)
{
    struct zk_node n;
    const struct bytes parent = zk_path_parent(buf_bytes(&j->body));

    if (!may_see(j, parent)) return JUTE_NO_AUTH;
    if (!zk_node_read(j->conn, parent, &n)) {
        return JUTE_NO_NODE;
    }
    return zk_acl_allows(j->conn, n.acl, ACL_CREATE) ? JUTE_BAD_ARGUMENTS : JUTE_NO_AUTH;
}

/* --- multiRead --- */

static bool read_one(struct buf *out, struct job *j, struct reader *r, int32_t type)
{
    const size_t at = out->len;
    struct jute_ask ask;

    if (type != JUTE_GET_DATA && type != JUTE_GET_CHILDREN) return false;
    if (!jute_ask_read(r, type, &ask)) return false;
    ask.watch = false;
    jute_put_head(out, type, false, JUTE_OK);
    const int error = read_node(out, j, &ask);
    if (error == JUTE_OK) return true;
    out->len = at;
    jute_put_head(out, -1, false, error);
    jute_put_int(out, error);
    return true;
}

/* After long disk waits it starts again in a later iteration, and then finds those nodes cached. */
static int read_many(struct buf *out, struct job *j)
{
    enum { TRIES_OF_AN_ATTEMPT = 20 }; /* each attempt may wait 0.6 ms longer */
    const struct io_budget io =
        io_budget_of(driver_view(j->conn->service->driver), TRIES_OF_AN_ATTEMPT * j->tries);
    struct reader r = reader_of(buf_bytes(&j->body));
    struct jute_head h = jute_head_read(&r);

    for (; !h.done && !r.bad && !j->unfinished; h = jute_head_read(&r)) {
        if (meter_cpu_steps(j->conn->service) > METER_ATOMIC_STEPS)
            return JUTE_SYSTEM_ERROR;
        j->unfinished = io_budget_has_waited_long(&io);
        if (j->unfinished) return JUTE_OK;
        if (!read_one(out, j, &r, h.type) || out->len > CONN_OUT_MAX / 2)
            return JUTE_BAD_BYTES;
    }
    if (r.bad) return JUTE_BAD_BYTES;
    jute_put_head(out, -1, true, -1);
    return JUTE_OK;
}

/* --- dispatch by request type --- */

static int answer(struct buf *out, struct job *j, const struct jute_ask *ask)
{
    int error = JUTE_OK;

    switch (ask->type) {
    case JUTE_PING:
        break;
    case JUTE_EXISTS:
        return exists(out, j, ask);
    case JUTE_SYNC:
        jute_put_bytes(out, ask->path);
        break;
    case JUTE_CHECK_WATCHES:
    case JUTE_REMOVE_WATCHES:
        return zk_check_watches(j, ask, ask->type == JUTE_REMOVE_WATCHES);
    case JUTE_ADD_WATCH:
        error = zk_add_watch(j, ask);
        if (error == JUTE_OK) jute_put_int(out, JUTE_OK);
        return error;
    case JUTE_AUTH:
        if (zk_identify(j->conn, ask->path, ask->data)) break;
        j->ends = true;
        return JUTE_AUTH_FAILED;
    case JUTE_SASL:
        return zk_sasl_step(out, j, ask->data);
    case JUTE_GET_EPHEMERALS:
        return ephemerals(out, j, ask);
    case JUTE_WHO_AM_I:
        zk_put_ids(out, j->conn);
        break;
    case JUTE_RECONFIG:
        return JUTE_RECONFIG_DISABLED;
    case JUTE_DELETE_CONTAINER:
        return JUTE_BAD_ARGUMENTS;
    case JUTE_MULTI: /* an empty multi */
        jute_put_head(out, -1, true, -1);
        break;
    case JUTE_MULTI_READ:
        return read_many(out, j);
    default:
        return read_node(out, j, ask);
    }
    return JUTE_OK;
}

static int answer_body(struct buf *out, struct job *j, struct reader *r)
{
    struct jute_ask ask;

    if (j->method == ZK_REFUSED) return -(int) j->node;
    if (j->method == ZK_WRONG_PATH) return wrong_path(j);
    if (!jute_ask_read(r, (int32_t) j->method, &ask)) return JUTE_BAD_BYTES;
    return answer(out, j, &ask);
}

/* The events of setWatches are sent before its reply. */
static int read_watches(struct buf *out, struct job *j, struct reader *r, uint64_t zxid)
{
    struct jute_ask ask;

    if (!jute_ask_read(r, (int32_t) j->method, &ask)) {
        zk_reply(out, j, zxid, JUTE_BAD_BYTES);
    } else if (zk_set_watches(out, j, &ask)) {
        zk_reply(out, j, zxid, JUTE_OK);
    }
    return 0;
}

/* The response is charged for its size, which does not include the discarded part. */
static void discard_from(struct buf *out, const struct job *j, size_t from)
{
    meter_add(j->conn, (out->len - from) / WATCH_STEP_BYTES);
    out->len = from;
}

int zk_read(struct buf *out, struct job *j)
{
    const uint64_t zxid = driver_zxid(j->conn->service->driver);
    struct reader r = reader_of(buf_bytes(&j->body));

    if (j->method == ZK_CONNECT) return zk_connect_attached(out, j);
    if (j->method == JUTE_SET_WATCHES || j->method == JUTE_SET_WATCHES2) {
        return read_watches(out, j, &r, zxid);
    }
    const size_t begun = zk_reply_begin(out, j, zxid, JUTE_OK), body = out->len;
    const int error = answer_body(out, j, &r);

    if (!j->unfinished &&
        (error == JUTE_UNIMPLEMENTED || error == JUTE_LOGIN_REQUIRED || error == ZK_UNTOLD))
        j->ends = true;
    if (j->unfinished || error == ZK_UNTOLD) {
        discard_from(out, j, begun);
        buf_trim(out, BUF_TRIM_OUTPUT_BYTES);
        return 0;
    }
    if (error != JUTE_OK) {
        if (j->method == JUTE_COUNT_CHILDREN) zk_count_forget(j->conn);
        discard_from(out, j, body);
        jute_set_int(out, body - 4, error);
        /* Add a null SASL token. Without one, the Java client retries forever instead of
         * reporting AuthFailed. */
        if (j->method == JUTE_SASL) jute_put_bytes(out, (struct bytes){ 0 });
    }
    zk_reply_end(out, begun);
    /* An error or hidden names may have removed most of the reply. */
    buf_trim(out, BUF_TRIM_OUTPUT_BYTES);
    return 0;
}
