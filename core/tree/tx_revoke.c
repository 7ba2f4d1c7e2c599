#include "core/tree/tx_revoke.h"

#include "core/base/errors.h"
#include "core/tree/grant_record.h"
#include "core/tree/lock_delay.h"
#include "core/tree/node_lease.h"
#include "core/tree/tx_inside.h"

/* A waiting call repeats its request in each run. */
static int ask_to_stop(struct tx *t, struct bytes path, uint64_t token, uint64_t grace_ms)
{
    const uint64_t revoke_ms = t->clock_ms + t->clock_lag_ms + grace_ms;
    struct grant_record record;

    if (!grant_record_find(&t->over.view, path, token, &record))
        record = (struct grant_record){ .path = path };
    if (record.revoke_ms != 0 && record.revoke_ms <= revoke_ms) return 0;
    record.revoke_ms = revoke_ms;
    return grant_record_put(t, token, &record);
}

int tx_revoke(struct tx *t, struct bytes path, bool is_manager, uint64_t grace_ms)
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
    if (grace_ms > 0) return ask_to_stop(t, path, n.czxid, grace_ms);
    if (delay_ms > 0) lock_delay_start(t, path, delay_ms);
    const uint64_t taken_ms = grant_record_end(t, path, &n);

    tx_append_delete(t, path);
    tx_append_placeholder(t, path, taken_ms);
    return 0;
}
