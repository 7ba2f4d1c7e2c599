/* tx_inside.h -- what tx.c and line.c share of the functions of `tx`; nobody else includes
 * it. All raise faults, so no caller may own memory. */
#ifndef LUA_API_TX_INSIDE_H
#define LUA_API_TX_INSIDE_H

#include "core/kv/kv.h"
#include "lua/api/tx.h"

struct tx_run *tx_run_of(lua_State *L); /* of the object at 1 */
struct bytes tx_path_at(lua_State *L, int index);
struct bytes tx_child_at(lua_State *L, int index); /* not the root */
struct bytes tx_data_at(lua_State *L, int index);  /* none and nil are null */
void tx_raise_if(lua_State *L, int err, int path_index);
void tx_raise_no_session(lua_State *L, int path_index);
void tx_put_id(lua_State *L, const struct tx_run *run, struct buf *out); /* appends */

/* Pays for one read, or `count` writes; and for what the reads before it had to fetch. */
void tx_charge_read(lua_State *L, struct tx_run *run, uint64_t fuel);
void tx_charge_writes(lua_State *L, struct tx_run *run, uint64_t count);
/* Pays for looking up each ancestor of a long path, as a create with missing parents does. */
void tx_charge_ancestors(lua_State *L, struct bytes path);

void tx_allow_overdraft(struct tx_run *run, enum overdraft wanted); /* in tx_overdraft.c */

/* Lock delays, in tx_delays.c. */
/* The function was told of a delay, or with 0 that there is none. */
void delays_note_seen(struct tx_run *run, uint64_t left_ms);
/* The function has found no node at `path`, or has counted or listed its children. */
void delays_note_read(lua_State *L, struct tx_run *run, struct bytes path, bool is_directory);
/* Returns only if `path` may be granted now. */
void delays_enforce(lua_State *L, struct tx_run *run, struct bytes path);

/* The time until the lease of the node expires, or -1 if it has none. In tx_lease.c. */
int64_t tx_lease_left_ms(struct tx *t, struct bytes path);

/* Pushes the path of the child of `parent` next to run->name, or nil. */
int tx_push_neighbour(lua_State *L, struct tx_run *run, struct bytes parent,
                      enum kv_direction direction);

/* The methods that read, in tx_reads.c. */
int tx_object_now(lua_State *L);
int tx_object_clock(lua_State *L);
int tx_object_exists(lua_State *L);
int tx_object_count(lua_State *L);
int tx_object_get(lua_State *L);
int tx_object_stat(lua_State *L);
int tx_object_children(lua_State *L);
int tx_object_each(lua_State *L);
int tx_object_first(lua_State *L);
int tx_object_last(lua_State *L);
int tx_object_next(lua_State *L);
int tx_object_previous(lua_State *L);
int tx_object_find(lua_State *L);
int tx_object_owned(lua_State *L);
/* Pushes tx:stat() for the object at this stack index, with the upvalues that it needs. */
void tx_push_stat_method(lua_State *L, int object);

/* The queue of waiting calls, in line.c. */
/* Finds the first child of a short queue without a seek, and needs no permission. `node` is the
 * queue's node, and becomes the child's; `path` gets the child's path. False: a seek is needed. */
bool line_find_first(struct kv_view *v, struct bytes queue, struct node *node, struct buf *path);
int tx_object_place(lua_State *L);
int tx_object_enter(lua_State *L);
int tx_object_leave(lua_State *L);
int tx_object_take_turn(lua_State *L);
int tx_object_waiters(lua_State *L);
int tx_object_waiting(lua_State *L);

int tx_object_check_kind(lua_State *L); /* in kinds.c */
int tx_object_claim(lua_State *L);      /* in kinds.c */
int tx_object_reserve(lua_State *L); /* in nesting.c */
int tx_object_delay(lua_State *L);   /* in tx_delays.c */
int tx_object_granted(lua_State *L); /* in tx_granted.c */
int tx_object_grant(lua_State *L);   /* in tx_grant.c */
int tx_object_release(lua_State *L); /* in tx_grant.c */
int tx_object_revoke(lua_State *L);  /* in tx_grant.c */
int tx_object_remaining(lua_State *L); /* in tx_grant.c */
int tx_object_overdraft(lua_State *L); /* in tx_overdraft.c */
int tx_object_fuel(lua_State *L);    /* in tx_timers.c */
int tx_object_later(lua_State *L);   /* in tx_timers.c */
int tx_object_lease(lua_State *L);   /* in tx_lease.c */
int tx_object_require_level(lua_State *L); /* in tx_lease.c */
int tx_object_page(lua_State *L);    /* in tx_page.c */
int tx_object_free_number(lua_State *L); /* in tx_free_number.c */
int tx_object_count_holders(lua_State *L); /* in tx_count_holders.c */

#endif
