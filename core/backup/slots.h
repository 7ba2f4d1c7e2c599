/* slots.h -- one archive file: the chosen proposals of consecutive slots.
 *
 * Replaying the file on top of a backup restores the state at any of its later slots. The
 * backup must be from one of these slots, or from the slot just before the first. The file
 * consists of records (records.h) under the line "tidelock archive 1":
 *
 *     1  head  cluster bytes | founding u64 | first slot
 *     2  slot  reign.round | reign.node | reign_first |
 *              members: number | voters | learners | batch bytes, null if there is none
 *     0  the end
 *
 * Each slot record is for the slot after the previous one. Pure. */
#ifndef CORE_BACKUP_SLOTS_H
#define CORE_BACKUP_SLOTS_H

#include "core/backup/records.h"
#include "core/machine/machine.h"

enum { SLOTS_VERSION = 1, SLOTS_CLUSTER_MAX = 64 };

struct slots_head {
    char cluster[SLOTS_CLUSTER_MAX + 1];
    uint64_t founding, first;
};

void slots_begin(struct records_out *w, struct buf *out, const struct slots_head *h);
void slots_put(struct records_out *w, struct buf *out, const struct proposal *p);

struct slots_in {
    struct records_in records; /* after an error, records.why holds the message */
    struct slots_head head;
    uint64_t slot; /* the slot of the last proposal that was read */
};

int slots_open(struct slots_in *r, records_read_fn read, void *ctx);
void slots_close(struct slots_in *r);
/* Reads the next slot, and gives the caller a reference to the slot's batch. Sets *slot to 0 at
 * the end of the file. */
int slots_next(struct slots_in *r, uint64_t *slot, struct proposal *p);

#endif
