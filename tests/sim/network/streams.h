/* streams.h -- links with limited bandwidth, used when options.link_kbit is set.
 *
 * Each server has one connection to every other server: an ordered byte stream with
 * unlimited buffers, in which a large frame delays everything that was written after it.
 * Both ends run the server's own pacer, wire format and reassembly. A connection that loses
 * bytes, because of a partition or a crash, is replaced by a new one. */
#ifndef TESTS_SIM_STREAMS_H
#define TESTS_SIM_STREAMS_H

#include "core/paxos/types.h"

struct server;
struct world;

void streams_init(struct world *w);
void streams_fini(struct world *w);

void streams_send(struct server *from, uint32_t to, struct bytes frame);
/* For struct replica_io; `ctx` is the server. */
struct link_delay streams_delay(void *ctx, uint32_t to);
nodes_set streams_congested(void *ctx);

/* All bytes that were written to the link so far. */
uint64_t streams_carried(const struct world *w, uint32_t from, uint32_t to);

#endif
