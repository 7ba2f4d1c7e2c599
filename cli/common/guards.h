/* guards.h -- the guards of a command's writes: those of --guard, and those of the enclosing
 * `tidelock lock`, `elect` and `queue work` commands.
 *
 * The enclosing grants are listed in the environment, as guard_lines.h describes. */
#ifndef CLI_COMMON_GUARDS_H
#define CLI_COMMON_GUARDS_H

#include "cli/common/remote.h"
#include "core/client/protocol/guard_lines.h"

/* Appends this process's lines of the variable, and then the line of one more holder node. */
void guards_put_inherited(struct buf *lines);
void guards_put_line(struct buf *lines, const struct remote *remote, struct bytes path,
                     uint64_t token);

/* Appends the option `guard`, if the write needs it, and counts it in `options_count`. Returns 0, or
 * an error with its text in remote->message. */
int guards_pack_option(const struct options *o, struct remote *remote, struct buf *options,
                       uint32_t *options_count);
/* The same for the option `holding` of a wait, so that the servers can detect a deadlock. */
int guards_pack_holding(struct remote *remote, struct buf *options,
                        uint32_t *options_count);

#endif
