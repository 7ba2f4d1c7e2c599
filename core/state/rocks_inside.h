/* rocks_inside.h -- what the files behind rocks.h share.
 *
 *     rocks_open.c   options, opening, opening anew, closing
 *     rocks.c        reading
 *     rocks_write.c  writing behind, filling a new state
 *     rocks_free_space.c   room on the disk
 *     rocks_scrub.c  whether it is what was written
 *     rocks_copy.c   a copy for a peer
 *     rocks_tombstones.c        marks of deletions
 *     reclaim.c      compaction on a full disk
 *     rocks_error.c  what an error means */
#ifndef CORE_STATE_ROCKS_INSIDE_H
#define CORE_STATE_ROCKS_INSIDE_H

#include "core/base/errors.h"
#include "core/state/rocks.h"
#include "core/state/rocks_error.h"

enum { SPACE_BYTES_MIN = 2 << 20 }; /* to open it, and beside each write */

/* Not CHECK: the disk is the world. Going on is no choice: a server that cannot read or
 * write its state must not answer, and the log gives all of it back at the next start. */
void rocks_stop_if_failed(int dir_fd, const char *what, const char *error);
/* Damage that an earlier start met so is noted in DIR/damaged, so that the next one does
 * not serve until it meets it again. NULL: there is none; else the error, for
 * rocksdb_free(). */
char *rocks_damage_told(int dir_fd);

/* What a crash or a failure left of a write. 0, or a code: some of it is still there. */
int rocks_remove_parts(const struct rocks *r);
/* Writes the cell that names the slot again, unchanged, as a file of its own. It tries
 * once; false: there was no space. */
bool rocks_rewrite_slot_cell(struct rocks *r);
/* Free on its disk, for this user, the reserve not counted. */
uint64_t rocks_space(const struct rocks *r);
/* So much is free, or is made free out of the reserve; false: there is less. */
bool rocks_make_room(struct rocks *r, uint64_t bytes);
void rocks_set_full(struct rocks *r, bool full);
/* The sum of what is written, of a new state that is filled, and of one that was opened. */
void rocks_audit_write(struct rocks *r);
void rocks_audit_put(struct rocks *r, struct bytes key, struct bytes value);
void rocks_audit_open(struct rocks *r);
/* After it was opened anew: it stands where it stood. */
bool rocks_audit_is_same(const struct rocks *r);
/* Until what is gathered may be written; false: it is given up, because the server stops.
 */
bool rocks_wait_for_room(struct rocks *r);

#endif
