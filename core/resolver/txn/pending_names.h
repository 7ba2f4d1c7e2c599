/* pending_names.h -- a step through a directory, for the leader's loaders that take several turns. */
#ifndef CORE_RESOLVER_TXN_PENDING_NAMES_H
#define CORE_RESOLVER_TXN_PENDING_NAMES_H

#include "core/kv/pause.h"

struct resolver;

/* Replaces `name` with the next child in the pending state. A pause among deleted children leaves
 * it unchanged, and the caller should continue in a later step. */
enum kv_step pending_next_name(struct resolver *r, struct bytes directory,
                               struct buf *name);

#endif
