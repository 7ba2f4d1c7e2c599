/* blockers.h -- the graph in which deadlocks are found. A blocked call has edges to the
 * nodes that it waits for, and a node has edges to the calls that keep it (calls/refs.h). */
#ifndef CORE_RESOLVER_LOCKS_BLOCKERS_H
#define CORE_RESOLVER_LOCKS_BLOCKERS_H

#include "core/resolver/calls/refs.h"

struct vertex {
    struct parked_call *call; /* either this, */
    struct ref_node *node;    /* or this */
    size_t first_edge, edge_count;
    uint64_t need; /* it is stuck while its edges to stuck vertices have this weight */
    bool is_stuck;
    size_t walk; /* for the search */
    const struct edge *followed;
};

struct edge {
    size_t to;
    uint64_t weight;
    bool is_place; /* the node is the call's place in a queue, and not its grant */
};

struct graph {
    struct resolver *r;
    struct vertex *vertices;
    struct edge *edges;
    size_t vertex_count, edge_count;
    struct buf vertex_room, edge_room;
    uint64_t steps, until_us;
};

/* Builds the graph of all that can be reached from the next newly blocked calls. */
void graph_build(struct graph *g, struct resolver *r);
/* The search was cut short, so the calls that may be stuck start another. */
void graph_search_again(struct graph *g);
void graph_fini(struct graph *g);
/* Whether graph_build() has a call to start from. */
bool graph_is_due(const struct resolver *r);
bool call_holds_grants(const struct parked_call *c);

#endif
