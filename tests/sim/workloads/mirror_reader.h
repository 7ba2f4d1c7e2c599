/* mirror_reader.h -- one client with a linearizable mirror; see mirror_workload.h. */
#ifndef TESTS_SIM_MIRROR_READER_H
#define TESTS_SIM_MIRROR_READER_H

#include "core/kv/kv.h"
#include "tests/sim/world/base.h"

/* The paths of a subtree with their mzxids. Equal sums mean equal contents. */
struct subtree_copy {
    struct kv_overlay nodes;
    uint64_t sum;
};

void subtree_copy_put(struct subtree_copy *c, struct bytes path,
                      uint64_t mzxid); /* 0 deletes */

struct mirror_reader;

/* `root` and `truth` are borrowed. */
struct mirror_reader *mirror_reader_new(struct world *w, uint32_t id, const char *root,
                                        const struct subtree_copy *truth);
void mirror_reader_free(struct mirror_reader *r);
bool mirror_reader_holds_lease(const struct mirror_reader *r);

#endif
