/* stacks.h -- keeps the latest call stacks of a counter, and names what they have in common. */
#ifndef TESTS_FUZZ_COST_STACKS_H
#define TESTS_FUZZ_COST_STACKS_H

#include "core/base/bytes.h"

enum { STACKS_KEPT = 20, STACK_FRAMES_MAX = 48 };

struct stacks {
    struct stack {
        void *frames[STACK_FRAMES_MAX];
        int depth;
        const void *block;
    } kept[STACKS_KEPT];
    unsigned taken;
};

/* The stack of a `block` that has been freed is replaced first. `block` may be NULL. */
void stacks_take(struct stacks *s, const void *block);
/* For a timer's signal handler. Some assembly code of libc has wrong unwind tables, on which the
 * unwinder crashes. Such a sample is dropped. */
void stacks_take_interrupted(struct stacks *s);
/* Appends the functions that are in at least half of the stacks, innermost first, as
 * "name < caller < ...". It omits the fuzzer, core/base and core/kv. Needs addr2line. */
void stacks_describe(const struct stacks *s, struct buf *out);

#endif
