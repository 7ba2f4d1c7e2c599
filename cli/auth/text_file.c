#include "cli/auth/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/os_file.h"
#include "core/base/os_input.h"

enum { TEXT_FILE_BYTES_MAX = 16 << 20 }; /* as for the files in `tls` */

static int fail(const struct options *o, const char *path, const char *action)
{
    report_note(o->command, "cannot %s %s: %s", action, path, strerror(errno));
    return CLI_FAILED;
}

int text_file_read(const struct options *o, const char *path, struct buf *content)
{
    const int fd = os_input_open(path);

    if (fd < 0) return fail(o, path, "read");
    const int status =
        os_read_all(fd, content, TEXT_FILE_BYTES_MAX) ? CLI_OK : fail(o, path, "read");

    close(fd);
    if (status != CLI_OK || content->len <= TEXT_FILE_BYTES_MAX) return status;
    return report_usage(o->command, "%s is larger than 16 MiB: check the path", path);
}

static bool fill(int fd, const struct stat *old, struct bytes content)
{
    return fchown(fd, old->st_uid, old->st_gid) == 0 &&
           fchmod(fd, old->st_mode & 0777) == 0 && os_write_all(fd, content) &&
           fsync(fd) == 0;
}

int text_file_replace(const struct options *o, const char *path, struct bytes content)
{
    char target[PATH_MAX], temporary[PATH_MAX + 8];
    struct stat old;

    if (realpath(path, target) == NULL || stat(target, &old) != 0) {
        return fail(o, path, "replace");
    }
    if (!S_ISREG(old.st_mode)) {
        return report_usage(o->command, "%s is not a regular file", path);
    }
    snprintf(temporary, sizeof temporary, "%s.XXXXXX", target);
    const int fd = mkostemp(temporary, O_CLOEXEC);

    if (fd < 0) return fail(o, path, "create a temporary file next to");
    const bool replaced = fill(fd, &old, content) && rename(temporary, target) == 0;
    const int status =
        replaced && os_sync_folder_of(target) ? CLI_OK : fail(o, path, "replace");

    close(fd);
    if (!replaced) (void) unlink(temporary);
    return status;
}
