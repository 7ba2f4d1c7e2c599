/* msgpack_wire.h -- our own protocol: MessagePack-RPC (core/rpc). What a request becomes is
 * in requests.h, what it is answered with in answers.h, greet.h and inspect.h. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_MSGPACK_WIRE_H
#define CORE_SERVER_CLIENTS_MSGPACK_MSGPACK_WIRE_H

#include "core/server/clients/wire.h"

extern const struct client_wire MSGPACK_WIRE;

#endif
