/* protocol.h -- the handler for ZooKeeper's client protocol (core/jute).
 *
 * Like a ZooKeeper server, it closes the connection when the protocol has no error for a
 * failure. docs/clients/zookeeper.md lists the differences from ZooKeeper. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_PROTOCOL_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_PROTOCOL_H

#include "core/server/clients/protocol.h"

extern const struct client_protocol ZOOKEEPER_PROTOCOL;

#endif
