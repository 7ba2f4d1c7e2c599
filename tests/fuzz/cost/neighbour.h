/* neighbour.h -- a second user, whose small work must not wait for the busy user's backlog. */
#ifndef TESTS_FUZZ_COST_NEIGHBOUR_H
#define TESTS_FUZZ_COST_NEIGHBOUR_H

void neighbour_prepare(void); /* its permissions and neighbour.lua */
void neighbour_check(void);   /* once; reports a finding if some of its work is late */

#endif
