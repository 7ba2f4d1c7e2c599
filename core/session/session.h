/* session.h -- sessions and exactly-once, as cells.
 *
 * A session is a lease of a client on the service, apart from any TCP connection: id (the
 * zxid that opened it), secret, timeout. Each write of a session bears a number `seq`, 1, 2,
 * 3, ...; its result is stored in the same transaction as its effects, so that a repeated
 * request, on any server, after any failure, gets the first result. `ack` says that the
 * client has all results up to it: they are dropped, and the mark stays.
 *
 * Cell 's' id:  version u8 (1) | timeout_ms | secret | last (highest seq resolved) | ack,
 *               the numbers as u64, so that a session's cell never changes its size. A
 *               timeout of 0: it is over, though not all of its nodes are gone yet.
 *               Version 2, from level 3 on, appends ack_high | result_bytes. A session that
 *               is older than that level gets version 2 with its first SESSION_ACK
 * Cell 'r' id seq:  the result's bytes (core/machine/result.h); of a call that still waits
 *                   0x00 and, as u64, the zxid of its first commit: no result begins so
 *
 * Cell 'w' id:  the name of the user who opened it; from level 2 on, and if it has one. From
 *               level 3 on, a user with a key is followed by 0x00 and the key number as u64
 * Cell 'x' id:  the exceptions of a selective acknowledgement, as ascending u64. A call that
 *               waits keeps `ack` from advancing, so the client acknowledges everything up to
 *               `ack_high` except these. Entries at or below `ack` mean nothing
 * Cell 'u' name:  u64, the sum of session_excess() over the user's sessions; absent when 0
 *
 * Pure. Invariants: S1 ack <= ack_high <= last. S2 no 'r' cell at or below ack, none above last. S3 no
 * 'r' and no 'e' cell of a session without an 's' cell. S4 the 'x' cell exists exactly while
 * ack < ack_high, and lists every 'r' cell up to ack_high. S5 result_bytes and the 'u' cells
 * equal what is stored. S6 every number up to last that is not acknowledged has an 'r' cell, so
 * a result can be deleted without being read. */
#ifndef CORE_SESSION_SESSION_H
#define CORE_SESSION_SESSION_H

#include "core/base/limits.h"
#include "core/kv/pause.h"
#include "core/tree/op.h"
#include "core/tree/tree.h"
#include "core/tree/tx.h"

struct session {
    uint64_t id;
    uint64_t timeout_ms;
    uint64_t lease_bound_ms; /* lease.h; the cell stores its sum with timeout_ms */
    uint64_t last, ack, ack_high;
    bool counted;          /* its cell has version 2 */
    uint64_t result_bytes; /* session_result_cost() of all stored results; 0 unless counted */
    uint8_t secret[SESSION_SECRET_BYTES];
};

/* False when there is none, or its end has begun. A cell that does not decode stops the
 * process (CHECK), as for node_read(). */
bool session_read(struct kv_view *v, uint64_t id, struct session *s);

/* Whose it is from now on; whose it is, "" of one that was opened without a name. Borrowed. */
void session_own(struct kv_overlay *o, uint64_t zxid, uint64_t id, struct bytes user,
                 uint64_t key);
struct bytes session_user(struct kv_view *v, uint64_t id);
/* The number of the key that opened the session, or 0 if none was recorded. */
uint64_t session_key(struct kv_view *v, uint64_t id);

/* SESSION_OPEN, SESSION_END and SESSION_CLOSE: their effect on the cells. End drops the 'r'
 * cells; close the 's' cell too: the ephemerals were deleted by ops before it. */
void session_apply(struct kv_overlay *o, const struct tree_context *c, const struct op *op);

/* The leader builds an open: the session's id is t->zxid. ERR_BAD_PARAMS when the secret is
 * not of SESSION_SECRET_BYTES. */
int session_open(struct tx *t, uint64_t timeout_ms, struct bytes secret);

/* ... and a close: DELETEs of the ephemerals, then the SESSION_CLOSE: 0. When there are more
 * than nodes_max (large ones count as several), or than one transaction takes, as many go, and
 * ERR_PENDING: from then on the session is over for all who ask, and the same again ends more
 * of it. `last`: the path that went last, empty at first, so that nobody passes the marks of
 * those before it again. `expired`: nobody asked for it, so nodes with a linger leave another in their place.
 * ERR_SESSION_EXPIRED when nothing is left of such a session. It may give way: tx_is_put_off(). */
int session_close(struct tx *t, uint64_t id, bool expired, uint64_t nodes_max,
                  struct buf *last);

/* Deletes nodes of a session that is over, like session_close() but in another order. `paths` has
 * each as buf_put_bytes(); those that it no longer owns are skipped. Returns how many bytes of
 * `paths` are done. */
size_t session_release(struct tx *t, uint64_t id, bool expired, uint64_t nodes_max,
                       struct bytes paths);

/* Marks a live session as over and deletes no node yet; session_close() does the rest. */
void session_mark_ended(struct tx *t, uint64_t id);

/* What to do with request (id, seq), which acknowledges up to `ack`. Consults what `v`
 * shows: on the leader that is the newest state, unchosen results included. */
enum session_verdict {
    SESSION_NEW = 1,      /* the next one: resolve it */
    SESSION_REPEATED,     /* its result is stored: answer that one */
    SESSION_WAITING,      /* resolved before, still waits: attach to the waiting call */
    SESSION_GAP,          /* one before it has not been seen: hold it */
    SESSION_ACKNOWLEDGED, /* its result was dropped: refuse */
    SESSION_OVER,         /* no such session */
    SESSION_FULL,         /* too many results kept: the client must acknowledge */
};
enum session_verdict session_judge(struct kv_view *v, uint64_t id, uint64_t seq,
                                   uint64_t ack);
/* The same for a session that the caller has read. */
enum session_verdict session_judge_live(struct kv_view *v, const struct session *s,
                                        uint64_t seq, uint64_t ack);

/* The stored result; false when there is none. Borrowed. */
bool session_result(struct kv_view *v, uint64_t id, uint64_t seq, struct bytes *result);

/* Of a call that waits: the zxid of its first commit, which says which version of a recipe
 * it goes on with; 0 when it has a result or was never seen. */
uint64_t session_began(struct kv_view *v, uint64_t id, uint64_t seq);
/* The cell of a call that waits since `zxid`. Recorded as a result, it replaces an earlier one. */
enum { SESSION_MARKER_BYTES = 1 + 8 };
struct bytes session_marker(uint8_t room[SESSION_MARKER_BYTES], uint64_t zxid);

/* The leader's pending state does not delete acknowledged results that lie below it, because apply
 * will. No lookup reaches them, as each first compares its seq with `ack`. S2 and S3 hold after apply. */
enum session_layer { SESSION_APPLIED = 1, SESSION_PENDING };

struct session_drops {
    uint64_t count;
    uint64_t cost;  /* for every server (tx_meter.h) */
    uint64_t reads; /* of results, which a follower may not have cached */
};

/* Records that seq was resolved, with its result (ptr NULL: the call waits) and drops
 * results up to `ack`, which is cut to what is legal (never past seq - 1). A result that
 * was acknowledged before it came is not kept. Applied by leader and replicas alike. Nothing
 * when the session is over. */
struct session_drops session_record(struct kv_overlay *o, uint64_t zxid, uint64_t id, uint64_t seq,
                                    uint64_t ack, struct bytes result, enum session_layer layer);

/* The leader builds a selective acknowledgement for a live session, at level 3 or above: the
 * client has every result up to `through`, except those in the list. A list holds ascending
 * sequence numbers as u64, SESSION_EXCEPT_MAX at most. */
enum { SESSION_SEQ_BYTES = 8 };
void session_ack(struct tx *t, uint64_t id, uint64_t through, struct bytes except);
bool session_list_is_valid(struct bytes list);

/* How many results an acknowledgement up to `ack` has to look at, at most. */
uint64_t session_results_in(struct kv_view *v, const struct session *s, uint64_t ack);
/* Whether session_record() reads the results up to `ack` for their size. It need not if none stays,
 * and neither does the end of a session. A selective acknowledgement always reads them. */
bool session_ack_reads(const struct session *s, uint64_t ack);
/* Reads the results that an acknowledgement would drop into the cache, because every replica drops
 * them without yielding. `budget` may be NULL. */
enum session_read_end {
    SESSION_READ_ALL = 1,
    SESSION_READ_PART, /* they exceed SESSION_ACK_BYTES_AIM, so `through` was lowered */
    SESSION_READ_MANY, /* the same for SESSION_ACK_COUNT_MAX; only if counted, with a budget */
    SESSION_READ_GAVE_WAY,
};
enum session_read_end session_read_results(struct kv_view *v, const struct session *s,
                                           uint64_t *through, struct bytes except,
                                           const struct io_budget *budget);
/* The bytes that a stored result of this length is counted as. */
uint64_t session_result_cost(size_t len);
/* What is left of s->result_bytes once request `seq` has brought its `ack`. */
uint64_t session_bytes_after(struct kv_view *v, const struct session *s, uint64_t seq,
                             uint64_t ack);
/* The part of a session's result bytes that counts against its user's share. */
uint64_t session_excess(uint64_t result_bytes);
uint64_t session_user_excess(struct kv_view *v, struct bytes user);

/* It is over, and some of its nodes are left. */
bool session_is_ending(struct kv_view *v, uint64_t id);
/* The next session behind `*id`, those included whose end has begun; 0 starts. */
bool session_next(struct kv_view *v, uint64_t *id);
/* The same, but it may pause at the ID of a deleted session. */
enum kv_step session_next_step(struct kv_view *v, uint64_t *id);

/* S1..S6 over the whole state. */
void session_check(struct kv_view *v);

#endif
