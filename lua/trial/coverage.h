/* coverage.h -- records which lines of one recipe have run.
 *
 * The lines that count are those with code in the recipe's functions. Top-level code always runs
 * when the recipe is loaded, and a line with only `end` may hold an unreachable return. */
#ifndef LUA_TRIAL_COVERAGE_H
#define LUA_TRIAL_COVERAGE_H

#include "lua/sandbox/sandbox.h"

struct coverage {
    struct line_observer observer;
    struct bytes name, source; /* borrowed */
    uint8_t *is_missing;       /* by line number */
    size_t lines, total, missing;
};

void coverage_init(struct coverage *c, struct bytes name, struct bytes source);
void coverage_fini(struct coverage *c);
/* Appends a summary line and, if `with_source`, each line that has not run. */
void coverage_report(const struct coverage *c, bool with_source, struct buf *out);

#endif
