/* stored_results.c -- the leader's decisions about stored results: whether a session may
 * store one more, and selective acknowledgements. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/txn/shares.h"
#include "core/resolver/txn/state.h"
#include "core/session/session.h"

/* The result of a delete, a release or a cancellation fits in this many bytes. */
enum { SMALL_RESULT_BYTES = 256 };

/* What the user's sessions hold beyond their free bytes. A session without a user counts
 * alone. */
static uint64_t excess_held(struct resolver *r, const struct session *s)
{
    const struct bytes user = session_user(&r->pending.view, s->id);

    if (user.len == 0) return session_excess(s->result_bytes);
    return session_user_excess(&r->pending.view, user);
}

/* Releases, deletes and the end of a waiting call must work whatever the user holds. Any rejected
 * request can be resent like such a call, so on a full disk that exemption has a limit. */
static bool frees_something(struct resolver *r, const struct session *s, uint64_t seq,
                            size_t len)
{
    if (len > SMALL_RESULT_BYTES) return false;
    if (r->tx.tally.nodes < r->tally.nodes) return true;
    return seq <= s->last &&
           (!r->full || excess_held(r, s) < FULL_DISK_RESULT_BYTES_MAX / 4 * 5);
}

static int admit_excess(struct resolver *r, const struct asker *a, uint64_t total,
                        char why[SHARE_WHY_MAX])
{
    struct user_usage *usage = principal_usage(r, a);

    if (usage != NULL) usage->used[SHARE_RESULT_BYTES] = total;
    if (!share_admit(r->shares, usage, SHARE_RESULT_BYTES, 0, why)) return ERR_BUSY;
    if (!r->full || total <= FULL_DISK_RESULT_BYTES_MAX) return 0;
    strcpy(why, "there is no disk space to store the result of this request");
    return ERR_DISK_FULL;
}

int result_admit(struct resolver *r, const struct asker *a, size_t len,
                 char why[SHARE_WHY_MAX])
{
    const uint64_t cost = session_result_cost(len);
    struct session s;

    if (a->seq == 0 || (!r->full && r->permissions.mode != ACCESS_CLOSED)) return 0;
    if (!session_read(&r->pending.view, a->session, &s) || !s.counted) return 0;
    if (session_excess(s.result_bytes + cost) == 0) return 0;
    if (frees_something(r, &s, a->seq, len)) return 0;
    const uint64_t kept = session_bytes_after(&r->pending.view, &s, a->seq, a->ack);

    /* The client may have acknowledged the rest too: see results_give_way(). */
    if (s.result_bytes - kept >= SESSION_ACK_BYTES_AIM) return 0;
    /* The records of waiting calls cannot be acknowledged, so they must not use up the free bytes. */
    const uint64_t waiting =
        r->hooks->waiting_calls(r, s.id) * session_result_cost(SESSION_MARKER_BYTES);
    const uint64_t after = session_excess((kept > waiting ? kept - waiting : 0) + cost);
    const uint64_t others = excess_held(r, &s) - session_excess(s.result_bytes);

    /* A rejected or waiting request needs a record, or it blocks the later ones of its session. */
    const uint64_t margin = len == 0 ? (others + after) / 16 : 0;

    return after == 0 ? 0 : admit_excess(r, a, others + after - margin, why);
}

bool result_awaits_room(struct resolver *r, const struct asker *a, size_t len)
{
    char why[SHARE_WHY_MAX];
    struct session s;

    if (r->shares == NULL || len <= SMALL_RESULT_BYTES) return false;
    const struct share_hits hits = r->shares->hits[SHARE_RESULT_BYTES];

    if (result_admit(r, a, len, why) != ERR_BUSY) return false;
    r->shares->hits[SHARE_RESULT_BYTES] = hits; /* nothing is rejected yet */
    CHECK(session_read(&r->pending.view, a->session, &s));
    return session_excess(s.result_bytes + session_result_cost(len)) <=
           r->shares->max[SHARE_RESULT_BYTES];
}

static enum session_read_end results_read(struct resolver *r, const struct session *s,
                                          uint64_t *through, struct bytes except)
{
    const enum session_read_end end =
        session_read_results(&r->pending.view, s, through, except,
                             r->attempt.is_active ? &r->attempt.io_budget : NULL);

    if (end == SESSION_READ_GAVE_WAY) r->attempt.io_budget.gave_way = true;
    return end;
}

/* Commits the results that the transaction at hand drops. The request then comes again. */
static void commit_part(struct resolver *r)
{
    (void) txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 });
    r->attempt.io_budget.gave_way = true;
}

bool results_give_way(struct resolver *r, const struct session *s, struct asker *a)
{
    enum { UNCHECKED_RESULTS_MAX = 32 };
    uint64_t ack = a->ack < a->seq ? a->ack : a->seq - 1;

    if (!session_ack_reads(s, ack)) return false;
    if (ack <= s->ack + UNCHECKED_RESULTS_MAX && s->result_bytes <= SESSION_ACK_BYTES_AIM)
        return false;
    const enum session_read_end end = results_read(r, s, &ack, (struct bytes){ 0 });

    if (end == SESSION_READ_PART) a->ack = ack;
    if (end != SESSION_READ_MANY) return end == SESSION_READ_GAVE_WAY;
    txn_begin(r, 0, 1);
    session_ack(&r->tx, s->id, ack, (struct bytes){ 0 });
    commit_part(r);
    return true;
}

/* Below level 3 the request succeeds without effect: the results stay until `ack` passes them. The
 * same holds for an older session whose results are too large to be counted in one transaction.
 * Otherwise each attempt drops a part, and the last one answers. */
void ack_resolve(struct resolver *r, const struct asker *a, const struct request *q)
{
    const struct asker unstored = asker_unstored(a);
    uint64_t through = q->target_seq, all = UINT64_MAX;
    enum session_read_end end = SESSION_READ_ALL;
    struct session s;

    if (!session_read(&r->pending.view, a->session, &s)) {
        txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
        return;
    }
    end = s.counted ? results_read(r, &s, &through, q->except)
                    : results_read(r, &s, &all, (struct bytes){ 0 });
    if (end == SESSION_READ_GAVE_WAY) return;
    txn_begin(r, 0, 1);
    if (s.counted || end == SESSION_READ_ALL)
        session_ack(&r->tx, a->session, through, q->except);
    if (through < q->target_seq && r->attempt.is_active) commit_part(r);
    else txn_answer(r, &unstored, &(struct result){ .index = -1 });
}
