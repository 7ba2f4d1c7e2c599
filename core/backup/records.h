/* records.h -- files of hash-chained records, used for backups and archives.
 *
 *     line     "tidelock WHAT VERSION\n"
 *     record   kind u8 | length u32 | body | hash u64        any number of them
 *     the end  a record of kind 0 without a body; nothing may follow it
 *
 * Each hash is seeded with the previous hash, and the first with the hash of the line.
 * Truncated, altered, missing and reordered data is therefore detected and located. The
 * hash is not cryptographic: it detects accidents, not forgery.
 *
 * Pure: the caller supplies the function that reads bytes. */
#ifndef CORE_BACKUP_RECORDS_H
#define CORE_BACKUP_RECORDS_H

#include "core/base/bytes.h"

enum {
    RECORD_END = 0,
    RECORD_BYTES_MAX = 16 << 20, /* the size of a record's body */
    RECORDS_WHY_MAX = 400,
};

/* --- writing: bytes are appended to `out` --- */

struct records_out {
    uint64_t chain;
};

void records_begin(struct records_out *w, struct buf *out, const char *what,
                   unsigned version);
void records_put(struct records_out *w, struct buf *out, uint8_t kind, struct bytes body);
void records_end(struct records_out *w, struct buf *out);

/* --- reading --- */

/* Reads 1 to `len` bytes. Returns their number, 0 at the end, or -1 with errno. */
typedef long (*records_read_fn)(void *ctx, uint8_t *to, size_t len);

struct records_in {
    records_read_fn read;
    void *ctx;
    const char *what; /* the kind of file, such as "backup" */
    uint64_t at;      /* the file offset of the next record */
    uint64_t chain;
    struct buf body;           /* the body of the latest record */
    char why[RECORDS_WHY_MAX]; /* one line that describes the error and its offset */
};

/* `version_max` is the newest version that the caller can read. Returns 0, ERR_DAMAGED
 * if the file is not of this kind, ERR_OTHER_VERSION if its version is newer, or ERR_IO. */
int records_open(struct records_in *r, records_read_fn read, void *ctx, const char *what,
                 unsigned version_max);
void records_close(struct records_in *r);
/* Reads the next record, which is valid until the next call. RECORD_END is returned only
 * at the end of the file. Fails with ERR_DAMAGED or ERR_IO. */
int records_next(struct records_in *r, uint8_t *kind, struct bytes *body);
/* Call if the body of the last record read is invalid. Sets the error message to `why` plus the
 * file offset, and returns ERR_DAMAGED. */
int records_refuse(struct records_in *r, const char *why);

#endif
