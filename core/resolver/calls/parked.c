#include "core/resolver/calls/parked.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/rejected_request.h"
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
    list_init(&c->by_ready);
    list_init(&c->watches);
    list_init(&c->also);
    return c;
}

static struct also *also_of(struct list *link)
{
    return CONTAINER_OF(link, struct also, link);
}

static void also_drop(struct resolver *r, struct also *one)
{
    origin_remove(r, one->asker.origin, one->request_len);
    list_remove(&one->link);
    free(one);
}

static uint64_t hash_of(const struct resolver *r, uint64_t session, uint64_t seq)
{
    return hash_u64(seq, hash_u64(session, r->seed));
}

static struct user_turns *turns_of(const struct parked_call *c)
{
    return c->account == NULL ? NULL : &c->account->calls;
}

const struct parked_call *calls_take_turn(struct resolver *r)
{
    struct parked_call *c = LIST_FIRST(&r->calls->turns, struct parked_call, by_turn);

    user_turns_remove(turns_of(c), &r->calls->turns, &c->by_turn);
    user_turns_push(turns_of(c), &r->calls->turns, &c->by_turn);
    return c;
}

/* The call leaves its lane, which may be empty then. Its askers need no answer any more. */
static void leave_lane(struct resolver *r, struct parked_call *c)
{
    table_remove(&r->calls->by_seq, &c->link);
    list_remove(&c->by_lane);
    user_turns_remove(turns_of(c), &r->calls->turns, &c->by_turn);
    lane_find(r, c->asker.session)->calls_count--;
    r->calls->count--;
    call_uncharge(r, c);
    origin_remove(r, c->asker.origin, c->asker_len);
    LIST_EACH_SAFE(at, after, &c->also) also_drop(r, also_of(at));
    c->also_count = 0;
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

static void call_detach(struct resolver *r, struct parked_call *c)
{
    recalls_after_turn(r, writer_of(c), false, false);
    watches_drop(r, c);
    deadlines_remove(&r->calls->deadlines, &c->due);
    ready_remove(r, c);
    if (c->waits) leave_lane(r, c);
}

static void call_free(struct parked_call *c)
{
    buf_fini(&c->until_gone);
    buf_fini(&c->sources);
    free(c);
}

void call_drop(struct resolver *r, struct parked_call *c)
{
    call_detach(r, c);
    call_free(c);
}

/* Others who asked for the call hear its result, or, where none is stored, the same refusal. */
static void answer_also(struct resolver *r, const struct parked_call *c)
{
    LIST_EACH(at, &c->also)
    {
        const struct asker *a = &also_of(at)->asker;
        const bool stored =
            session_judge(&r->pending.view, a->session, a->seq, a->ack) != SESSION_WAITING;

        if (stored) txn_repeat(r, a);
        else txn_refuse_unstored(r, a, r->passed, (struct bytes){ 0 });
    }
}

void call_finish(struct resolver *r, struct parked_call *c)
{
    struct lane *lane = c->waits ? lane_find(r, c->asker.session) : NULL;

    answer_also(r, c);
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
    c->since_ms = r->time_ms;
    list_push(&lane->calls, &c->by_lane);
    user_turns_push(turns_of(c), &r->calls->turns, &c->by_turn);
    table_add(&r->calls->by_seq, &c->link, hash_of(r, c->asker.session, c->asker.seq));
    lane->calls_count++;
    r->calls->count++;
    call_charge(r, c);
    c->asker_len = c->request.len;
    origin_add(r, c->asker.origin, c->asker_len);
    c->recipe = q.recipe;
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
    c->has_cancel = saved->has_cancel;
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
    if (!cluster_admit(r->calls->count + r->calls->orphans_count, c->usage,
                       c->request.len)) {
        return "the cluster has reached the limit of 65536 waiting calls: retry later";
    }
    return origin_admit(r, c->usage, c->asker.origin, c->request.len) ? NULL
                                                                      : ORIGIN_IS_FULL;
}

void call_orphan(struct resolver *r, struct parked_call *c, struct list *orphans)
{
    call_detach(r, c);
    list_push(orphans, &c->by_lane);
    r->calls->orphans_count++;
    call_charge(r, c);
}

void call_orphan_drop(struct resolver *r, struct list *orphans)
{
    struct parked_call *c = LIST_FIRST(orphans, struct parked_call, by_lane);

    list_remove(&c->by_lane);
    r->calls->orphans_count--;
    call_uncharge(r, c);
    call_free(c);
}

/* After a rotation, a client reconnects with its user's new key, and the old one is removed.
 * Administrators and deleted keys have no usage. Administrators count as one user. */
static bool is_from_its_user(struct resolver *r, const struct parked_call *c,
                             const struct asker *a)
{
    return r->permissions.mode == ACCESS_CLOSED && principal_usage(r, a) == c->usage &&
           permissions_known(&r->permissions, r->tally.access_zxid, a->by);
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
    LIST_EACH(at, &c->also)
    {
        struct also *old = also_of(at);

        if (replace_asker(r, c, &old->asker, &old->request_len, a, request_len))
            return true;
    }
    return replace_asker(r, c, &c->asker, &c->asker_len, a, request_len);
}

bool call_attach(struct resolver *r, const struct asker *a, const struct request *q,
                 size_t request_len)
{
    struct parked_call *c = call_find(r, a->session, a->seq);
    struct also *one;

    if (c == NULL) return false;
    /* Its server counts a placeholder as a write in flight, which must not wait. */
    if (request_is_rejected(q)) {
        txn_refuse_unstored(r, a, ERR_BUSY, (struct bytes){ 0 });
        return true;
    }
    if (a->by != c->asker.by && is_from_its_user(r, c, a)) c->asker.by = a->by;
    const bool fits = origin_admit(r, c->usage, a->origin, request_len);

    if ((!fits || calls_are_many(r, request_len)) &&
        replace_older_copy(r, c, a, request_len))
        return true;
    if (!fits && !request_is_abandoned(q)) {
        txn_refuse_unstored(r, a, ERR_BUSY, bytes_str(ORIGIN_IS_FULL));
        return true;
    }
    const size_t more = call_kept_bytes(c, sizeof *one) - call_kept_bytes(c, 0);

    if (c->also_count == CALL_ASKERS_MAX ||
        (c->also_count > 0 && !kept_admit(r, c->account, 0, more, NULL))) {
        /* Its server keeps a slot for it until it has an answer. */
        txn_refuse_unstored(r, &also_of(c->also.next)->asker, ERR_BUSY,
                            (struct bytes){ 0 });
        also_drop(r, also_of(c->also.next));
        c->also_count--;
    }
    one = mem_zalloc(sizeof *one);
    one->asker = *a;
    one->asker.ack = 0; /* by the time of the answer, it could cover gigabytes of results */
    one->request_len = request_len;
    origin_add(r, a->origin, request_len);
    list_push(&c->also, &one->link);
    c->also_count++;
    call_recharge(r, c);
    return true;
}
