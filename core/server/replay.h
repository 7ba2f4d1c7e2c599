/* replay.h -- advances a restored state to a later point in time, from an archive
 * (archive.h).
 *
 * Each slot is applied by the run rule, as on every server. Each batch carries a digest
 * that the state must match, and a mismatch fails the replay. Of the last batch, only
 * the transactions up to the target are applied. That is safe because the result is a
 * new cluster. */
#ifndef CORE_SERVER_REPLAY_H
#define CORE_SERVER_REPLAY_H

#include "core/backup/backup.h"
#include "core/server/setup/config.h"
#include "core/state/state.h"

struct replay_ask {
    const char *archive; /* the directory; NULL: none */
    uint64_t to_zxid;    /* 0: to the end of the archive */
    int64_t to_time_ms;  /* likewise */
};

struct replayed { /* the position that the state has reached */
    uint64_t zxid, nodes;
    int64_t time_ms;
    uint32_t level;
    uint64_t keys; /* access keys that are valid in this state */
};

/* `state` is the one that `head` describes. Returns 0, or a code and one line in `why`. It
 * fails if the target cannot be reached. */
int replay_run(struct state *state, const struct backup_head *head,
               const struct replay_ask *ask, struct replayed *done,
               char why[CONFIG_WHY_MAX]);

enum { REPLAY_TIME_MAX = 32 };
/* Formats a time as --to-time accepts it. */
void replay_format_time(int64_t time_ms, char text[REPLAY_TIME_MAX]);

#endif
