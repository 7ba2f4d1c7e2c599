/* file_name.h -- the file names of scheduled backups: CLUSTER-20260131T140500Z.backup.
 * The time is when the backup was taken, in UTC. */
#ifndef CLI_BACKUP_FILE_NAME_H
#define CLI_BACKUP_FILE_NAME_H

#include "core/backup/backup.h"

enum { BACKUP_FILE_NAME_MAX = 256 };

/* Derives the CLUSTER part of a file name from a backup's head. Characters other than
 * letters and digits become '_'. */
void backup_cluster_of(const struct backup_head *head, char cluster[BACKUP_FILE_NAME_MAX]);
void backup_name_write(char name[BACKUP_FILE_NAME_MAX], const char *cluster, int64_t time);
/* Returns false if the name is not that of a backup of this cluster. */
bool backup_name_read(const char *name, const char *cluster, int64_t *time);

#endif
