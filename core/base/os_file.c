#include "core/base/os_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/errors.h"

enum { PIECE_BYTES = 1 << 16 };

long os_read(int fd, void *to, size_t len)
{
    ssize_t got;

    do got = read(fd, to, len);
    while (got < 0 && errno == EINTR);
    return (long) got;
}

bool os_read_all(int fd, struct buf *to, size_t len_max)
{
    while (to->len <= len_max) {
        buf_reserve(to, PIECE_BYTES);
        const long got = os_read(fd, to->ptr + to->len, PIECE_BYTES);

        if (got <= 0) return got == 0;
        to->len += (size_t) got;
    }
    return true;
}

bool os_write_all(int fd, struct bytes content)
{
    while (content.len > 0) {
        const ssize_t done = write(fd, content.ptr, content.len);

        if (done < 0 && errno == EINTR) continue;
        if (done == 0) errno = ENOSPC;
        if (done <= 0) return false;
        content = bytes_of(content.ptr + done, content.len - (size_t) done);
    }
    return true;
}

bool os_sync_folder(const char *folder)
{
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool done = fd >= 0 && fsync(fd) == 0;

    if (fd >= 0) close(fd);
    return done;
}

bool os_sync_folder_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    struct buf folder = { 0 };

    buf_printf(&folder, "%.*s.", slash == NULL ? 0 : (int) (slash - path) + 1, path);
    const bool done = os_sync_folder((const char *) folder.ptr);

    buf_fini(&folder);
    return done;
}

static bool remove_entry(int parent, const char *name)
{
    return unlinkat(parent, name, 0) == 0 || unlinkat(parent, name, AT_REMOVEDIR) == 0;
}

/* Removing a mount point fails with EBUSY instead of ENOTEMPTY. Unlike a comparison of devices, that
 * also reveals a bind mount. */
static void remove_tree_at(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    for (const struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        if (!remove_entry(fd, e->d_name) && (errno == ENOTEMPTY || errno == EEXIST))
            remove_tree_at(fd, e->d_name);
    }
    if (dir != NULL) closedir(dir);
    else if (fd >= 0) close(fd);
    (void) remove_entry(parent, name);
}

void os_remove_tree(const char *path)
{
    remove_tree_at(AT_FDCWD, path);
}

int os_error_code(int error)
{
    /* EFBIG means that the process has reached its own file size limit. */
    if (error == ENOSPC || error == EDQUOT || error == EFBIG) return ERR_DISK_FULL;
    return error == EACCES || error == EPERM || error == EROFS ? ERR_NOT_PERMITTED : ERR_IO;
}

int os_fail(char *why, size_t why_size, const char *path, const char *what)
{
    const int error = errno;

    snprintf(why, why_size, "%s: cannot %s: %s", path, what, strerror(error));
    return os_error_code(error);
}
