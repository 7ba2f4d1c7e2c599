/* reader.h -- reads a backup from a file, or from standard input if the name is "-". */
#ifndef CLI_BACKUP_READER_H
#define CLI_BACKUP_READER_H

#include "cli/common/options.h"
#include "cli/common/progress.h"
#include "core/backup/backup.h"

struct backup_file {
    const struct options *o;
    const char *name;
    int fd;
    struct backup_in in;
    struct progress progress;
};

/* All return 0, or print the file name, offset and cause and return the exit status. */
int backup_file_open(struct backup_file *f, const struct options *o, const char *name);
int backup_file_next(struct backup_file *f, struct bytes *cells); /* as backup_next() */
int backup_file_fail(struct backup_file *f, int code);            /* f->in.records.why */
void backup_file_close(struct backup_file *f); /* it may be closed already, or zeroed */

#endif
