/* replay.h -- replays an archive (core/archive/replay.h) into a restored on-disk state. */
#ifndef CORE_OFFLINE_REPLAY_H
#define CORE_OFFLINE_REPLAY_H

#include "core/archive/replay.h"
#include "core/server/setup/config.h"
#include "core/state/state.h"

struct replayed { /* the position that the state has reached */
    uint64_t zxid, nodes;
    int64_t time_ms;
    uint32_t level;
    uint64_t removed, narrowed;    /* core/archive/carry.h */
    char missing[ARCHIVE_WHY_MAX]; /* what the archive lacks; empty: nothing */
};

/* Replays the archive into `state`, which was restored from the backup that `head`
 * describes. Then it carries over the later revocations and sequence numbers
 * (core/archive/carry.h). Returns 0, or an error code and one line in `why`.
 *
 * It fails if the target cannot be reached. Unless `accepts_loss` is set, it also fails if the
 * archive has writes or may have revocations that cannot be applied. */
int replay_run(struct state *state, const struct backup_head *head,
               const struct replay_ask *ask, struct replayed *done,
               char why[CONFIG_WHY_MAX]);

#endif
