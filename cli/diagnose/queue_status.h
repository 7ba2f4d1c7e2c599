/* queue_status.h -- the summary of a queue, which `tidelock queue status` and `tidelock why` print. */
#ifndef CLI_DIAGNOSE_QUEUE_STATUS_H
#define CLI_DIAGNOSE_QUEUE_STATUS_H

#include "cli/common/remote.h"

/* Appends the result of queue.status for o->words[0]: a line of text, or with -o json an object.
 * Returns 0, or a code with remote->message. */
int queue_status_fetch(const struct options *o, struct remote *remote, struct buf *out);

#endif
