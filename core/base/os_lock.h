/* os_lock.h -- exclusive file locks that a forked child does not keep.
 *
 * A lock of flock() belongs to the open file, which a child shares. It would stay held after its
 * owner has closed it or died, for as long as any child lives. Not for pure layers. */
#ifndef CORE_BASE_OS_LOCK_H
#define CORE_BASE_OS_LOCK_H

#include <stdbool.h>

/* Does not wait. False: see errno. In a forked child, a locked descriptor is closed. */
bool os_lock_try(int fd);
/* Closes a descriptor, and first unlocks it if os_lock_try() has locked it. */
void os_lock_close(int fd);

#endif
