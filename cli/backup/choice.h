/* choice.h -- finds the backup that a restore needs, on this host or at the other site. */
#ifndef CLI_BACKUP_CHOICE_H
#define CLI_BACKUP_CHOICE_H

#include <limits.h>

#include "cli/backup/offsite.h"

struct backup_choice {
    /* Inputs: */
    const struct options *o;
    struct replay_ask target;
    const char *cluster;
    uint64_t lineage;   /* 0: the cluster is known by its name only */
    bool needs_offsite; /* fail if the other site does, instead of using the local files */
    /* A restored copy of a cluster may upload beside the original. These two keep them apart. */
    uint64_t recoveries_below; /* clusters with as many or more are ignored; 0: none is */
    const char *rebuilds; /* the IDs of the operator's own rebuilds; NULL: any is theirs */
    /* Outputs: */
    char path[PATH_MAX];
    struct catalog_entry entry; /* only if the backup is in the host's backup directory */
    struct offsite offsite;
};

/* Reads --archive, --to-time and --to-zxid. Prints any error, and returns the exit status. */
int backup_target_read(const struct options *o, struct replay_ask *target);

/* `given` is a file, "-", or a directory, which stands for its newest backup before the target. The
 * host's backup directory includes the other site: the backup and its archive are downloaded.
 * If that backup's cluster began with a rebuild that is not among `rebuilds`, and there is also a backup
 * of an earlier cluster, neither is chosen.
 * Prints any error, and returns the exit status. Call offsite_fini() in either case. */
int backup_choose(struct backup_choice *c, const char *given);

#endif
