#include "cli/recipe/editor_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/os_file.h"
#include "lua/tools/tools.h"

#define DIRECTORY ".tidelock"
#define SETTINGS  ".luarc.json"

static int fail(const struct options *o, const char *path)
{
    report_note(o->command, "%s: %s", path, strerror(errno));
    return CLI_FAILED;
}

static int write_file(const struct options *o, const char *path, int flags,
                      const struct recipe_shipped *text)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC | flags, 0666);

    if (fd < 0) return fail(o, path);
    const bool written = os_write_all(fd, bytes_of(text->source, text->len));

    return close(fd) == 0 && written ? CLI_OK : fail(o, path);
}

static int write_settings(const struct options *o, const struct recipe_shipped *text)
{
    const int fd = open(SETTINGS, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct buf existing = { 0 };

    if (fd < 0) return write_file(o, SETTINGS, O_EXCL, text);
    (void) os_read_all(fd, &existing, 1 << 20);
    buf_put_u8(&existing, 0);
    if (strstr((const char *) existing.ptr, DIRECTORY) == NULL) {
        report_note(o->command,
                    "%s already exists and was not changed; to get code completion in "
                    "your editor, add \"%s\" to \"workspace.library\" in that file",
                    SETTINGS, DIRECTORY);
    }
    close(fd);
    buf_fini(&existing);
    return CLI_OK;
}

int editor_files_write(const struct options *o)
{
    int status =
        mkdir(DIRECTORY, 0777) == 0 || errno == EEXIST ? CLI_OK : fail(o, DIRECTORY);
    char path[64];

    for (const struct recipe_shipped *text = EDITOR_SHIPPED;
         status == CLI_OK && text->name != NULL; text++) {
        snprintf(path, sizeof path, DIRECTORY "/%.32s.lua", text->name);
        status = strcmp(text->name, "luarc") == 0 ? write_settings(o, text)
                                                  : write_file(o, path, O_TRUNC, text);
    }
    return status;
}
