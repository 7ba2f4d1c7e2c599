/* diff.h -- reads single nodes of a backup. */
#ifndef CLI_BACKUP_DIFF_H
#define CLI_BACKUP_DIFF_H

#include "cli/common/options.h"

/* Appends the data of a small node, if the backup has it. Prints any error, and returns the exit
 * status. */
int backup_read_node(const struct options *o, const char *file, const char *path,
                     struct buf *data);

#endif
