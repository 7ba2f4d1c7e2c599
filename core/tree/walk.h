/* walk.h -- the nodes of a subtree, one after the other, on any view.
 *
 * Depth first, children in byte order of their names. A walk holds one path and nothing else,
 * so it can be left and taken up again at any path, in another request and at a later state:
 * what has gone meanwhile is passed over. Each step reads one node and seeks once, or once for
 * each level that it climbs or descends. A path can have 2,048 levels, and a seek among large
 * nodes takes milliseconds, so both directions are limited. Pure. */
#ifndef CORE_TREE_WALK_H
#define CORE_TREE_WALK_H

#include "core/tree/node.h"

enum {
    WALK_WORK_BYTES = 16 << 10, /* of data take as long as another node */
    WALK_WORK_US = 20,          /* and so does a delay of this length (walk_delay_us()) */
    WALK_CLIMB_LEVELS_MAX = LIMIT(8, 1),
    WALK_DESCENT_BYTES_MAX = 8 << 20, /* of the nodes on the way to one leaf */
    WALK_DESCENT_US_MAX = 30000,      /* of slow seeks on that way, */
    WALK_DESCENT_LEVELS_MIN = 8,      /* ... once it has this many levels */
};

enum walk_step { WALK_END, WALK_NODE, WALK_CLIMBED };

struct tree_walk {
    struct kv_view *view;
    struct bytes top; /* borrowed */
    struct buf path;  /* of the node at hand; empty before the first */
    struct buf scratch;
    uint64_t nodes;    /* read so far, large ones as several */
    uint64_t began_us; /* by walk_delay_us() */
    bool has_left;     /* it has climbed back to `path`, so everything below is passed */
    bool omits_data;   /* the caller sets it if the nodes may lack their data (node.h) */
    bool is_too_deep;  /* tree_walk_up() gave up at `path`, which has children */
};

/* The time that counting nodes does not explain. */
static inline uint64_t walk_delay_us(const struct kv_view *v)
{
    return kv_waited_us(v) + kv_slow_seeks_us(v);
}

/* What it has taken so far, in nodes. */
static inline uint64_t tree_walk_work(const struct tree_walk *w)
{
    return w->nodes + (walk_delay_us(w->view) - w->began_us) / WALK_WORK_US;
}

/* `after`: where to go on, a path at or below `top`; empty: begin at `top` itself. */
void tree_walk_init(struct tree_walk *w, struct kv_view *v, struct bytes top,
                    struct bytes after);
void tree_walk_fini(struct tree_walk *w);

/* A node before its children: moves w->path on and reads what is there. `into` false: what is
 * below the node at hand is left out. False at the end. `n` borrows from the view. */
bool tree_walk_down(struct tree_walk *w, bool into, struct node *n);
/* The same, but a long climb returns WALK_CLIMBED and no node. To resume the walk later,
 * keep `has_left` with the path. A walk that begins at `top` climbs only as far as it has
 * descended, so it may use tree_walk_down(). */
enum walk_step tree_walk_step(struct tree_walk *w, bool into, struct node *n);

/* A node after its children, `top` last. Nothing may be deleted meanwhile. Also false if the way
 * to the next leaf exceeds WALK_DESCENT_BYTES_MAX or WALK_DESCENT_US_MAX. */
bool tree_walk_up(struct tree_walk *w);

/* How many nodes the subtree has and how many bytes of data, itself included; 0 when there is no
 * such node. Returns the work. If that exceeds work_max, the counts are of a part. */
uint64_t tree_count(struct kv_view *v, struct bytes top, uint64_t work_max, uint64_t *nodes,
                    uint64_t *bytes);

#endif
