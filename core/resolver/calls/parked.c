#include "core/resolver/calls/parked.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/calls/call_records.h"
#include "core/resolver/calls/refs.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

static const char ORIGIN_IS_FULL[] =
    "too many calls are waiting through this server: retry later, or use another server";

struct parked_call *call_new(const struct asker *a, struct bytes request)
{
    struct parked_call *c =
        mem_alloc(sizeof *c + request.len); /* calloc() has no thread cache */

    *c = (struct parked_call){ .asker = *a, .request = bytes_of(c + 1, request.len) };
    memcpy(c + 1, request.ptr, request.len);
    list_init(&c->by_lane);
    work_init(&c->work, call_run_woken);
    list_init(&c->watches);
    list_init(&c->refs);
    list_init(&c->by_search);
    list_init(&c->copies);
    return c;
}

static struct call_copy *copy_of(struct list *link)
{
    return CONTAINER_OF(link, struct call_copy, link);
}

static void copy_drop(struct resolver *r, struct call_copy *one)
{
    origin_remove(r, one->asker.origin, one->request_len);
    list_remove(&one->link);
    free(one);
}

static uint64_t hash_of(const struct resolver *r, uint64_t session, uint64_t seq)
{
    return hash_u64(seq, hash_u64(session, r->seed));
}

/* The call leaves its lane, which may be empty then. Its askers need no answer any more. */
static void leave_lane(struct resolver *r, struct parked_call *c)
{
    table_remove(&r->calls->by_seq, &c->link);
    list_remove(&c->by_lane);
    lane_find(r, c->asker.session)->calls_count--;
    r->calls->count--;
    call_uncharge(r, c);
    origin_remove(r, c->asker.origin, c->asker_len);
    LIST_EACH_SAFE(at, after, &c->copies) copy_drop(r, copy_of(at));
    c->copies_count = 0;
}

void call_due_changed(struct resolver *r, struct parked_call *c)
{
    const bool again =
        c->again_ms != 0 && (c->deadline_ms == 0 || c->again_ms < c->deadline_ms);

    c->due.order = c->order;
    if (again || c->deadline_ms != 0) {
        deadlines_set(&r->calls->deadlines, &c->due, again ? c->again_ms : c->deadline_ms);
    } else {
        deadlines_remove(&r->calls->deadlines, &c->due);
    }
}

void call_drop(struct resolver *r, struct parked_call *c)
{
    if (c->waits && c->wants_grant) r->hooks->wait_abandoned(r, c);
    recalls_after_turn(r, writer_of(c), false, false);
    watches_drop(r, c);
    refs_drop(r, c);
    list_remove(&c->by_search);
    deadlines_remove(&r->calls->deadlines, &c->due);
    work_remove(&c->work);
    if (c->waits) leave_lane(r, c);
    buf_fini(&c->until_gone);
    buf_fini(&c->sources);
    buf_fini(&c->why);
    free(c->released);
    buf_fini(&c->queue_notes);
    free(c);
}

/* Others who asked for the call hear its result, or, where none is stored, the same refusal. */
static void answer_copies(struct resolver *r, const struct parked_call *c)
{
    LIST_EACH(at, &c->copies)
    {
        const struct asker *a = &copy_of(at)->asker;
        const bool stored =
            session_judge(&r->pending.view, a->session, a->seq, a->ack) != SESSION_WAITING;

        if (stored) txn_repeat(r, a);
        else txn_refuse_unstored(r, a, r->passed, (struct bytes){ 0 });
    }
}

void call_finish(struct resolver *r, struct parked_call *c)
{
    struct lane *lane = c->waits ? lane_find(r, c->asker.session) : NULL;

    answer_copies(r, c);
    call_drop(r, c);
    if (lane != NULL) lane_release(r, lane);
}

struct parked_call *call_find(const struct resolver *r, uint64_t session, uint64_t seq)
{
    if (r->calls->by_seq.count == 0) return NULL;
    struct table_link *at = table_chain(&r->calls->by_seq, hash_of(r, session, seq));

    for (; at != NULL; at = at->next) {
        struct parked_call *c = CONTAINER_OF(at, struct parked_call, link);

        if (c->asker.session == session && c->asker.seq == seq) return c;
    }
    return NULL;
}

/* Decodes the call's own copy of the request, because c->recipe outlives the original. */
void call_register(struct resolver *r, struct parked_call *c)
{
    struct lane *lane = lane_make(r, c->asker.session);
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    c->waits = true;
    c->order = ++r->calls->begun;
    c->since_ms = r->batch.time_ms;
    list_push(&lane->calls, &c->by_lane);
    table_add(&r->calls->by_seq, &c->link, hash_of(r, c->asker.session, c->asker.seq));
    lane->calls_count++;
    r->calls->count++;
    call_charge(r, c);
    c->asker_len = c->request.len;
    origin_add(r, c->asker.origin, c->asker_len);
    c->recipe = q.recipe;
    refs_add_guards(r, c, &q);
    c->deadline_ms = ms_from_now(r, q.timeout_ms);
}

struct parked_call *call_repark(struct resolver *r, const struct parked_call *saved,
                                struct bytes request)
{
    struct parked_call *c = call_new(&saved->asker, request);

    call_register(r, c);
    c->order = saved->order;
    c->since_ms = saved->since_ms;
    c->deadline_ms = saved->deadline_ms;
    c->again_ms = saved->again_ms;
    c->recorded = saved->recorded;
    c->only_held = saved->only_held;
    c->has_record = saved->has_record;
    call_due_changed(r, c);
    return c;
}

const char *call_limit(const struct resolver *r, const struct parked_call *c)
{
    const struct lane *lane = lane_find(r, c->asker.session);

    if (c->waits) return NULL;
    if (lane != NULL && lane->calls_count >= SESSION_CALLS_MAX) {
        return "this session has reached the limit of 4096 waiting calls: cancel some, or "
               "open another session";
    }
    if (!cluster_admit(r->calls->count, c->usage, c->request.len)) {
        return "the cluster has reached the limit of 65536 waiting calls: retry later";
    }
    return origin_admit(r, c->usage, c->asker.origin, c->request.len) ? NULL
                                                                      : ORIGIN_IS_FULL;
}

/* After a rotation, a client reconnects with its user's new key, and the old one is removed.
 * Administrators and deleted keys have no usage. Administrators count as one user. */
static bool is_from_its_user(struct resolver *r, const struct parked_call *c,
                             const struct asker *a)
{
    return r->permissions.mode == ACCESS_CLOSED && principal_usage(r, a) == c->usage &&
           permissions_known(&r->permissions, r->tally.access_zxid, a->by);
}

static void change_key(struct resolver *r, struct parked_call *c, uint64_t by)
{
    c->asker.by = by;
    if (!c->has_record) return;
    txn_begin(r, 0, 0);
    if (call_record_put(r, c))
        (void) txn_commit(r, &(struct asker){ 0 }, 0, (struct bytes){ 0 });
}

/* A server's tags grow, so the older copy is from a connection that has lost the session. Copies from
 * different servers arrive in any order, and a client gives up after repeated `busy` errors. */
static bool replace_asker(struct resolver *r, const struct parked_call *c,
                          struct asker *old, size_t *charged, const struct asker *a,
                          size_t request_len)
{
    enum { GROWTH_BYTES = 16 }; /* of `ack` and `by`, which needs no admission */

    if (old->origin != a->origin || old->tag >= a->tag) return false;
    if (request_len > *charged + GROWTH_BYTES) return false;
    if (old->by != a->by && !is_from_its_user(r, c, a)) return false;
    txn_refuse_unstored(r, old, ERR_BUSY, (struct bytes){ 0 });
    old->tag = a->tag;
    origin_remove(r, a->origin, *charged);
    if (request_len < *charged) *charged = request_len;
    origin_add(r, a->origin, *charged);
    return true;
}

static bool replace_older_copy(struct resolver *r, struct parked_call *c,
                               const struct asker *a, size_t request_len)
{
    LIST_EACH(at, &c->copies)
    {
        struct call_copy *old = copy_of(at);

        if (replace_asker(r, c, &old->asker, &old->request_len, a, request_len))
            return true;
    }
    return replace_asker(r, c, &c->asker, &c->asker_len, a, request_len);
}

bool call_attach(struct resolver *r, const struct asker *a, const struct request *q,
                 size_t request_len)
{
    struct parked_call *c = call_find(r, a->session, a->seq);
    struct call_copy *one;

    if (c == NULL) return false;
    /* Its server counts a placeholder as a write in flight, which must not wait. */
    if (request_is_rejected(q)) {
        txn_refuse_unstored(r, a, ERR_BUSY, (struct bytes){ 0 });
        return true;
    }
    if (a->by != c->asker.by && is_from_its_user(r, c, a)) change_key(r, c, a->by);
    const bool fits = origin_admit(r, c->usage, a->origin, request_len);

    if ((!fits || calls_are_many(r, request_len)) &&
        replace_older_copy(r, c, a, request_len))
        return true;
    if (!fits && !request_is_abandoned(q)) {
        txn_refuse_unstored(r, a, ERR_BUSY, bytes_str(ORIGIN_IS_FULL));
        return true;
    }
    const size_t more = call_kept_bytes(c, sizeof *one) - call_kept_bytes(c, 0);

    if (c->copies_count == CALL_ASKERS_MAX ||
        (c->copies_count > 0 && !kept_admit(r, c->account, 0, more, NULL))) {
        /* Its server keeps a slot for it until it has an answer. */
        txn_refuse_unstored(r, &copy_of(c->copies.next)->asker, ERR_BUSY,
                            (struct bytes){ 0 });
        copy_drop(r, copy_of(c->copies.next));
        c->copies_count--;
    }
    one = mem_zalloc(sizeof *one);
    one->asker = *a;
    one->asker.ack = 0; /* by the time of the answer, it could cover gigabytes of results */
    one->request_len = request_len;
    origin_add(r, a->origin, request_len);
    list_push(&c->copies, &one->link);
    c->copies_count++;
    call_recharge(r, c);
    return true;
}
