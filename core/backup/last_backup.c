#include "core/backup/last_backup.h"

#include "core/tree/node.h"

uint64_t last_backup_slot(struct kv_view *v)
{
    const struct bytes key = BYTES_LIT("\"slot\":");
    uint64_t slot = 0;
    struct node n;

    if (!node_read(v, BYTES_LIT(BACKUP_LAST), &n) || n.data.len == 0) return 0;
    const uint8_t *at = memmem(n.data.ptr, n.data.len, key.ptr, key.len);
    if (at == NULL) return 0;
    for (at += key.len; at < n.data.ptr + n.data.len && *at >= '0' && *at <= '9'; at++)
        slot = 10 * slot + (uint64_t) (*at - '0');
    return slot;
}
