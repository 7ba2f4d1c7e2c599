/* file_name.h -- the file names of scheduled backups: CLUSTER-20260131T140500Z.backup.
 * The time is when the backup was taken, in UTC. */
#ifndef CLI_BACKUP_FILE_NAME_H
#define CLI_BACKUP_FILE_NAME_H

#include "core/base/bytes.h"

enum { BACKUP_FILE_NAME_MAX = 256 };

/* The cluster as it stands in names, from what a backup says of itself; letters, digits,
 * and '_' for the rest. */
void backup_cluster_of(struct bytes head, char cluster[BACKUP_FILE_NAME_MAX]);
void backup_name_write(char name[BACKUP_FILE_NAME_MAX], const char *cluster, int64_t time);
/* False: it is no backup of this cluster. */
bool backup_name_read(const char *name, const char *cluster, int64_t *time);

#endif
