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
#include "core/tls/cert_generate.h"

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

bool text_file_has(const char *path, struct bytes content)
{
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct buf found = { 0 };
    const bool same = fd >= 0 && os_read_all(fd, &found, content.len) &&
                      bytes_equal(buf_bytes(&found), content);

    if (fd >= 0) close(fd);
    tls_wipe(&found);
    return same;
}

/* Not every file system has hard links, and not every one has RENAME_NOREPLACE. */
static bool give_new_name(const char *from, const char *to)
{
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0 ||
           link(from, to) == 0;
}

int text_file_create(const struct options *o, const char *path, struct bytes content)
{
    char temporary[PATH_MAX + 8];

    snprintf(temporary, sizeof temporary, "%s.XXXXXX", path);
    const int fd = mkostemp(temporary, O_CLOEXEC);

    if (fd < 0) return fail(o, path, "create");
    const bool created = os_write_all(fd, content) && fsync(fd) == 0 &&
                         give_new_name(temporary, path) && os_sync_folder_of(path);
    const int status = created ? CLI_OK : fail(o, path, "create");

    close(fd);
    (void) unlink(temporary);
    return status;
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
