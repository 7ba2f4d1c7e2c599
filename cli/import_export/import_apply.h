/* import_apply.h -- writes the changes of a plan (import_plan.h) as ordinary transactions.
 *
 * A change fails if its node is no longer as it was planned, so concurrent writes are not
 * overwritten. Where no guard is possible, a restore detects a recreated node with a read just
 * before the write.
 *
 * A transaction that is too expensive is split. The import of a file ends at any other rejection. A
 * restore finds the node at fault, skips it and what depends on it, and continues. */
#ifndef CLI_IMPORT_EXPORT_IMPORT_APPLY_H
#define CLI_IMPORT_EXPORT_IMPORT_APPLY_H

#include "cli/common/progress.h"
#include "cli/import_export/import_plan.h"

enum { IMPORT_BATCH_CHANGES = 500 };

/* What the cluster lets this user write besides data. A denial lowers it to IMPORT_COUNTERS. */
enum import_detail {
    IMPORT_HISTORY,  /* versions and times, which need the permission `admin` */
    IMPORT_COUNTERS, /* sequence counters */
    IMPORT_DATA,
};

struct import_apply { /* zeroed, except for the first three members */
    struct import_plan *plan;
    struct remote *remote; /* with a session */
    enum import_detail detail;
    struct import_change batch[IMPORT_BATCH_CHANGES];
    size_t count, ops, bytes;
    struct bytes failed;  /* the path of the last node that could not be written */
    struct bytes changed; /* the path that was last counted in `done.changed` */
    struct progress progress;
    uint64_t done_bytes;
    /* Outputs of a restore: */
    struct import_counts done;  /* only `created`, `changed` and `deleted` */
    uint64_t skipped, rejected; /* changes; the skipped ones include the rejected ones */
    bool has_numbered_names;    /* a node with a sequence number was created */
    int first_rejection;
};

/* These return the exit status, which is 0 also if changes were skipped. The last changes of
 * `spool` wait for more, so that a small import is one transaction. */
int import_apply_spool(struct import_apply *a, struct spool *spool);
int import_apply_flush(struct import_apply *a);

#endif
