/* top_groups.h -- `tidelock top --by paths` and `--by recipes`: the paths and recipes
 * that get the most requests. */
#ifndef CLI_DIAGNOSE_TOP_GROUPS_H
#define CLI_DIAGNOSE_TOP_GROUPS_H

#include "cli/common/options.h"
#include "core/base/bytes.h"

struct top_group {
    char name[140];
    uint64_t asked_s;
    /* For a recipe, the microseconds of the leader's time that it uses per second. */
    uint64_t work_us_s;
};

struct top_groups {
    struct buf
        list; /* An array of struct top_group, with the most requested group first. */
    struct buf before; /* The counters of the recipes at the previous sample. */
    uint64_t at_ms;    /* The time of the latest sample. */
};

/* Both functions return 0, or print the error and return the exit status. top_groups_recipes()
 * waits a second between its two samples. */
int top_groups_paths(const struct options *o, struct top_groups *p);
int top_groups_recipes(const struct options *o, struct top_groups *p);
void top_groups_fini(struct top_groups *p);

#endif
