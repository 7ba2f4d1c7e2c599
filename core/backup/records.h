/* records.h -- files of records whose hashes hang together: a backup's, and an archive's.
 *
 *     line     "tidelock WHAT VERSION\n"
 *     record   kind u8 | length u32 | body | hash u64        any number of them
 *     the end  a record of kind 0 without a body, and nothing behind it
 *
 * Each hash goes on from the one before, and the first from that of the line. So whatever
 * is cut, altered, left out or put elsewhere is found, and where. The hash is not
 * cryptographic: it finds accidents, not forgers.
 *
 * Pure: bytes are read by a function that the caller gives. */
#ifndef CORE_BACKUP_RECORDS_H
#define CORE_BACKUP_RECORDS_H

#include "core/base/bytes.h"

enum {
    RECORD_END = 0,
    RECORD_BYTES_MAX = 16 << 20, /* of a body */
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

/* Reads up to `len` bytes, 1 at least; 0: the end; -1: it failed, and errno says why. */
typedef long (*records_read_fn)(void *ctx, uint8_t *to, size_t len);

struct records_in {
    records_read_fn read;
    void *ctx;
    const char *what; /* "backup" */
    uint64_t at;      /* where the next record begins */
    uint64_t chain;
    struct buf body;           /* of the last one */
    char why[RECORDS_WHY_MAX]; /* of what failed: one line for a person, with the place */
};

/* `version_max`: up to which the caller can read. 0; ERR_DAMAGED: it is no such file;
 * ERR_OTHER_VERSION: it is one of a later version; ERR_IO. */
int records_open(struct records_in *r, records_read_fn read, void *ctx, const char *what,
                 unsigned version_max);
void records_close(struct records_in *r);
/* The next record, borrowed until the one after it. RECORD_END comes only where the file
 * ends. ERR_DAMAGED, ERR_IO. */
int records_next(struct records_in *r, uint8_t *kind, struct bytes *body);
/* For whoever finds that a body makes no sense: ERR_DAMAGED, and `why` names the place. */
int records_refuse(struct records_in *r, const char *why);

#endif
