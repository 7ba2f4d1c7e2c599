/* backup.h -- the backup file format: a cluster's whole state at one slot.
 *
 * The file consists of records (records.h) under the line "tidelock backup 1":
 *
 *     1  head    describes the backup: struct backup_head
 *     2  cells   keys and values (buf_put_bytes()), in key order across all records
 *     3  counts  cells | bytes of keys and values
 *     0  the end
 *
 *     head: cluster bytes | founding u64 | node | build bytes | slot | zxid | time_ms |
 *           clock_ms | digest u64 | nodes | bytes | quotas | level |
 *           founding of the lineage u64 | recoveries | roster bytes
 *
 * Cells are the key-value entries of core/FORMATS.md, at the format level in
 * the head. The head repeats some of their content, so that the first kilobyte is enough
 * to assess a backup. Pure.
 *
 * Invariant B1: a backup that was read to its end without an error contains every entry
 * of one state, and that state's applied position equals the head's. */
#ifndef CORE_BACKUP_BACKUP_H
#define CORE_BACKUP_BACKUP_H

#include "core/backup/writer.h"
#include "core/machine/machine.h"

enum { BACKUP_NAME_MAX = 64 };
/* 2020. A restore or a recovery raises `recoveries` to the seconds since then. */
#define RECOVER_EPOCH_MS INT64_C(1577836800000)

struct backup_head {
    char cluster[BACKUP_NAME_MAX + 1], build[BACKUP_NAME_MAX + 1];
    uint64_t founding; /* the cluster ID in the data directories */
    uint32_t node;     /* the server that supplied the backup */
    uint64_t slot, zxid;
    int64_t time_ms; /* the time of the newest change */
    uint64_t clock_ms, digest;
    struct tree_tally tally;
    struct format_version level;
    struct roster roster;
};

/* backup_describe() fills in the head from the state's metadata entries. It reads each
 * entry with `get`, which must replace the content of `value`. It fails with ERR_NO_NODE if
 * the state has no applied slot, or with ERR_DAMAGED or ERR_OTHER_VERSION. */
typedef bool (*backup_get_fn)(void *ctx, struct bytes key, struct buf *value);
int backup_describe(struct backup_head *h, backup_get_fn get, void *ctx);
void backup_head_encode(struct buf *out, const struct backup_head *h);
/* Returns 0 or ERR_BAD_MESSAGE. */
int backup_head_decode(struct bytes bytes, struct backup_head *h);

/* --- reading --- */

struct backup_in {
    struct records_in records; /* after an error, records.why holds the message */
    struct backup_head head;
    struct buf last; /* the key of the last cell */
    uint64_t cells, bytes;
    bool place_seen;
};

/* Opens a backup and reads its head. Returns the same errors as records_open(). */
int backup_open(struct backup_in *r, records_read_fn read, void *ctx);
void backup_close(struct backup_in *r);
/* Reads the next chunk of entries, which is valid until the next call. An empty chunk
 * means that the backup has ended and is complete. Fails with ERR_DAMAGED or ERR_IO. */
int backup_next(struct backup_in *r, struct bytes *cells);

#endif
