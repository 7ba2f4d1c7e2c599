/* reserve.h -- preallocated disk space that keeps a server working on a full disk.
 *
 * Internal to core/state. The file DIR/reserve.tmp has allocated space and no content.
 * When a write finds no other space, the file shrinks. Deletes, sessions, catching up
 * and startup therefore still work after other programs have filled the disk. On a file
 * system that cannot preallocate, there is no reserve and only free space counts. Only
 * the writer thread calls these functions. */
#ifndef CORE_STATE_RESERVE_H
#define CORE_STATE_RESERVE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct reserve {
    int dir_fd;      /* borrowed */
    uint64_t bytes;  /* the allocated size of the file */
    uint64_t target; /* the size that it should have */
    /* Borrowed, or NULL: the free space that belongs to the reserve. It is raised before
     * the file shrinks, so whoever sees that space also sees the claim. */
    _Atomic uint64_t *claim;
};

/* Takes over the reserve file if an earlier run left one. */
void reserve_init(struct reserve *r, int dir_fd);
/* Sets the target, and leaves the file as it is. */
void reserve_aim(struct reserve *r, uint64_t target);
/* Grows or shrinks the reserve to `bytes`. Returns false if there is not enough space. */
bool reserve_keep(struct reserve *r, uint64_t bytes);
/* Releases `bytes` of the reserve, or all of it if it is smaller. */
void reserve_yield(struct reserve *r, uint64_t bytes);

#endif
