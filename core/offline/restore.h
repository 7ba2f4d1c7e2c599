/* restore.h -- creates the data directory of a single-server cluster from a backup
 * (core/backup). It uses the configured addresses, whichever server the backup came
 * from.
 *
 * The result is a different cluster than the saved one, as after a recovery (recover.h).
 * Nothing is overwritten: the directory must be empty, and a failed restore removes its
 * files. No server starts from the files of an interrupted restore, and the next restore
 * replaces them. */
#ifndef CORE_OFFLINE_RESTORE_H
#define CORE_OFFLINE_RESTORE_H

#include "core/server/setup/config.h"
#include "core/offline/replay.h"
#include "core/offline/skip_ids.h"

struct restore_ask {
    const struct config *config; /* the server's new identity and addresses */
    const char *from;            /* the backup file, or "-" for standard input */
    /* The point in time to restore to, if it is later than the backup. */
    struct replay_ask moment;
    struct skip_ids skip_ids;
    /* Called periodically. May be NULL. */
    void (*progress)(void *ctx, uint64_t bytes);
    void *ctx;
};

/* `say` receives a report as lines of text. Returns 0, or an error code and one line in
 * `why`. */
int restore_run(const struct restore_ask *ask, struct buf *say, char why[CONFIG_WHY_MAX]);

/* Runs `tidelockd restore`. Prints any error, and returns the exit status. */
int restore_command(int argc, char **argv);

#endif
