#include "core/tree/tx_revoke.h"

#include "core/base/errors.h"
#include "core/tree/grant_record.h"
#include "core/tree/lock_delay.h"
#include "core/tree/node_lease.h"
#include "core/tree/tx_inside.h"

int tx_revoke(struct tx *t, struct bytes path, bool is_manager)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_DELETE, path);

    if (err != 0) return err;
    if (!node_find(&t->over.view, path, &n) || n.owner == 0) return ERR_NO_NODE;
    const uint64_t delay_ms = node_linger_ms(n.life, n.life_ms);

    err = tx_ask_parent_acl(t, path);
    if (err == 0 && !is_manager) err = tx_ask_owner(t, path, &n);
    if (err == 0) err = tx_check_room(t, 1, path.len);
    if (err != 0) return err;
    if (delay_ms > 0) lock_delay_start(t, path, delay_ms);
    const uint64_t taken_ms = grant_record_end(t, path, &n);

    tx_append_delete(t, path);
    tx_append_placeholder(t, path, taken_ms);
    return 0;
}
