/* suspension.h -- keeps the keys from before a restore or a recovery from logging in.
 *
 * The lost writes may have revoked any of them. They are suspended while the node SUSPENSION_NODE
 * exists, which the operator deletes after a review. Its data is the number of one exempt key, or 0.
 * Pure. */
#ifndef CORE_ACCESS_SUSPENSION_H
#define CORE_ACCESS_SUSPENSION_H

#include "core/access/principal.h"

#define SUSPENSION_NODE "/tidelock/suspended-keys"
#define SUSPENSION_TEXT                                                                    \
    "access keys are suspended, because a restore or recovery may have undone their "      \
    "revocation"
#define SUSPENSION_ADVICE                                                                  \
    "as root on a server, check `tidelock user list`, and then run `tidelock "             \
    "delete " SUSPENSION_NODE "`"

bool suspension_is_active(struct kv_view *v);
/* False for a principal that is no key. */
bool suspension_covers(struct kv_view *v, uint64_t principal);
/* True if a suspension that exempts this key would cover another, or replace an earlier one. */
bool suspension_is_needed(struct kv_view *v, uint64_t exempt);

#endif
