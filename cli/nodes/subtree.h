/* subtree.h -- `tidelock delete --recursive`: in one transaction, or in steps. */
#ifndef CLI_NODES_SUBTREE_H
#define CLI_NODES_SUBTREE_H

#include "cli/common/options.h"

int subtree_delete(const struct options *o); /* the exit status */

#endif
