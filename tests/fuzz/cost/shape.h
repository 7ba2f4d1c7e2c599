/* shape.h -- the quantities of one input, and the nodes that its steps work on.
 *
 * An input has only a few families of nodes, so that its steps meet each other: one step
 * fills a family, another watches it, and a third changes or deletes all of it. */
#ifndef TESTS_FUZZ_COST_SHAPE_H
#define TESTS_FUZZ_COST_SHAPE_H

#include "tests/fuzz/requests/values.h"

#define SHAPE_ROOT "/a"

enum { FAMILIES = 2 };

/* Member i is the node DIRECTORY/iiiiiPADDING. It may start a chain of `depth` more nodes. */
struct family {
    struct buf directory, padding;
    uint32_t members, depth;
};

/* The current step's family, and the index of the next member or other distinct value. */
extern const struct family *shape_family;
extern uint32_t shape_cursor;
extern const struct value_amplifier SHAPE_AMPLIFIER;

void shape_choose(void);
void shape_begin_step(uint32_t family);

/* From 1 to `limit`: often close to the limit or to a simple fraction of it, because sums of
 * parts reach their limits there. Otherwise every order of magnitude is equally likely. */
uint32_t shape_amount(uint32_t limit);
void shape_put_repeated(struct buf *out, const char *unit, size_t times);
/* Appends the path of the node `level` steps down the chain of member `index`. */
void shape_put_member(struct buf *out, uint32_t index, uint32_t level);

#endif
