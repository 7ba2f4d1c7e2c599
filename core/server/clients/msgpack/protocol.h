/* protocol.h -- the handler for the native protocol, MessagePack-RPC (core/rpc).
 * requests.h decodes requests; answers.h, hello.h and inspect.h encode responses. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_PROTOCOL_H
#define CORE_SERVER_CLIENTS_MSGPACK_PROTOCOL_H

#include "core/server/clients/protocol.h"

extern const struct client_protocol MSGPACK_PROTOCOL;

#endif
