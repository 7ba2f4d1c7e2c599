/* online_restore.h -- the steps that all restores into a running cluster share.
 *
 * The functions print any error, and return the exit status. */
#ifndef CLI_BACKUP_ONLINE_RESTORE_H
#define CLI_BACKUP_ONLINE_RESTORE_H

#include "cli/backup/choice.h"
#include "cli/backup/past_state.h"

struct online_restore {
    struct backup_choice choice;
    char live_cluster[BACKUP_NAME_MAX + 1];
    struct past_state past;
};

/* Checks the cluster, chooses the backup, and loads the subtree `top` as of the target. `r` must be
 * zeroed. After success, call past_state_fini(). */
int online_restore_load(struct online_restore *r, const struct options *o,
                        const char *given, struct bytes top);

/* Asks the user, unless --yes was given. `given` is as above. */
int online_restore_confirm(const struct options *o, const char *given);

#endif
