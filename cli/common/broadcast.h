/* broadcast.h -- sends one request to every server or to the leader, for data that is
 * not replicated. */
#ifndef CLI_COMMON_BROADCAST_H
#define CLI_COMMON_BROADCAST_H

#include "cli/common/options.h"
#include "cli/common/remote.h"

/* Queries the servers in --servers and every member that they report. Calls `fn` for each page
 * of each response. Returns 0 if at least one server responded and none denied the request.
 * Otherwise prints the error and returns the exit status. */
int broadcast_request(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx);

/* Like broadcast_request(), but for optional data, so it prints no errors. Returns the number
 * of servers that responded, or -1 if --servers is invalid. */
int broadcast_receive(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx);

/* Connects to the leader only. Returns 0, or prints the error and returns the exit
 * status. Call remote_close() only after success. */
int broadcast_open_leader(const struct options *o, struct remote *remote);

#endif
