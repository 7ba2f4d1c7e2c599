/* explain.h -- shows what a call would do, and what a call logged. */
#ifndef CLI_RECIPE_EXPLAIN_H
#define CLI_RECIPE_EXPLAIN_H

#include "cli/common/ask.h"

/* Encodes the command's second word, or its substitute, as the arguments of a call. */
void explain_pack_arguments(struct ask *a);

/* Sends the call in `a` to `leader` for explanation, and passes the response to `fn`.
 * Returns 0 or an error code. */
int explain_ask(struct ask *a, struct remote *leader, remote_result_fn fn, void *ctx);

/* Has the leader explain the unsent call in `a` instead of running it, and prints the
 * result. Returns the exit status. */
int explain_run(struct ask *a);

/* Like ask_run(), but also prints the call's tx:log() output and failure to standard
 * error. */
int explain_run_logged(struct ask *a, remote_result_fn fn, void *ctx, struct buf *text);

#endif
