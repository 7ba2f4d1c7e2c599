/* grant_stop.h -- a recipe's request that the holder of a watched grant stop. It is in grant.c. */
#ifndef CORE_CLIENT_PROTOCOL_GRANT_STOP_H
#define CORE_CLIENT_PROTOCOL_GRANT_STOP_H

#include "core/client/protocol/core.h"

/* `fn` is called at most once, with the `ctx` of the watch, which it may free. */
void client_grant_on_stop(struct client_grant *g, void (*fn)(void *ctx));

/* For the core itself: handles the notification `grant_stopping`. */
void grants_stopping_came(struct client_core *c, const msgpack_object *params);

#endif
