/* nodes.h -- reads and writes single nodes for `tidelock deploy install`. */
#ifndef CLI_DEPLOY_NODES_H
#define CLI_DEPLOY_NODES_H

#include "cli/common/options.h"

/* Appends the node's data as the contacted server has it, which needs no leader. Returns false,
 * without a message, if the node or the server is missing. */
bool nodes_peek(const struct options *o, const char *path, struct buf *data);
/* Creates or sets the node. Prints any error, and returns the exit status. */
int nodes_store(const struct options *o, const char *path, struct bytes data);

#endif
