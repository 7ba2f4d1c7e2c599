/* undo.h -- records what a transaction overwrites, so that a later transaction can
 * restore it. This covers user nodes only. The service's own nodes are tracked
 * elsewhere.
 *
 *     change = kind u8 | path | previous data, or null | whether it was a container u8 */
#ifndef CORE_MACHINE_RESOLVER_UNDO_H
#define CORE_MACHINE_RESOLVER_UNDO_H

#include "core/base/bytes.h"

struct resolver;

/* Appends all changes of the current transaction. Returns 0, or an error code if a
 * change could not be undone later. r->tx.why has the details. */
int changes_keep(struct resolver *r, struct buf *kept);

/* Undoes the changes in the current transaction, newest first. Nodes that others have
 * written since are restored as far as possible. */
void changes_undo(struct resolver *r, struct bytes kept);

#endif
