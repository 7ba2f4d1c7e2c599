/* protocol.h -- ZooKeeper's client protocol: core/jute as bytes, and what its servers
 * do for clients that know no other way out, which is to close the connection.
 * docs/clients/zookeeper.md has what differs from them. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_PROTOCOL_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_PROTOCOL_H

#include "core/server/clients/protocol.h"

extern const struct client_protocol ZOOKEEPER_PROTOCOL;

#endif
