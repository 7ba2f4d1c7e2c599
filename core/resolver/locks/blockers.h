/* blockers.h -- the graph in which certain deadlocks are found: blocked calls, the nodes that cannot
 * go while they wait (pins), and the pins that each call waits for. */
#ifndef CORE_RESOLVER_LOCKS_BLOCKERS_H
#define CORE_RESOLVER_LOCKS_BLOCKERS_H

#include "core/resolver/calls/calls.h"

struct blocked {
    struct parked_call *call;
    size_t first_edge, edge_count;
    uint64_t need; /* it cannot proceed while the edges whose pins stay have this weight */
    bool is_stuck;
    size_t walk; /* for the search */
    const struct edge *followed;
};

struct pinned {
    size_t offset; /* of the path in graph.text */
    struct bytes path;
    size_t by;       /* the index of the blocked call */
    uint64_t weight; /* of a semaphore's holder */
    bool is_place;   /* in a queue */
};

/* A node. Several calls can pin one reentrant grant, and their pins are adjacent. */
struct edge {
    size_t first_pin, pin_count;
    uint64_t weight;
};

struct graph {
    struct resolver *r;
    struct blocked *calls;
    struct pinned *pins; /* sorted by path */
    struct edge *edges;
    size_t call_count, pin_count, edge_count;
    struct buf call_room, pin_room, edge_room, text;
    uint64_t
        steps; /* at the limit the graph lacks calls or edges, which only hides deadlocks */
};

void graph_build(struct graph *g, struct resolver *r);
void graph_fini(struct graph *g);

#endif
