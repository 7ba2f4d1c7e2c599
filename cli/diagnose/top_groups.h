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
    struct buf list;   /* of struct top_group, most requested first */
    struct buf before; /* recipes: their counters at the previous sample */
    uint64_t at_ms;    /* the time of that sample */
};

/* For recipes, this takes a second. Returns 0, or prints the error and returns the exit
 * status. */
int top_groups_paths(const struct options *o, struct top_groups *p);
int top_groups_recipes(const struct options *o, struct top_groups *p);
void top_groups_fini(struct top_groups *p);

#endif
