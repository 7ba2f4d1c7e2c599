#include "core/server/clients/msgpack/grants.h"

#include "core/server/clients/attached.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/tree/path.h"

/* The local state is new enough: this server has applied the grant, because it either returned
 * the grant or attached the session later, and it reports every deletion that it applies. */
void grants_watch(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out)
{
    const uint64_t session = values->GRANT_WATCH.session.number;
    const struct bytes path = values->GRANT_WATCH.path.bytes;
    struct node n;

    if (path_check(path) != 0) {
        rpc_error(out, msgid, ERR_BAD_PATH, path_mistake(path));
    } else if (c->service->installing) {
        rpc_error(out, msgid, ERR_STOPPING, NULL);
    } else if (!attached_report_deletes(c, session)) {
        rpc_error(out, msgid, ERR_NOT_ATTACHED, NULL);
    } else {
        const bool found = node_find(driver_view(c->service->driver), path, &n);

        rpc_response_begin(out, msgid);
        pack_map(out, 1);
        put_bool(out, "held",
                 found && n.owner == session &&
                     n.czxid == values->GRANT_WATCH.token.number);
    }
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
