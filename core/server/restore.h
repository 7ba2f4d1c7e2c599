/* restore.h -- makes a cluster of one server from a backup (core/backup): its data
 * directory, at the addresses of its configuration, whoever the backup was taken from.
 *
 * It is another cluster than the one that was saved, as after a recovery (recover.h).
 * Nothing is written over: the directory must be empty, and what comes of a failure is
 * removed. What a crash leaves has no identity, and so is not started. */
#ifndef CORE_SERVER_RESTORE_H
#define CORE_SERVER_RESTORE_H

#include "core/server/setup/config.h"
#include "core/server/replay.h"

struct restore_ask {
    const struct config *config; /* who and where the server is from now on */
    const char *from;            /* the file; "-": standard input */
    struct replay_ask moment;    /* which one, if not the backup's */
    /* Told now and then; may be NULL. */
    void (*progress)(void *ctx, uint64_t bytes);
    void *ctx;
};

/* `say` gets what was done, lines of text. 0, or a code and one line in `why`. */
int restore_run(const struct restore_ask *ask, struct buf *say, char why[CONFIG_WHY_MAX]);

/* `tidelockd restore ...`: returns the exit status; errors were told. */
int restore_command(int argc, char **argv);

#endif
