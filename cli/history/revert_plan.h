/* revert_plan.h -- what `tidelock revert` must write: one undo for each node that has changed.
 *
 * The functions that return an int return 0, or an error code with remote.message. */
#ifndef CLI_HISTORY_REVERT_PLAN_H
#define CLI_HISTORY_REVERT_PLAN_H

#include "cli/history/entries.h"

struct undo {
    char *path;
    bool exists;   /* after its latest change, */
    uint64_t zxid; /* which is this one */
    bool existed;  /* at the moment, with these properties */
    bool is_null, is_container, is_private;
    uint64_t ttl_ms;
    uint64_t sequence; /* the highest counter with which it was deleted */
    struct buf data;
    uint64_t version, czxid; /* now */
    bool is_done;
    uint64_t first_zxid; /* of its earliest change after the moment */
    bool is_skipped;     /* its value at the moment was erased, */
    bool is_orphan;      /* or that of a parent that is missing */
};

struct plan {
    const struct options *o;
    struct remote remote;
    struct moment at;     /* `field` is NULL until the latest change is known */
    void *by_path;        /* a tsearch() tree of `undos` */
    struct buf erased;    /* the paths of the erasures after the moment */
    uint64_t erased_zxid; /* of the earliest one */
    struct undo **undos;
    size_t count;
    /* Without --at, if the latest change deleted the top node: a large subtree is deleted in steps,
     * which are the deletions of one session. */
    struct {
        bool is_traced;
        uint64_t session, zxid, time_ms; /* of the earliest step */
    } deletion;
    bool is_recursive; /* of the search */
    bool is_incomplete, has_skipped_gap;
    bool has_later_erasure; /* without --at: it may have removed the latest change */
    struct buf parent;      /* the last one that was looked up, for its other children */
    bool is_parent_erased;
    size_t writes_count, written_count; /* of nodes */
    bool has_steps;
    struct buf text;
};

/* Reads the history, and sorts the undos by path. */
int plan_read(struct plan *p);
/* Compares the undos with the current nodes (revert_check.c). */
int plan_check(struct plan *p);
void plan_fini(struct plan *p);

const struct undo *plan_find(const struct plan *p, struct bytes path); /* NULL: none */
bool plan_is_erased(const struct plan *p, struct bytes path);
bool plan_is_below_erasure(const struct plan *p, struct bytes path); /* or at it */
bool plan_is_missing(struct plan *p, struct bytes path); /* it asks the server */

/* The message begins with `path`. */
int plan_refuse(struct plan *p, int code, const char *path, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
int plan_refuse_erased(struct plan *p);
/* The message ends with the command that reverts the subtree to `zxid`. */
int plan_require_moment(struct plan *p, int code, const char *why, uint64_t zxid);

static inline bool undo_is_restored(const struct undo *u)
{
    return u != NULL && u->existed && !u->is_skipped;
}

#endif
