/* copy_follow.h -- keeps a cluster equal to a live ensemble until INT or TERM arrives.
 *
 * A recursive watch is set before the first walk, so each later change has an event. An event
 * only names a path, which is then read from both sides. The work that remains at the end
 * therefore depends on the latest changes, not on the size of the tree.
 *
 * ZooKeeper has no event for setACL, so a slow walk repeats in the background. It also does
 * not repeat the events that a disconnected client has missed, so every new connection begins
 * with a full walk. */
#ifndef CLI_IMPORT_EXPORT_COPY_FOLLOW_H
#define CLI_IMPORT_EXPORT_COPY_FOLLOW_H

#include "cli/import_export/copy_cluster.h"
#include "cli/import_export/copy_ensemble.h"
#include "cli/import_export/copy_tree.h"

/* Call after copy_begin(). Prints the summary, and returns the exit status. */
int copy_follow(struct copy *c, struct copy_ensemble *source, struct copy_cluster *cluster);

#endif
