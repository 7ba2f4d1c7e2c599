/* session_cell.h -- what session.c and results.c share. No other file includes it. */
#ifndef CORE_SESSION_SESSION_CELL_H
#define CORE_SESSION_SESSION_CELL_H

#include "core/kv/place.h"
#include "core/session/session.h"

/* Also finds a session that has ended but still owns nodes. */
bool session_cell_read(struct kv_view *v, uint64_t id, struct session *s);
void session_cell_put(struct kv_overlay *o, const struct session *s, uint64_t zxid);
/* The same in parts, for a caller that has the cell's place. */
void session_cell_decode(struct bytes cell, uint64_t id, struct session *s);
void session_cell_put_at(struct kv_overlay *o, const struct kv_place *at,
                         const struct session *s, uint64_t zxid);

/* Deletes every stored result of the session. The caller stores or deletes `s`. */
void results_drop_all(struct kv_overlay *o, uint64_t zxid, struct session *s);
/* Returns the bytes of the results that it has read. */
uint64_t results_apply_ack(struct kv_overlay *o, uint64_t zxid, const struct op *op);
void results_check(struct kv_view *v);

#endif
