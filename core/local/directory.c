#include "core/local/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/base/os_lock.h"

#define ROOM_NAME "tidelock-local-"

/* Opens and locks the directory. Returns -1 if it is gone, or belongs to another user or
 * process. */
static int lock_of(const char *path)
{
    struct stat held, there;
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0) return -1;
    if (os_lock_try(fd) && fstat(fd, &held) == 0 && held.st_uid == geteuid() &&
        stat(path, &there) == 0 && there.st_ino == held.st_ino) {
        return fd;
    }
    os_lock_close(fd);
    return -1;
}

static void remove_left(const char *base)
{
    DIR *dir = opendir(base);

    if (dir == NULL) return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        char path[LOCAL_DIRECTORY_PATH_MAX];

        if (strncmp(e->d_name, ROOM_NAME, strlen(ROOM_NAME)) != 0) continue;
        if (snprintf(path, sizeof path, "%s/%s", base, e->d_name) >=
            LOCAL_DIRECTORY_PATH_MAX)
            continue;
        const int fd = lock_of(path);
        if (fd < 0) continue;
        os_remove_tree(path);
        os_lock_close(fd);
    }
    closedir(dir);
}

/* Creates and locks a new directory below `base`. Retries if another program's cleanup removes
 * the directory before it is locked. */
static int make_in(struct local_directory *r, const char *base)
{
    enum { TRIES_MAX = 10 };

    for (int tries = 0; tries < TRIES_MAX; tries++) {
        if (snprintf(r->path, sizeof r->path, "%s/" ROOM_NAME "%d-XXXXXX", base,
                     (int) getpid()) >= LOCAL_DIRECTORY_PATH_MAX) {
            errno = ENAMETOOLONG;
            return -1;
        }
        if (mkdtemp(r->path) == NULL) return -1;
        r->lock = lock_of(r->path);
        if (r->lock >= 0) return 0;
    }
    errno = EBUSY;
    return -1;
}

int local_directory_make(struct local_directory *r, char *why, size_t why_size)
{
    const char *tmp = getenv("TMPDIR");
    const char *bases[] = { "/dev/shm", tmp != NULL && tmp[0] == '/' ? tmp : "/tmp" };

    for (size_t i = 0; i < sizeof bases / sizeof *bases; i++) {
        remove_left(bases[i]);
        if (make_in(r, bases[i]) == 0) return 0;
    }
    r->path[0] = '\0';
    snprintf(why, why_size, "cannot create a directory in %s or %s: %s", bases[0], bases[1],
             strerror(errno));
    return ERR_IO;
}

void local_directory_remove(struct local_directory *r)
{
    os_remove_tree(r->path);
    os_lock_close(r->lock);
}
