#include "core/state/reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static const char name[] = "reserve.tmp";

void reserve_init(struct reserve *r, int dir_fd)
{
    struct stat st;

    *r = (struct reserve){ .dir_fd = dir_fd };
    if (fstatat(dir_fd, name, &st, 0) == 0) r->bytes = (uint64_t) st.st_size;
}

static void claim_beyond(const struct reserve *r, uint64_t held)
{
    if (r->claim != NULL) atomic_store(r->claim, r->target > held ? r->target - held : 0);
}

void reserve_aim(struct reserve *r, uint64_t target)
{
    r->target = target;
    claim_beyond(r, r->bytes);
}

static bool set_size(struct reserve *r, uint64_t bytes)
{
    const int fd = openat(r->dir_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool done;

    if (fd < 0) return false;
    if (bytes < r->bytes) {
        claim_beyond(r, bytes);
        done = ftruncate(fd, (off_t) bytes) == 0;
    } else {
        /* Does not use posix_fallocate(), which writes the whole range if the file system
         * cannot preallocate. */
        done = fallocate(fd, 0, 0, (off_t) bytes) == 0;
        if (!done && errno == EOPNOTSUPP) {
            close(fd);
            return true;
        }
        if (!done) (void) ftruncate(fd, (off_t) r->bytes); /* undoes a partial allocation */
    }
    close(fd);
    if (done) r->bytes = bytes;
    claim_beyond(r, r->bytes);
    return done;
}

bool reserve_keep(struct reserve *r, uint64_t bytes)
{
    return bytes == r->bytes || set_size(r, bytes);
}

void reserve_yield(struct reserve *r, uint64_t bytes)
{
    if (r->bytes > 0) (void) set_size(r, bytes < r->bytes ? r->bytes - bytes : 0);
}
