/* tx_versions.h -- V3 of visibility.h for the kept versions of a configuration.
 *
 * The rules deny them to a mere reader. Through a recipe, that reader gets the current and the recent
 * ones. The others do not exist for it, as if they had been dropped. */
#ifndef CORE_TREE_TX_VERSIONS_H
#define CORE_TREE_TX_VERSIONS_H

#include "core/tree/tx.h"

enum version_access { VERSION_BY_RULES, VERSION_IS_RECENT, VERSION_IS_WITHHELD };

/* VERSION_BY_RULES for any other path, and for a user who is no mere reader. */
enum version_access tx_version_access(struct tx *t, struct bytes path);

#endif
