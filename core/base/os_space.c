#include "core/base/os_space.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "core/base/os_time.h"

enum { COMMIT_INTERVAL_MS = 1000 };

void os_release_deleted_space(int dir_fd, uint64_t *due_ms)
{
    struct statfs fs;

    if (os_ms(CLOCK_MONOTONIC) < *due_ms) return;
    if (fstatfs(dir_fd, &fs) == 0 && fs.f_type == BTRFS_SUPER_MAGIC) (void) syncfs(dir_fd);
    *due_ms = os_ms(CLOCK_MONOTONIC) + COMMIT_INTERVAL_MS;
}
