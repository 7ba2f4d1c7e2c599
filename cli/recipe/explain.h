/* explain.h -- what a call would do, and what it said while it did it. */
#ifndef CLI_RECIPE_EXPLAIN_H
#define CLI_RECIPE_EXPLAIN_H

#include "cli/common/ask.h"

/* The second word of the command, or what stands in its place, as the arguments of a call.
 */
void explain_pack_arguments(struct ask *a);

/* The leader, whose connection this is, tells `fn` what the call in `a` would do. 0 or a
 * code. */
int explain_ask(struct ask *a, struct remote *leader, remote_result_fn fn, void *ctx);

/* The call in `a`, not sent yet, is explained by the leader instead of run, and that is
 * printed. Returns the exit status. */
int explain_run(struct ask *a);

/* As ask_run(); what the call gave to tx:log(), and how it failed, goes to standard error.
 */
int explain_run_logged(struct ask *a, remote_result_fn fn, void *ctx, struct buf *text);

#endif
