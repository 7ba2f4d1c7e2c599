/* monitor.h -- observes every run of a recipe function during an exploration.
 *
 * It stands between the resolver and the recipe host, so it also sees the runs whose errors no
 * client receives: `cancel` functions, triggers, timers and migrations. */
#ifndef LUA_TRIAL_MONITOR_H
#define LUA_TRIAL_MONITOR_H

#include "core/machine/script.h"
#include "lua/sandbox/sandbox.h"

/* A node that a run created before it waited. */
struct waiter_node {
    uint64_t session, seq, czxid;
    struct bytes path;
};

/* How a run used a path. */
enum path_use {
    PATH_AWAITED = 1, /* it read the node, and then waited for it */
    PATH_UNAWAITED,   /* it read the node, and then waited only for others */
    PATH_READ,        /* it read the node, and did not wait */
    PATH_WRITTEN,
};

struct monitor {
    struct scripts scripts; /* what the resolver calls */
    struct scripts *host;
    struct line_observer *coverage; /* may be NULL */
    uint64_t coverage_from;         /* only calls that began at or after this zxid count */
    bool is_probing;                /* the run will not be committed, and is not observed */
    int probe_code;                 /* the error of the latest such run, or 0 */

    struct buf error; /* the first error that indicates a bug; empty: none */
    /* It ended the first run of a call, so the arguments may be wrong. */
    bool error_is_at_start;
    struct buf waiter_nodes;

    bool logs_paths;
    struct buf paths; /* pairs of a path_use byte and a path; monitor_clear() keeps them */
};

void monitor_attach(struct monitor *m, struct scripts *host);
void monitor_clear(struct monitor *m); /* forgets what it has observed */
void monitor_fini(struct monitor *m);

/* Reads the next entry of `waiter_nodes`; false at the end. */
bool monitor_next_node(struct reader *nodes, struct waiter_node *node);

#endif
