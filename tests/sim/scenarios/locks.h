/* locks.h -- scenarios 42 and 43, which sessions.c lists. lifetimes.h has their rules. */
#ifndef TESTS_SIM_SCENARIOS_LOCKS_H
#define TESTS_SIM_SCENARIOS_LOCKS_H

struct world;

/* 42: each way to remove another session's grant, with the next acquire right after it. */
void grant_removed_by_others(struct world *w);
/* 43: of three locks one is unused, one is used again, and one gets a client's node. */
void unused_locks_leave_nothing(struct world *w);

#endif
