/* backup.h -- a backup: the whole state of a cluster as it stood at one slot, in a file.
 *
 * Records (records.h) of "tidelock backup 1":
 *
 *     1  head    what it is a backup of: struct backup_head
 *     2  cells   key and value of each by buf_put_bytes(), in key order over all records
 *     3  counts  cells | bytes of keys and values
 *     0  the end
 *
 *     head: cluster bytes | founding u64 | node | build bytes | slot | zxid | time_ms |
 *     clock_ms | digest u64 | nodes | bytes | quotas | level | founding of the lineage u64
 * | recoveries | roster bytes
 *
 * The cells are those of docs/internals/formats.md at the level that the head names; the
 * head repeats what some of them say, so that a backup can be judged by its first kilobyte.
 * Pure.
 *
 * Invariants: B1 what was read to its end without a code is every cell of one state, and
 * that state's own place is the head's. */
#ifndef CORE_BACKUP_BACKUP_H
#define CORE_BACKUP_BACKUP_H

#include "core/backup/writer.h"
#include "core/machine/machine.h"

enum { BACKUP_NAME_MAX = 64 };

struct backup_head {
    char cluster[BACKUP_NAME_MAX + 1], build[BACKUP_NAME_MAX + 1];
    uint64_t founding; /* of the cluster's data directories */
    uint32_t node;     /* who gave it */
    uint64_t slot, zxid;
    int64_t time_ms; /* of the newest change */
    uint64_t clock_ms, digest;
    struct tree_tally tally;
    struct format_version level;
    struct roster roster;
};

/* Fills in what the state says of itself: its cells are read by `get`, which clears `value`
 * first. ERR_NO_NODE: nothing was applied yet; ERR_DAMAGED, ERR_OTHER_VERSION. */
typedef bool (*backup_get_fn)(void *ctx, struct bytes key, struct buf *value);
int backup_describe(struct backup_head *h, backup_get_fn get, void *ctx);
void backup_head_encode(struct buf *out, const struct backup_head *h); /* appends */
int backup_head_decode(struct bytes bytes, struct backup_head *h);     /* ERR_BAD_MESSAGE */

/* --- reading --- */

struct backup_in {
    struct records_in records; /* records.why: what is wrong, and where */
    struct backup_head head;
    struct buf last; /* the key of the last cell */
    uint64_t cells, bytes;
    bool place_seen;
};

/* As records_open(), and reads the head. */
int backup_open(struct backup_in *r, records_read_fn read, void *ctx);
void backup_close(struct backup_in *r);
/* The next chunk of cells, borrowed until the next call; an empty one at the end, where all
 * was found to be there. ERR_DAMAGED, ERR_IO. */
int backup_next(struct backup_in *r, struct bytes *cells);

#endif
