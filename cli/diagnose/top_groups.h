/* top_groups.h -- `tidelock top --by paths` and `--by recipes`: the paths and recipes
 * that get the most requests. */
#ifndef CLI_DIAGNOSE_TOP_GROUPS_H
#define CLI_DIAGNOSE_TOP_GROUPS_H

#include "cli/common/options.h"
#include "core/base/bytes.h"

struct top_group {
    char name[140];
    uint64_t asked_s;
    uint64_t work_us_s; /* recipes: of the leader's time */
};

struct top_groups {
    struct buf list;   /* of struct top_group, the most asked first */
    struct buf before; /* recipes: what they had done at the last look, */
    uint64_t at_ms;    /* which was then */
};

/* Takes a second for recipes. Returns 0, or the exit status, and it was told. */
int top_groups_paths(const struct options *o, struct top_groups *p);
int top_groups_recipes(const struct options *o, struct top_groups *p);
void top_groups_fini(struct top_groups *p);

#endif
