/* handlers.h -- the functions that start the routes of routes.c. */
#ifndef CORE_SERVER_CLIENTS_HTTP_HANDLERS_H
#define CORE_SERVER_CLIENTS_HTTP_HANDLERS_H

#include "core/server/clients/http/exchange.h"

/* node_reads.c */
void route_get_node(struct exchange *x);
void route_history(struct exchange *x);
void route_add_etag(struct exchange *x, const msgpack_object *stat);
/* Packs the options of a read, except for `more` further ones. */
void route_put_read_options(const struct exchange *x, struct buf *out, uint32_t more);

/* node_writes.c */
void route_put_node(struct exchange *x);
void route_delete_node(struct exchange *x);
void route_transact(struct exchange *x);
/* Decodes {"base64": TEXT} into the empty `data`. False for any other value. */
bool route_read_base64(const msgpack_object *o, struct buf *data);

/* calls.c */
void route_call(struct exchange *x);
void route_query(struct exchange *x);
void route_acquire_lock(struct exchange *x);
void route_get_lock(struct exchange *x);
void route_renew_lease(struct exchange *x);
void route_release_lease(struct exchange *x);

/* openapi.c */
void route_openapi(struct exchange *x);

/* watch.c */
void route_watch(struct exchange *x);

#endif
