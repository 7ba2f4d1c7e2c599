#include "core/server/clients/msgpack/grants.h"

#include "core/server/clients/attached.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/tree/grant_record.h"
#include "core/tree/path.h"

struct grant {
    uint64_t session, token;
    struct bytes path;
};

static struct grant grant_of(const struct rpc_values *v)
{
    return (struct grant){ .session = v->GRANT_WATCH.session.number,
                           .token = v->GRANT_WATCH.token.number,
                           .path = v->GRANT_WATCH.path.bytes };
}

static int fail(struct buf *out, uint32_t msgid, int code, const char *why)
{
    rpc_error(out, msgid, code, why);
    return code;
}

/* The request needs no permission, so it must not load the nodes of other sessions. */
static bool find_own_node(struct kv_view *v, struct grant g, struct node *n)
{
    struct buf key = { 0 };
    struct bytes unused;

    node_owner_key(&key, g.session, g.path);
    const bool is_own = kv_get(v, buf_bytes(&key), &unused);

    buf_fini(&key);
    return is_own && node_find(v, g.path, n);
}

static void put_stopping(struct buf *out, struct grant g)
{
    rpc_notification_begin(out, "grant_stopping");
    pack_array(out, 3);
    pack_uint(out, g.session);
    pack_str(out, g.path);
    pack_uint(out, g.token);
}

static int answer(struct conn *c, uint32_t msgid, struct grant g, struct buf *out)
{
    struct kv_view *v = driver_view(c->service->driver);
    struct grant_record record;
    struct node n;

    if (path_check(g.path) != 0)
        return fail(out, msgid, ERR_BAD_PATH, path_mistake(g.path));
    if (c->service->installing) return fail(out, msgid, ERR_STOPPING, NULL);
    if (!attached_report_deletes(c, g.session))
        return fail(out, msgid, ERR_NOT_ATTACHED, NULL);
    const bool found = find_own_node(v, g, &n);
    const bool is_held = found && n.czxid == g.token;

    if (found) meter_add(c, node_bytes(&n) / METER_DATA_BYTES);
    rpc_response_begin(out, msgid);
    pack_map(out, 1);
    put_bool(out, "held", is_held);
    if (is_held && grant_record_find(v, g.path, g.token, &record) && record.revoke_ms != 0)
        put_stopping(out, g);
    return 0;
}

/* On the main connection, the local state is new enough: this server either returned the grant
 * or attached the session later. An auxiliary connection may use a server that lags. */
bool grants_watch(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out)
{
    const struct grant g = grant_of(values);

    if (g.token > driver_zxid(c->service->driver) && attached_is_auxiliary(c, g.session))
        return false;
    (void) answer(c, msgid, g, out);
    return true;
}

void grants_build_read(const struct rpc_values *values, struct job *j)
{
    const struct grant g = grant_of(values);

    j->class = JOB_READ;
    buf_put_u64(&j->body, g.session);
    buf_put_u64(&j->body, g.token);
    buf_put_bytes(&j->body, g.path);
}

int grants_answer(struct buf *out, const struct job *j)
{
    struct reader r = reader_of(buf_bytes(&j->body));
    struct grant g = { .session = read_u64(&r) };

    g.token = read_u64(&r);
    g.path = read_bytes(&r, SIZE_MAX);
    return answer(j->conn, j->id, g, out);
}

void grants_notify_stopping(struct conn *c, const struct deleted_ephemeral *node)
{
    put_stopping(conn_out(c), (struct grant){ node->owner, node->czxid, node->path });
}

void grants_notify(struct conn *c, const struct deleted_ephemeral *node, bool by_owner)
{
    struct buf *out = conn_out(c);

    rpc_notification_begin(out, "ephemeral_deleted");
    pack_array(out, 4);
    pack_uint(out, node->owner);
    pack_str(out, node->path);
    pack_uint(out, node->czxid);
    pack_bool(out, by_owner);
}
