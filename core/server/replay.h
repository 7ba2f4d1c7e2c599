/* replay.h -- a state that was restored goes on to a later moment, by an archive
 * (archive.h).
 *
 * Each slot is applied as every server did, by the run rule, and each batch names a digest
 * that the state here must have: what would differ is refused. Of the last batch only the
 * transactions count that are meant; what comes of it is another cluster anyway. */
#ifndef CORE_SERVER_REPLAY_H
#define CORE_SERVER_REPLAY_H

#include "core/backup/backup.h"
#include "core/server/setup/config.h"
#include "core/state/state.h"

struct replay_ask {
    const char *archive; /* the folder; NULL: none */
    uint64_t to_zxid;    /* 0: as far as it goes */
    int64_t to_time_ms;  /* likewise */
};

struct replayed { /* where the state stands */
    uint64_t zxid, nodes;
    int64_t time_ms;
    uint32_t level;
};

/* `state` is the one that `head` describes. 0, or a code and one line in `why`. */
int replay_run(struct state *state, const struct backup_head *head,
               const struct replay_ask *ask, struct replayed *done,
               char why[CONFIG_WHY_MAX]);

#endif
