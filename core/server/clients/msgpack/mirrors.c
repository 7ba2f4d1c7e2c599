#include "core/server/clients/msgpack/mirrors.h"

#include <stdio.h>

#include "core/server/clients/mirror_leases.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/clients/read_auth.h"

enum { RETRY_MS = 50 };

/* --- administration --- */

/* Writes the node of the subtree at `path`. */
static int write_entry(struct requests *q, struct rpc_values *v, struct job *j,
                       const struct rpc_write_options *o, struct bytes path, struct want *w)
{
    const char *mistake = mirror_subtree_mistake(path);
    struct request r = { .kind = REQUEST_WRITE, .single = true };
    struct buf node = { 0 };

    if (mistake != NULL) return requests_refuse(v, ERR_BAD_PATH, mistake);
    const int code = write_begin(q, v, o, &r, j);

    if (code != 0) return code;
    mirror_subtree_node(&node, path);
    w->path = buf_bytes(&node);
    write_put_want(q, &r, w);
    buf_fini(&node);
    return write_end(q, v, &r, j);
}

int mirrors_enable(struct requests *q, struct rpc_values *v, struct job *j)
{
    const struct rpc_value *lease = &v->MIRROR_ENABLE.lease_ms;
    const uint64_t lease_ms = lease->given ? lease->number : MIRROR_LEASE_MS_DEFAULT;
    char text[24];

    if (lease_ms < MIRROR_LEASE_MS_MIN || lease_ms > MIRROR_LEASE_MS_MAX) {
        snprintf(v->why, sizeof v->why, "lease_ms must be from %d to %d",
                 MIRROR_LEASE_MS_MIN, MIRROR_LEASE_MS_MAX);
        return ERR_BAD_OPTION;
    }
    snprintf(text, sizeof text, "%u", (unsigned) lease_ms);
    return write_entry(q, v, j, &v->MIRROR_ENABLE.write, v->MIRROR_ENABLE.path.bytes,
                       &(struct want){ .kind = WANT_CREATE,
                                       .flags = TX_PARENTS,
                                       .data = bytes_str(text) });
}

int mirrors_disable(struct requests *q, struct rpc_values *v, struct job *j)
{
    return write_entry(q, v, j, &v->MIRROR_DISABLE.write, v->MIRROR_DISABLE.path.bytes,
                       &(struct want){ .kind = WANT_DELETE, .version = -1 });
}

/* Like quota.list, it omits the paths that the user may not read. */
void mirrors_answer_list(struct buf *out, const struct job *j)
{
    struct driver *d = j->conn->service->driver;
    const struct mirror_subtrees *table = holders_subtrees(driver_mirror_holders(d));
    struct hidden hidden = { .who = conn_authorize(j->conn) };
    uint64_t visible = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        if (!hidden_is(&hidden, buf_bytes(&table->at[i].path), false))
            visible |= subtree_bit(i);
    }
    rpc_response_begin(out, j->id);
    pack_map(out, 2);
    pack_cstr(out, "subtrees");
    pack_array(out, (uint32_t) __builtin_popcountll(visible));
    while (visible != 0) {
        const struct mirror_subtree *s = &table->at[subtree_take(&visible)];

        pack_map(out, 2);
        pack_cstr(out, "path");
        pack_str(out, buf_bytes(&s->path));
        put_uint(out, "lease_ms", s->lease_ms);
    }
    put_uint(out, "zxid", driver_zxid(d));
}

/* --- leases --- */

int mirrors_answer_lease(struct buf *out, struct job *j)
{
    uint32_t lease_ms = 0;
    const char *why = NULL;
    const int code = leases_grant(j, &lease_ms, &why);

    if (code != 0) {
        rpc_error(out, j->id, code, why);
        return code;
    }
    rpc_response_begin(out, j->id);
    pack_map(out, 4);
    put_uint(out, "lease_ms", lease_ms);
    put_uint(out, "retry_ms", lease_ms == 0 ? RETRY_MS : 0);
    put_bool(out, "sees_all", conn_permissions_since(j->conn) == 0);
    put_uint(out, "zxid", driver_zxid(j->conn->service->driver));
    return 0;
}

void mirrors_release(struct conn *c, uint32_t msgid, const struct rpc_values *v,
                     struct buf *out)
{
    leases_acknowledge(c, v->MIRROR_RELEASE.watch.number, v->MIRROR_RELEASE.number.number);
    rpc_response_begin(out, msgid);
    pack_nil(out);
}

void mirrors_notify_recall(struct conn *c, uint64_t watch, uint64_t number)
{
    struct buf *out = conn_out(c);

    rpc_notification_begin(out, "recall");
    pack_array(out, 2);
    pack_uint(out, watch);
    pack_uint(out, number);
}
