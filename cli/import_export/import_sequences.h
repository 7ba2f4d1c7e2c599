/* import_sequences.h -- restores the sequence counters of an imported file, so that new
 * sequential children follow the imported ones. */
#ifndef CLI_IMPORT_EXPORT_IMPORT_SEQUENCES_H
#define CLI_IMPORT_EXPORT_IMPORT_SEQUENCES_H

#include "cli/common/remote.h"
#include "cli/import_export/json_tree.h"

/* Call after the file's nodes exist. Returns 0, or an error code with remote->message. */
int import_sequences(const struct options *o, struct remote *remote,
                     const struct json_tree *tree);

#endif
