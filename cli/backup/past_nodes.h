/* past_nodes.h -- the nodes of a past state that a restore brings back, as the source of an import.
 *
 * It omits what belongs to sessions: ephemeral nodes, lock delays, and the directories that
 * recipes create for them. A restore of / also leaves /tidelock and /zookeeper alone. */
#ifndef CLI_BACKUP_PAST_NODES_H
#define CLI_BACKUP_PAST_NODES_H

#include "cli/backup/past_state.h"
#include "cli/import_export/import_plan.h"
#include "core/tree/legacy_acls.h"
#include "core/tree/walk.h"

struct past_nodes {
    struct past_state *state;
    struct tree_walk walk;
    struct legacy_acls acls;
    bool descends; /* into the node that was returned last */
};

void past_nodes_init(struct past_nodes *p, struct past_state *state);
void past_nodes_fini(struct past_nodes *p);
bool past_nodes_next(void *ctx, struct import_node *node); /* for struct import_plan */

#endif
