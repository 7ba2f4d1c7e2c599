/* os_space.h -- makes the space of deleted files available. Not for pure layers. */
#ifndef CORE_BASE_OS_SPACE_H
#define CORE_BASE_OS_SPACE_H

#include <stdint.h>

/* btrfs frees the space of deleted files only when it commits, by default every 30 seconds.
 * Every thread that waits for space must therefore call this function before each retry. It
 * forces a commit at most once a second, and does nothing on other file systems. `*due_ms`
 * starts at 0, and holds the earliest time of the next commit. */
void os_release_deleted_space(int dir_fd, uint64_t *due_ms);

#endif
