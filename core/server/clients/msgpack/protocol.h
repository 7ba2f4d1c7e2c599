/* protocol.h -- our own protocol: MessagePack-RPC (core/rpc). What a request becomes is
 * in requests.h, what it is answered with in answers.h, hello.h and inspect.h. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_PROTOCOL_H
#define CORE_SERVER_CLIENTS_MSGPACK_PROTOCOL_H

#include "core/server/clients/protocol.h"

extern const struct client_protocol MSGPACK_PROTOCOL;

#endif
