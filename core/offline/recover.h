/* recover.h -- a cluster that lost the majority of its voters for good goes on from one
 * survivor: what the operator asks for, never the servers by themselves.
 *
 * What a majority alone knew is lost: the survivor's state may lack writes that were
 * acknowledged. It goes on from all that it has, what it voted for without having heard that
 * it was chosen included, as the only voter of a NEW cluster: with another founding
 * (identity.h), so that no server of the old one is ever let in with its memory, a
 * configuration number, zxids and rounds above any that the old one can have given out, so that
 * fencing tokens never go back. Zxids go on from the time (RECOVER_ZXIDS): what comes of a copy
 * has others than what came of the same copy before.
 *
 * Works on the directory of a server that does not run. A crash within leaves a directory
 * that is not started until this is done again. */
#ifndef CORE_OFFLINE_RECOVER_H
#define CORE_OFFLINE_RECOVER_H

#include "core/base/bytes.h"
#include "core/offline/skip_ids.h"
#include "core/server/net/address.h"
#include "core/server/setup/first_zxid.h"
#include "core/server/setup/identity.h"

enum { RECOVER_NUMBER_LEAP = IDENTITY_NUMBER_LEAP };
#define RECOVER_LEAP (UINT64_C(1) << 32) /* of rounds; and of zxids where clocks are wrong */
/* More than a cluster gives out in a millisecond. They stay below 2^53, which is what a double holds,
 * until the year 2290. */
#define RECOVER_ZXIDS 1024
/* A cluster must use one rate for all its backups, or a later restore could give lower zxids.
 * Release 0.2.0 uses the higher rate, so only clusters that were created later use that of
 * first_zxid.h. */
#define RECOVER_SHORT_ZXIDS FIRST_ZXID_PER_MS
#define RECOVER_SHORT_EPOCH_MS FIRST_ZXID_EPOCH_MS

#define RECOVER_ONE_MACHINE \
    "warning: run this command on one machine only. The other servers start empty\n"

struct recover_ask {
    const char *data;
    const char *from; /* a copy, from which `data` is filled first; or NULL */
    /* Who and where the server is from now on, by its configuration: a copy may be of another one.
     * 0 and not given: as before. */
    uint32_t id;
    struct address peer;
    struct address client; /* what clients are told; not given: as before */
    bool forces; /* --force-new-cluster: the first start does not check the other servers */
    struct skip_ids skip_ids;
    bool awaits_all; /* no loss was accepted: MARKER_AWAITS_ALL */
    bool restores; /* from a backup, so all sessions end */
};

/* True if `tidelock deploy install` runs this process, so that nobody can follow advice about the
 * start. */
bool recover_is_unattended(void);

/* `say` gets what was found and done, lines of text. 0, or a code and one line in `why`. */
int recover_run(const struct recover_ask *ask, struct buf *say, char *why, size_t why_size);

#endif
