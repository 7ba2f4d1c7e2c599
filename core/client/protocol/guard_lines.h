/* guard_lines.h -- the grants that enclose some code, as text.
 *
 * Each line, "CLUSTER TOKEN PATH", names one holder node. CLUSTER is the cluster's ID in hexadecimal,
 * so that the code can still write to another cluster. A restored cluster keeps its ID, and so rejects
 * the writes of jobs that began before the restore. */
#ifndef CORE_CLIENT_PROTOCOL_GUARD_LINES_H
#define CORE_CLIENT_PROTOCOL_GUARD_LINES_H

#include "core/rpc/rpc.h"

/* `tidelock lock`, `elect` and `queue work` pass their lines to a job in this variable. */
#define GUARDS_VARIABLE "TIDELOCK_GUARDS"

/* The value of the option `guard`, `fence` or `holding`, without its array header. */
struct guard_entries {
    struct buf packed;
    uint32_t count;
};

void guard_entries_add(struct guard_entries *list, struct bytes path, uint64_t token);
/* False: a line is malformed. `lines` may be NULL. */
bool guard_entries_add_lines(struct guard_entries *list, const char *lines);
/* Appends the option unless the list is empty, and frees the list. Returns the number of options. */
uint32_t guard_entries_take(struct guard_entries *list, const char *option,
                            struct buf *options);

#endif
