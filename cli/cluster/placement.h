/* placement.h -- prints a server's zone and leader priority for `status` and `member list`. */
#ifndef CLI_CLUSTER_PLACEMENT_H
#define CLI_CLUSTER_PLACEMENT_H

#include "core/base/bytes.h"

#define PLACEMENT_HEADINGS " priority zone"

void placement_put_columns(struct buf *text, struct bytes zone, uint64_t lead_priority);
/* Appends two members to a JSON object, unless both settings have their defaults. */
void placement_put_json(struct buf *text, struct bytes zone, uint64_t lead_priority);

#endif
