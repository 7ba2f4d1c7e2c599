/* local_peer.h -- identifies the account at the other end of a Unix socket. */
#ifndef CORE_SERVER_NET_LOCAL_PEER_H
#define CORE_SERVER_NET_LOCAL_PEER_H

#include <stdbool.h>

/* Whether the peer is root or this process's own account. False if that cannot be proven. */
bool local_peer_is_trusted(int fd);

#endif
