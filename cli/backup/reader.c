#include "cli/backup/reader.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/backup/writer.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"

static long read_file(void *ctx, uint8_t *to, size_t len)
{
    return os_read(((const struct backup_file *) ctx)->fd, to, len);
}

int backup_file_fail(struct backup_file *f, int code)
{
    char detail[4600];

    progress_end(&f->progress);
    snprintf(detail, sizeof detail, "%s: %s", f->name, f->in.records.why);
    return report_error(f->o->command, code, detail);
}

int backup_file_fail_node(struct backup_file *f, int code)
{
    (void) records_refuse(&f->in.records,
                          "the backup is corrupt: it contains a node that cannot be read");
    return backup_file_fail(f, code);
}

int backup_file_open(struct backup_file *f, const struct options *o, const char *name)
{
    const bool is_input = strcmp(name, "-") == 0;

    *f = (struct backup_file){ .o = o, .name = is_input ? "standard input" : name };
    f->fd = is_input ? STDIN_FILENO : open(name, O_RDONLY | O_CLOEXEC);
    if (f->fd < 0) return backup_report_error(o, name, "open it");
    progress_begin(&f->progress, o->command, "read");
    const int code = backup_open(&f->in, read_file, f);
    if (code == 0) return 0;
    const int status = backup_file_fail(f, code);
    backup_file_close(f);
    return status;
}

int backup_file_next(struct backup_file *f, struct bytes *cells)
{
    const int code = backup_next(&f->in, cells);

    if (code != 0) return backup_file_fail(f, code);
    progress_tell(&f->progress, f->in.cells, 0, f->in.bytes);
    return 0;
}

void backup_file_close(struct backup_file *f)
{
    if (f->o == NULL) return;
    f->o = NULL;
    progress_end(&f->progress);
    backup_close(&f->in);
    if (f->fd > STDERR_FILENO) close(f->fd);
}
