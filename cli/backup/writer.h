/* writer.h -- writes a backup file atomically.
 *
 * The data goes to NAME.part, which is renamed to NAME when it is complete and synced.
 * An existing backup of that name stays intact until then, and Ctrl-C deletes NAME.part.
 * "-" and files that are not regular files are written directly. */
#ifndef CLI_BACKUP_WRITER_H
#define CLI_BACKUP_WRITER_H

#include "cli/common/options.h"

/* Prints "cannot WHAT" with the cause from errno, and returns the exit status. */
int backup_report_error(const struct options *o, const char *name, const char *what);

struct backup_output {
    const struct options *o;
    const char *name;
    char part[4096]; /* The path of NAME.part, or "" if the target is written directly. */
    int fd;
    uint64_t bytes;
    uint64_t synced; /* bytes that are on disk */
};

int backup_output_open(struct backup_output *t, const struct options *o, const char *name);
int backup_output_write(struct backup_output *t, struct bytes bytes);
/* Discards what was written. Returns false if the output cannot be taken back. */
bool backup_output_restart(struct backup_output *t);
int backup_output_keep(struct backup_output *t);
/* Deletes NAME.part; also call it after a failure. */
void backup_output_drop(struct backup_output *t);

#endif
