/* teams.h -- loads that are aimed at the queues and the paths that the neighbour uses. */
#ifndef TESTS_FUZZ_COST_TEAMS_H
#define TESTS_FUZZ_COST_TEAMS_H

#include "tests/fuzz/requests/client.h"

/* Each of many users queues one call after a change of their role. */
void queued_crowd(struct client *c);
/* The user has many triggers beside or above a directory of the neighbour, and no access to it. */
void foreign_triggers(struct client *c);
/* The end of the neighbour's session fires a trigger that needs another prefetch in each attempt. */
void waiting_trigger(struct client *c);
/* The neighbour's calls wait in the user's recipe, which then becomes slow. */
void called_function(struct client *c);
/* The user's calls have many paths, and their guard makes them wait for the neighbour's node too. */
void guarded_calls(struct client *c);

#endif
