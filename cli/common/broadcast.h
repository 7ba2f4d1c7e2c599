/* broadcast.h -- sends one request to every server or to the leader, for data that is
 * not replicated. */
#ifndef CLI_COMMON_BROADCAST_H
#define CLI_COMMON_BROADCAST_H

#include "cli/common/options.h"
#include "cli/common/remote.h"

/* Asks all of --servers and all members that these name; `fn` is called with each answer,
 * and with each page of one that has a `next`. Returns 0 when one answered at least, else
 * the exit status, and it was told. */
int broadcast_request(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx);

/* The same without a word about errors; how many answered, -1: --servers cannot be read. */
int broadcast_receive(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx);

/* Opens the server that leads, and no other. Returns 0, or the exit status, and it was
 * told; remote_close() is due after 0 only. */
int broadcast_open_leader(const struct options *o, struct remote *remote);

#endif
