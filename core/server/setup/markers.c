#include "core/server/setup/markers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/os_file.h"

enum { PATH_ROOM = CONFIG_PATH_MAX + 40, CONTENT_BYTES_MAX = 8192 };

static const char *path_of(const char *folder, const char *name, char path[PATH_ROOM])
{
    snprintf(path, PATH_ROOM, "%s/%s", folder, name);
    return path;
}

bool marker_exists(const char *folder, const char *name)
{
    char path[PATH_ROOM];

    return access(path_of(folder, name, path), F_OK) == 0;
}

bool marker_read(const char *folder, const char *name, struct buf *content)
{
    char path[PATH_ROOM];
    const int fd = open(path_of(folder, name, path), O_RDONLY | O_CLOEXEC);
    const bool read = fd >= 0 && os_read_all(fd, content, CONTENT_BYTES_MAX);

    if (fd >= 0) close(fd);
    buf_put_u8(content, 0);
    return read;
}

int marker_write(const char *folder, const char *name, struct bytes content,
                 char why[CONFIG_WHY_MAX])
{
    char path[PATH_ROOM];
    const int fd =
        open(path_of(folder, name, path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const bool written =
        fd >= 0 && os_write_all(fd, content) && fsync(fd) == 0 && os_sync_folder(folder);
    const int code = written ? 0 : os_fail(why, CONFIG_WHY_MAX, path, "write it");

    if (fd >= 0) close(fd);
    return code;
}

int marker_remove(const char *folder, const char *name, char why[CONFIG_WHY_MAX])
{
    char path[PATH_ROOM];

    if (unlink(path_of(folder, name, path)) == 0 ? os_sync_folder(folder) : errno == ENOENT)
        return 0;
    return os_fail(why, CONFIG_WHY_MAX, path, "remove it");
}

static int marker_rename(const char *folder, const char *name, const char *to, char *why)
{
    char path[PATH_ROOM], new_path[PATH_ROOM];
    const bool moved =
        rename(path_of(folder, name, path), path_of(folder, to, new_path)) == 0;

    if (moved ? os_sync_folder(folder) : errno == ENOENT) return 0;
    return os_fail(why, CONFIG_WHY_MAX, path, "rename it");
}

int marker_confirm(const char *folder, char why[CONFIG_WHY_MAX])
{
    int code = marker_remove(folder, MARKER_RIVAL, why);

    if (code == 0) code = marker_rename(folder, MARKER_UNCONFIRMED, MARKER_FORMER, why);
    if (code == 0) code = marker_remove(folder, MARKER_AWAITS_ALL, why);
    return code == 0 ? marker_remove(folder, MARKER_MAJORITY_LOST, why) : code;
}
