/* deploy_workload.h -- a workload that puts, replaces, migrates, aborts, rolls back and removes
 * recipes and libraries while calls wait, clients write, sessions end and leaders crash.
 * deploy_model.h is the reference for these checks:
 *
 *     D1  Sources and histories are those of the deployments that succeeded.
 *     D2  The data is converted exactly once by each successful migration, and not at all by a
 *         failed one. No acknowledged write is lost.
 *     D3  No function, trigger or `cancel` runs on data of another version than its own.
 *     D4  `cancel` runs once for each withdrawn call whose function has run, and for no other. A
 *         trigger runs once for each change at the path that the current library names.
 *     D5  A call runs the sources that it began with, or those of the latest migration since.
 *     D6  A deployment is rejected exactly if it would break a recipe, skip or lower a data
 *         version, or interfere with a running migration.
 *     D7  Every migration ends by itself or by a rollback. */
#ifndef TESTS_SIM_DEPLOY_WORKLOAD_H
#define TESTS_SIM_DEPLOY_WORKLOAD_H

struct world;

/* Runs as a scenario. The seed selects all steps. */
void deploy_workload_run(struct world *w);

#endif
