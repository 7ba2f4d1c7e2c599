/* tx_revoke.h -- ends a grant against the will of its holder. Pure. */
#ifndef CORE_TREE_TX_REVOKE_H
#define CORE_TREE_TX_REVOKE_H

#include "core/tree/tx.h"

/* As tx_delete() of an ephemeral node, with two differences. The lock delay also starts within the
 * holder's session, because the holder may be another thread. With `is_manager`, the node may be
 * another user's, despite X5. With `grace_ms`, it only asks the holder to stop, and the node expires
 * after that time: G3 of grant_record.h. */
int tx_revoke(struct tx *t, struct bytes path, bool is_manager, uint64_t grace_ms);

#endif
