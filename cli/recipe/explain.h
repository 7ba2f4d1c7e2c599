/* explain.h -- shows what a call would do, and what a call logged. */
#ifndef CLI_RECIPE_EXPLAIN_H
#define CLI_RECIPE_EXPLAIN_H

#include "cli/common/ask.h"

/* Encodes the call's JSON arguments. They are given after the function name, either inline
 * or as a reference such as @FILE. The default is null. */
void explain_pack_arguments(struct ask *a);

/* Sends the call in `a` to `leader` for explanation, and passes the response to `fn`.
 * Returns 0 or an error code. */
int explain_ask(struct ask *a, struct remote *leader, remote_result_fn fn, void *ctx);

/* Asks the leader what the call in `a` would do, and prints the answer. The call must not have
 * been sent yet. Returns the exit status. */
int explain_run(struct ask *a);

/* Like ask_run(), but also prints the call's tx:log() output and failure to standard
 * error. */
int explain_run_logged(struct ask *a, remote_result_fn fn, void *ctx, struct buf *text);

#endif
