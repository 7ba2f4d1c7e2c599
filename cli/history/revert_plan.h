/* revert_plan.h -- what `tidelock revert` must write: one undo for each node that has changed.
 *
 * A plan is read from the history (revert_plan.c), grouped by recipe (revert_recipes.c), compared with
 * the tree (revert_check.c) and written (revert_write.c). The functions that return an int return 0, or
 * an error code with remote.message. */
#ifndef CLI_HISTORY_REVERT_PLAN_H
#define CLI_HISTORY_REVERT_PLAN_H

#include "cli/history/entries.h"

/* Which changes are undone: all after a moment, or those of one session's transactions. */
struct revert_scope {
    struct moment at;     /* `field` is NULL without --at */
    uint64_t first, last; /* both 0: the latest change */
    bool is_range;        /* the operator has named both ends */
};

struct past_node {
    bool exists, is_null, is_container;
    uint64_t ttl_ms;
    struct buf data;
};

enum state_kind {
    STATE_NONE,
    STATE_CONFIG,
    STATE_QUEUE,
    STATE_SEQUENCE,
    STATE_SEMAPHORE,
    STATE_LATCH,
    STATE_LIMITER,
    STATE_RWLOCK,
    STATE_BARRIER,
    STATE_CLAIMED,
};

enum skip_reason {
    SKIP_NONE,
    SKIP_QUIETLY, /* it depends on a node that is named */
    SKIP_ORPHAN,  /* its parent cannot return */
    SKIP_IN_USE,  /* of a recipe's state */
    SKIP_NOT_EMPTY,
    SKIP_PART, /* of a recipe's state that begins above the command's path */
    SKIP_CHANGED,
    SKIP_PRIVATE,
};

struct undo {
    char *path;
    struct {
        bool exists, has_recipe, has_client;
        uint64_t zxid, session;
    } latest;                   /* change in the history; `zxid` is 0 if it has none */
    uint64_t earlier_call_zxid; /* of the newest other change that a recipe may have made */

    bool is_chosen;          /* the scope has changes of the node, */
    uint64_t first_zxid;     /* beginning with this one, */
    bool has_later;          /* and other changes follow them */
    bool is_complete;        /* another change precedes them */
    struct past_node target; /* before them */
    struct past_node
        deleted; /* before its latest change, if `target` is older and that deleted it */
    bool has_returned; /* among the later changes is a creation that no recipe made */
    bool
        is_missing; /* deleted by hand, and not restored; a recipe may have reused the path */
    bool is_private;
    uint64_t sequence; /* the highest counter with which it was deleted */

    enum state_kind kind; /* of the recipe's state that begins here */
    struct undo *root;    /* of the state that it is a part of, or NULL */
    struct {
        uint64_t last_id;       /* the highest number that the node has had */
        uint64_t call_zxid;     /* of the recipe's latest change */
        uint64_t deletion_zxid; /* of the earliest deletion past the recipe */
        enum skip_reason skip;
        bool is_examined, is_printed;
        bool has_deleted_items; /* a queue, which has lost them if it is skipped */
    } state;

    struct {
        bool exists;
        bool
            is_implied; /* a client has created it as a parent, perhaps as a temporary one */
        uint64_t version, czxid;
    } now;
    bool is_done; /* the node equals its target */
    enum skip_reason skip;
};

struct plan {
    const struct options *o;
    struct remote remote;
    struct revert_scope scope;
    bool is_recursive; /* of the search */
    bool is_preview;
    bool needs_consent; /* the moment is in doubt, so the plan has become a preview */

    void *by_path; /* a tsearch() tree of `undos` */
    struct undo **undos;
    size_t count;
    struct buf erased; /* the paths of the erasures that may have removed a chosen change */
    uint64_t erased_zxid; /* of the earliest one */
    struct buf thinned;   /* likewise, the paths at or below which changes were discarded */
    /* A large subtree is deleted in steps, which are the deletions of one session. */
    struct {
        bool is_found, is_traced, may_have_more;
        uint64_t session, zxid, time_ms; /* of the earliest step */
    } change;
    bool is_incomplete, is_hidden, lacks_moment, has_entries;

    struct buf parent; /* the last one that was looked up, for its other children */
    bool is_parent_lost;
    size_t writes_count, written_count; /* of nodes */
    struct buf text;
};

/* Reads the history, groups the undos, and sorts them so that parents come first. */
int plan_read(struct plan *p);
void plan_fini(struct plan *p);
struct undo *plan_find(const struct plan *p, struct bytes path); /* NULL: none */
struct undo *plan_add(struct plan *p, struct bytes path);        /* or finds it */
/* For the lists `erased` and `thinned`. */
bool paths_cover(const struct buf *paths, struct bytes path);
bool paths_have(const struct buf *paths, struct bytes path);

/* Whether a built-in recipe other than a configuration has made the change. */
bool entry_is_coordination(const msgpack_object *entry);
/* Call it for each change that is read, and then plan_group() once. */
void plan_note_state(struct plan *p, struct undo *u, const msgpack_object *entry);
void plan_group(struct plan *p);
const char *state_noun(enum state_kind kind);

/* Compares the undos with the current nodes, and skips those that must not be written. */
int plan_check(struct plan *p);
int plan_check_some(struct plan *p, struct undo *const *undos, size_t count);
int plan_write(struct plan *p);

/* The message begins with `path`. */
int plan_refuse(struct plan *p, int code, const char *path, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Skipping a part of a recipe's state skips all of it. */
static inline void undo_skip(struct undo *u, enum skip_reason why)
{
    enum skip_reason *skip = u->root != NULL ? &u->root->state.skip : &u->skip;

    if (*skip == SKIP_NONE) *skip = why;
}

static inline bool undo_applies(const struct undo *u)
{
    return u != NULL && u->is_chosen && u->skip == SKIP_NONE &&
           (u->root == NULL || u->root->state.skip == SKIP_NONE);
}

static inline bool undo_is_restored(const struct undo *u)
{
    return undo_applies(u) && u->target.exists;
}

#endif
