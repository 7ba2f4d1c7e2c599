/* stats.h -- statistics of the connections between servers, for status reports and
 * metrics. */
#ifndef CORE_SERVER_PEERS_STATS_H
#define CORE_SERVER_PEERS_STATS_H

#include "core/server/peers/peers.h"

struct peer_stats {
    bool to, from; /* a connection exists in this direction */
};

struct peer_stats peers_stats(const struct peers *p, uint32_t node);
/* Formats the IDs of the initial members that this server has not contacted yet, such as "2,
 * 3". */
void peers_missing(const struct peers *p, char *text, size_t size);

#endif
