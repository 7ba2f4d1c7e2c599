/* writer.h -- writes a backup file atomically.
 *
 * The data goes to NAME.part, which is renamed to NAME when it is complete and synced.
 * An existing backup of that name stays intact until then. "-" and files that are not
 * regular files are written directly. */
#ifndef CLI_BACKUP_WRITER_H
#define CLI_BACKUP_WRITER_H

#include "cli/common/options.h"

/* `cannot WHAT`, by errno: the exit status. */
int backup_print_summary(const struct options *o, const char *name, const char *what);

struct backup_output {
    const struct options *o;
    const char *name;
    char part[4096]; /* "": it is written at once */
    int fd;
    uint64_t bytes;
    uint64_t synced; /* of them, on the disk already */
};

int backup_output_open(struct backup_output *t, const struct options *o, const char *name);
int backup_output_write(struct backup_output *t, struct bytes bytes);
/* Forgets what was written; false: it is out already. */
bool backup_output_restart(struct backup_output *t);
int backup_output_keep(struct backup_output *t);
void backup_output_drop(struct backup_output *t); /* the part goes; also after a failure */

#endif
