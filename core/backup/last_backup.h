/* last_backup.h -- the nodes that record how the scheduled backups went. Pure.
 *
 *     BACKUP_LAST    {"time_ms": N, "bytes": N, "file": NAME, "slot": N, "cluster_id": HEX,
 *                     "period_s": N, "rehearsed_ms": N, "rehearsed_with": N, "rehearsal_failed": 0|1}
 *     BACKUP_FAILED  {"time_ms": N, "failures": N, "host": N}; `host` is a hash of the name
 *
 * Release 0.2.0 writes only the first three members of BACKUP_LAST, and 0.3.0 the first five.
 * BACKUP_FAILED is obsolete once BACKUP_LAST has been written after it. */
#ifndef CORE_BACKUP_LAST_BACKUP_H
#define CORE_BACKUP_LAST_BACKUP_H

#include "core/kv/kv.h"

#define BACKUP_NOTES  "/tidelock/backup"
#define BACKUP_LAST   BACKUP_NOTES "/last"
#define BACKUP_FAILED BACKUP_NOTES "/failed"

struct backup_record {
    uint64_t time_ms; /* UTC; 0: there is no record */
    uint64_t bytes;
    uint32_t period_s;     /* 0: unknown */
    uint32_t failures;     /* runs since that backup */
    bool rehearsal_failed; /* cli/backup/rehearse.h */
    bool has_offsite;      /* the archive is uploaded too (cli/backup/offsite.h) */
};

/* A restored cluster has no record, although it inherits the node of the original. */
struct backup_record last_backup_read(struct kv_view *v, uint64_t founding);
/* Returns the slot at which this cluster's latest backup was taken, or 0 if it is unknown. */
uint64_t last_backup_slot(struct kv_view *v, uint64_t founding);
/* Returns a number from the data of either node, or 0. Any client with write permission may
 * have changed the data. */
uint64_t last_backup_number(struct bytes json, const char *name);
/* True if the data names another cluster ID. A restored cluster inherits such nodes. */
bool last_backup_is_foreign(struct bytes json, uint64_t founding);

#endif
