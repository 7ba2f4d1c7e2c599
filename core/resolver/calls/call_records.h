/* call_records.h -- stores the waiting calls that have a `cancel` function to run.
 *
 * A new leader learns of a waiting call only if its server sends it again. If the server and the client
 * have both died, the record is all that is left, and the end of the session runs its cleanup. Built-in
 * recipes need none, because their waiting calls own only ephemeral nodes. Any call also gets a record
 * once a grant of its fence has been released (refs.h).
 *
 *     /tidelock/calls/<session>-<seq>   ephemeral; a `cancel` as in triggers/deferred.h, and then
 *                                       the bits of the released guards */
#ifndef CORE_RESOLVER_CALLS_CALL_RECORDS_H
#define CORE_RESOLVER_CALLS_CALL_RECORDS_H

#include "core/resolver/calls/calls.h"
#include "core/resolver/triggers/deferred.h"

enum { CALL_RECORD_PATH_BYTES = 64 };

/* These change the transaction at hand. */

/* Creates or replaces the record. False: the disk is full, and its reserve is used up. */
bool call_record_put(struct resolver *r, const struct parked_call *c);
void call_record_delete(struct resolver *r, const struct asker *a);
void call_record_delete_at(struct resolver *r, struct bytes path);
/* Deletes the records of a live session whose calls no longer wait. A leader of release 0.4.0 leaves
 * those behind. */
void call_records_prune(struct resolver *r, uint64_t session);

/* Fills c->released. False: the call has no record. */
bool call_record_load(struct resolver *r, struct parked_call *c);
/* Replaces `path`, which may be empty, with that of the session's next record. */
enum kv_step call_record_next(struct resolver *r, uint64_t session, struct buf *path);
/* `record` borrows from `data`. False: the node is no record. */
bool call_record_read(struct resolver *r, struct bytes path, struct buf *data,
                      struct deferred *record);

#endif
