/* lock_delay.h -- the delay after a grant was deleted by anyone but its holder.
 *
 * The holder may still be running, as after a session expiry. An expiry leaves a
 * placeholder at the grant's path (NODE_LINGERS). A delete cannot do that, because the
 * placeholder would make the rest of a recursive delete fail, or be deleted by it. The
 * delay is instead recorded as a TTL node in TREE_LOCK_DELAYS, named by a hash of
 * the grant's path. The record is exempt from quotas, permissions and the full-disk check,
 * but counts toward the size of the transaction.
 *
 * Release 0.3.0 reads that name, and anyone can construct another path with the same hash. So the
 * record's data is a second hash, under a secret salt in the directory's data. If the first name
 * is taken by another path, the second hash is the name. An empty record is from 0.3.0.
 *
 * Grants that share a directory often have unique names, so their successors cannot look up
 * their records. The directory therefore has one more record, which lasts until the last
 * of these delays ends. Its data is the sum of the numbers in the deleted grants. Pure. */
#ifndef CORE_TREE_LOCK_DELAY_H
#define CORE_TREE_LOCK_DELAY_H

#include "core/tree/tx.h"

#define TREE_LOCK_DELAYS "/tidelock/lock-delays"

enum { LOCK_DELAY_PATH_BYTES = sizeof TREE_LOCK_DELAYS + 1 + 32 };
/* A directory's sum stops here, which bounds the operations of a recursive delete. */
enum { LOCK_DELAY_WEIGHT_MAX = 1000 };

/* Starts the delay of the grant at `path`, or extends it to `delay_ms` from now. Call it before
 * the grant is deleted. */
void lock_delay_start(struct tx *t, struct bytes path, uint64_t delay_ms);

/* The milliseconds until `path` may be granted again, or 0. Unless it is 0, `record` gets the
 * path of the record. Needs no permission. */
uint64_t lock_delay_left_ms(struct tx *t, struct bytes path,
                            char record[LOCK_DELAY_PATH_BYTES]);

/* The same for the grants in `directory`. Unless the result is 0, `weight` gets their sum. */
uint64_t lock_delay_directory_left_ms(struct tx *t, struct bytes directory,
                                      char record[LOCK_DELAY_PATH_BYTES], uint64_t *weight);

#endif
