/* hello.h -- describes the server and its cluster: the responses to `hello` and
 * `status`, and membership notifications for clients that requested them in `hello`. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_HELLO_H
#define CORE_SERVER_CLIENTS_MSGPACK_HELLO_H

#include "core/rpc/rpc.h"
#include "core/server/clients/service.h"

/* What a client is told that asks for something else first. */
#define HELLO_FIRST                                                                        \
    "the first request on a connection must be hello: send [0, 1, \"hello\", []]. "        \
    "`tidelockd --print-protocol` describes the protocol"

/* Answers, and marks the connection as greeted when the two sides fit. */
void greet_hello(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                 struct buf *out);
void greet_status(struct conn *c, uint32_t msgid, struct buf *out);
void greet_recipe_stats(const struct conn *c, uint32_t msgid, struct buf *out);
/* Tells the connections that want it when the members' list has changed since. */
void greet_turn(struct service *s, void *all);

enum { PLACEMENT_FIELDS = 2 };
void put_placement(struct buf *out, const struct placement *p);

#endif
