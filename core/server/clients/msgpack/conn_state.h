/* conn_state.h -- the MessagePack handler's state for each connection and for the whole
 * server. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_CONN_STATE_H
#define CORE_SERVER_CLIENTS_MSGPACK_CONN_STATE_H

#include "core/rpc/small.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/backups.h"
#include "core/server/clients/msgpack/requests.h"

struct msgpack_conn {
    struct rpc_scan scan;
    bool oversized; /* the first message in the input is too large (oversized.h) */
    bool wants_members;
    bool wants_packed_stat;
    bool lacks_lineage; /* `hello` could not name the cluster yet */
    uint8_t proto;      /* the protocol version, after the handshake */
};

struct msgpack_all {
    struct requests requests;
    uint64_t members_told; /* the version of the member list that clients were last sent */
    bool some_lack_lineage;
    struct rpc_small small;
    bool is_small;            /* The current message is already decoded in `small`. */
    msgpack_zone zone;        /* Holds a decoded message that is not in `small`. */
    struct rpc_values values; /* the values of the current message */
    struct buf scratch;
    struct backups backups;
};

static inline struct msgpack_conn *msgpack_conn_of(struct conn *c)
{
    return (struct msgpack_conn *) (void *) c->own;
}

#endif
