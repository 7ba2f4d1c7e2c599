/* recipe_stamp.h -- what the zxids of a recipe's nodes do not show after a migration.
 *
 * A version of a recipe is identified by the zxid that stored it. A failed migration writes the
 * previous source again, which gives the node a new mzxid, although it is still the same
 * version. The stamp maps that mzxid back, for the history and for the calls that wait.
 *
 * The stamp is the data of SCRIPT_HISTORY/<name>: its fields as decimal text. The last two are
 * omitted if they are 0. Pure. */
#ifndef CORE_MACHINE_RECIPE_STAMP_H
#define CORE_MACHINE_RECIPE_STAMP_H

#include "core/kv/kv.h"

struct recipe_stamp {
    uint64_t source_mzxid;  /* While the source's node has this mzxid, */
    uint64_t source_zxid;   /* it holds the version that this transaction stored */
    uint64_t source_ms;     /* at this time. */
    uint64_t version_mzxid; /* This mzxid of the data version's node is not a migration. */
    uint64_t migrated_zxid; /* the end of the latest successful migration */
    uint64_t
        source_czxid; /* If the source's node has this czxid, it was removed and restored, */
    uint64_t first_czxid; /* and its one-shot timers (later.h) still carry this czxid. */
};

/* All zero if there is none. */
struct recipe_stamp recipe_stamp_decode(struct bytes data);
struct recipe_stamp recipe_stamp_read(struct kv_view *v, struct bytes name);
void recipe_stamp_encode(struct buf *out, const struct recipe_stamp *s); /* appends */

/* The version that a recipe's node with this mzxid holds. */
uint64_t recipe_source_zxid(struct kv_view *v, struct bytes name, uint64_t mzxid);
/* The latest transaction that migrated the recipe's data or finished its migration, or 0. */
uint64_t recipe_migrated_zxid(struct kv_view *v, struct bytes name);

#endif
