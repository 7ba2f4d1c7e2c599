/* deadlines.h -- scenarios 45 to 48, which sessions.c lists: the built-in recipes' features that
 * depend on time or on several locks. lifetimes.h has the rules for leases. */
#ifndef TESTS_SIM_SCENARIOS_DEADLINES_H
#define TESTS_SIM_SCENARIOS_DEADLINES_H

struct world;

/* 45: a holder hangs across a leader change, and loses its lock after its maximum hold time. */
void holder_outlasts_its_hold_time(struct world *w);
/* 46: two calls want the same locks in opposite orders, and a later call wants one of them. */
void several_locks_in_opposite_orders(struct world *w);
/* 47: an item outlasts its leases across a leader change, and becomes a dead letter. */
void failing_item_becomes_a_dead_letter(struct world *w);
/* 48: a member reports for a while, and falls silent across a leader change. */
void silent_member_is_marked_down(struct world *w);

#endif
