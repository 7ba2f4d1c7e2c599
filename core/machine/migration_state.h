/* migration_state.h -- the node that marks a recipe as part of a running migration, and that
 * holds the migration's progress. resolver/deployment/recipe_migrations.h describes migrations.
 *
 * Data of SCRIPT_MIGRATIONS/<name> (numbers as LEB128):
 *
 *     undoing u8 | from | slices | at bytes
 *     | phase u8 | failed u8 | legacy u8 | lead bytes | recipe bytes | version | steps | writes
 *     | repeats | undo_left | adopted_zxid | the five fields of `before`
 *
 * Release 0.2.0 writes only the first line, and ignores the rest. Pure. */
#ifndef CORE_MACHINE_MIGRATION_STATE_H
#define CORE_MACHINE_MIGRATION_STATE_H

#include "core/base/limits.h"
#include "core/kv/kv.h"

enum {
    MIGRATION_AT_BYTES_MAX = REQUEST_BYTES_MAX - 1024
}; /* so that the state fits in a node */

enum migration_phase {
    MIGRATION_RUNNING = 1,
    MIGRATION_UNDOING,
    MIGRATION_FINISHING, /* Data and sources are final, and the records are being deleted. */
};

/* What a failed migration must restore about a recipe: see recipe_stamp.h. */
struct migration_before {
    uint64_t source_zxid; /* 0: no source was stored */
    uint64_t source_ms;
    uint64_t migrated_zxid;
    bool has_version; /* it had a node in SCRIPT_VERSIONS */
    uint64_t czxid;   /* later_recipe_czxid() */
};

struct migration_state {
    uint64_t began;    /* the zxid of the put, which is the node's czxid */
    struct bytes lead; /* the recipe whose node holds the progress and the undo log */
    bool legacy; /* release 0.2.0 has worked on it, so `before` and the plan are missing */
    uint64_t from;   /* the data version before the put */
    struct bytes at; /* MessagePack: what this recipe's function returned last */
    struct migration_before before;

    /* The remaining fields are used only in the node of the lead. */
    enum migration_phase phase;
    bool failed;
    struct bytes recipe;    /* whose function runs, */
    uint64_t version;       /* and the version that it migrates to */
    uint64_t steps, writes; /* so far */
    uint64_t repeats;       /* writes since the last step that made progress */
    uint64_t slices;        /* of the undo log that are not undone yet */
    uint64_t undo_left;     /* changes left in the last of them; 0: all */
    uint64_t adopted_zxid;  /* the last transaction in which 0.2.0 undid a slice; else 0 */
};

void migration_state_encode(struct buf *out, const struct migration_state *s); /* appends */
/* Decodes the data of the node of `name`. The result borrows from both arguments. */
bool migration_state_decode(struct bytes name, struct bytes data,
                            struct migration_state *s);

/* SCRIPT_MIGRATIONS/<name><suffix>, into `out` (cleared first). */
void migration_path(struct buf *out, struct bytes name, const char *suffix);

/* False if the recipe is not part of a migration. The result borrows from `name` and from the
 * view. A recipe whose lead was finished by release 0.2.0 is its own lead. */
bool migration_state_read(struct kv_view *v, struct bytes name, struct migration_state *s);
bool migration_is_on(struct kv_view *v, struct bytes name);

/* One line for the operator about the state of a lead. Appends. */
void migration_describe(struct buf *out, const struct migration_state *s);

#endif
