#include "cli/deploy/files.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/auth/text_file.h"
#include "cli/common/report.h"

struct file_path path_of(const char *folder, const char *name, const char *suffix)
{
    struct file_path p;

    snprintf(p.text, sizeof p.text, "%.3000s/%.250s%.20s", folder, name, suffix);
    return p;
}

bool file_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

int file_read_if_exists(const struct options *o, const char *path, struct buf *content)
{
    return file_exists(path) ? text_file_read(o, path, content) : CLI_OK;
}

int file_store(const struct options *o, const char *path, struct bytes content)
{
    if (text_file_has(path, content)) return CLI_OK;
    return (file_exists(path) ? text_file_replace : text_file_create)(o, path, content);
}

int file_fail(const struct options *o, const char *action, const char *path)
{
    report_note(o->command, "cannot %s %s: %s", action, path, strerror(errno));
    return CLI_FAILED;
}
