/* writer.h -- encodes a backup in the format of backup.h, by appending to `out`.
 *
 * The head is passed as bytes, so the caller needs no knowledge of the state. Pure. */
#ifndef CORE_BACKUP_WRITER_H
#define CORE_BACKUP_WRITER_H

#include "core/backup/records.h"

enum { BACKUP_VERSION = 1, BACKUP_HEAD = 1, BACKUP_CELLS, BACKUP_COUNTS };

struct backup_out {
    struct records_out records;
    /* The totals written so far. `bytes` counts the bytes of keys and values. */
    uint64_t cells, bytes;
};

void backup_begin(struct backup_out *w, struct buf *out, struct bytes head);
/* Adds one chunk of the state. Returns ERR_BAD_MESSAGE if its entries are malformed. */
int backup_put(struct backup_out *w, struct buf *out, struct bytes cells);
void backup_end(struct backup_out *w, struct buf *out);

/* Reads the next entry from `r`. Returns false at the end, or for a malformed entry,
 * which also marks `r` as bad. */
bool backup_cell_next(struct reader *r, struct bytes *key, struct bytes *value);

#endif
