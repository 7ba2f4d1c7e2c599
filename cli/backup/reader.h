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

/* On failure, these functions print the file name, the offset and the cause, and return the
 * exit status. Otherwise they return 0. */
int backup_file_open(struct backup_file *f, const struct options *o, const char *name);
/* Reads the next chunk of entries, like backup_next(). */
int backup_file_next(struct backup_file *f, struct bytes *cells);
/* Reports the error in f->in.records.why. */
int backup_file_fail(struct backup_file *f, int code);
/* Reports that a node in the backup cannot be decoded. */
int backup_file_fail_node(struct backup_file *f, int code);
void backup_file_close(struct backup_file *f); /* `f` may be zeroed or already closed. */

#endif
