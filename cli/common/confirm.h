/* confirm.h -- asks the operator before a command changes something. */
#ifndef CLI_COMMON_CONFIRM_H
#define CLI_COMMON_CONFIRM_H

#include "cli/common/options.h"

/* Asks on the terminal `fd`. Returns 0 after a yes. Otherwise it reports that nothing was changed, and
 * returns the exit status. */
int confirm_ask(const struct options *o, int fd);

/* Appends the command line, with `change` after the first argument and with the flags that matter. */
void confirm_put_command(struct buf *out, const struct options *o, const char *change);
/* For an undo that has chosen `change` by itself, and would choose another one when it is repeated. It
 * prints the command that names the change, and asks if standard input is a terminal. Close the
 * session first, because nothing renews it meanwhile. Returns like confirm_ask(). */
int confirm_undo(const struct options *o, const char *change);

#endif
