#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/calls/calls.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

static void held_run(struct resolver *r, struct work_item *w);
static void helds_time_out_first(struct resolver *r, struct work_item *w);
static void answer_late(struct resolver *r, struct work_item *w);

struct calls *calls_new(void)
{
    struct calls *all = mem_zalloc(sizeof *all);

    list_init(&all->lanes_all);
    list_init(&all->unsearched);
    list_init(&all->waking);
    list_init(&all->helds);
    list_init(&all->unanswered);
    work_init(&all->timeouts, calls_time_out_first);
    work_init(&all->held_timeouts, helds_time_out_first);
    work_init(&all->late_answers, answer_late);
    work_init(&all->late_wakes, watches_wake_more);
    cleanup_retries_init(&all->retries);
    return all;
}

void calls_free(struct calls *all)
{
    table_fini(&all->lanes);
    table_fini(&all->by_seq);
    table_fini(&all->watch_paths);
    table_fini(&all->ref_nodes);
    deadlines_fini(&all->deadlines);
    script_result_fini(&all->spare);
    free(all->woken);
    free(all);
}

void calls_check_empty(const struct calls *all)
{
    CHECK(all->count == 0 && all->helds_count == 0 && all->kept_bytes == 0);
    CHECK(all->watch_paths.count == 0 && all->ref_nodes.count == 0 &&
          all->deadlines.count == 0);
}

static struct held_request *held_of_lane(struct list *l)
{
    return CONTAINER_OF(l, struct held_request, by_lane);
}

struct lane *lane_find(const struct resolver *r, uint64_t session)
{
    uint64_t hash;

    if (r->calls->lanes.count == 0) return NULL;
    hash = hash_u64(session, r->seed);
    for (struct table_link *l = table_chain(&r->calls->lanes, hash); l != NULL; l = l->next) {
        struct lane *lane = CONTAINER_OF(l, struct lane, link);

        if (lane->session == session) return lane;
    }
    return NULL;
}

struct lane *lane_make(struct resolver *r, uint64_t session)
{
    struct lane *lane = lane_find(r, session);

    if (lane != NULL) return lane;
    lane = mem_zalloc(sizeof *lane);
    lane->session = session;
    list_init(&lane->calls);
    list_init(&lane->helds);
    list_push(&r->calls->lanes_all, &lane->by_all);
    table_add(&r->calls->lanes, &lane->link, hash_u64(session, r->seed));
    return lane;
}

void lane_release(struct resolver *r, struct lane *lane)
{
    if (!list_empty(&lane->calls) || !list_empty(&lane->helds)) return;
    list_remove(&lane->by_all);
    table_remove(&r->calls->lanes, &lane->link);
    free(lane);
}

/* Takes it out of everything and frees it; its lane may be empty then. */
static void held_drop(struct resolver *r, struct held_request *h)
{
    list_remove(&h->by_lane);
    work_remove(&h->work);
    list_remove(&h->by_age);
    r->calls->helds_count--;
    kept_remove(r, h->usage, 1, h->request.len);
    free(h);
}

static struct held_request *held_new(const struct asker *a, struct bytes request)
{
    struct held_request *h = mem_zalloc(sizeof *h + request.len);

    memcpy(h + 1, request.ptr, request.len);
    h->asker = *a;
    h->request = bytes_of(h + 1, request.len);
    list_init(&h->by_lane);
    work_init(&h->work, held_run);
    list_init(&h->by_age);
    return h;
}

/* Requests come nearly in order, so the place is looked for from the end. */
static void held_insert(struct lane *lane, struct held_request *h)
{
    struct list *before = lane->helds.prev;

    while (before != &lane->helds && held_of_lane(before)->asker.seq > h->asker.seq) {
        before = before->prev;
    }
    list_push(before->next, &h->by_lane); /* a ring: the end before that link */
}

/* Its predecessor is what the client has to look after. */
static void refuse_early(struct resolver *r, const struct asker *a, const struct session *s)
{
    char detail[128];

    snprintf(
        detail, sizeof detail,
        "a session's writes must arrive in order, and seq %llu is missing: send that "
        "write, then resend this one",
        (unsigned long long) s->last + 1);
    txn_refuse_unstored(r, a, ERR_BUSY, bytes_str(detail));
}

int held_add(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct user_usage *usage = principal_usage(r, a);
    struct session s;
    struct held_request *h;

    /* What the session could not have resolved before it acknowledges is refused. */
    CHECK(session_read(&r->pending.view, a->session, &s));
    if (a->seq - s.last > SESSION_CALLS_MAX ||
        !cluster_admit(r->calls->helds_count, usage, request.len) ||
        !kept_admit(r, usage, 1, request.len, NULL)) {
        refuse_early(r, a, &s);
        return 0;
    }
    h = held_new(a, request);
    h->since_ms = r->now_ms;
    h->usage = usage;
    kept_add(r, usage, 1, request.len);
    held_insert(lane_make(r, a->session), h);
    list_push(&r->calls->helds, &h->by_age);
    r->calls->helds_count++;
    return 0;
}

void held_release(struct resolver *r, uint64_t session)
{
    struct lane *lane = lane_find(r, session);
    struct held_request *h;
    struct session s;

    if (lane == NULL || list_empty(&lane->helds)) return;
    h = held_of_lane(lane->helds.next);
    if (work_is_pending(&h->work)) return;
    /* A rejected predecessor may have left the gap. The request would be held and run for ever. */
    if (session_read(&r->pending.view, session, &s) && h->asker.seq > s.last + 1) return;
    work_add(r, &h->work, h->usage, WORK_HELD_REQUESTS);
}

static void held_charge_to(struct resolver *r, struct held_request *h, struct user_usage *usage)
{
    kept_remove(r, h->usage, 1, h->request.len);
    h->usage = usage;
    kept_add(r, h->usage, 1, h->request.len);
}

static void held_run(struct resolver *r, struct work_item *w)
{
    struct held_request *h = CONTAINER_OF(w, struct held_request, work);
    struct user_usage *const usage = h->usage;
    struct lane *lane = lane_find(r, h->asker.session);
    struct request q;
    int code;

    /* Out of the lane first: resolving it may end the session, and with it the lane. It
     * still counts until it is dropped. */
    list_remove(&h->by_lane);
    lane_release(r, lane);
    held_charge_to(r, h, NULL); /* a call that waits is charged again */
    CHECK(request_decode(h->request, &q) == 0);
    recalls_note_busy(r);
    try_begin(r, h->tries++);
    code = r->hooks->resolve(r, &h->asker, &q, h->request);
    const bool awaits_recall = r->attempt.awaits_recall, put_off = try_end(r);

    recalls_after_turn(r, (struct writer_id){ .origin = h->asker.origin, .number = h->asker.tag },
                       put_off, awaits_recall);
    if (put_off) {
        held_charge_to(r, h, usage);
        list_push(lane_make(r, h->asker.session)->helds.next, &h->by_lane); /* first again */
        work_put_off(r, w, awaits_recall);
        return;
    }
    if (code != 0) txn_refuse_unstored(r, &h->asker, code, (struct bytes){ 0 });
    /* One that only joined a call that waits committed nothing that would have done so. */
    if (code == 0) held_release(r, h->asker.session);
    held_drop(r, h);
}

static void held_time_out(struct resolver *r, struct held_request *h)
{
    struct lane *lane = lane_find(r, h->asker.session);
    struct session s;

    CHECK(session_read(&r->pending.view, h->asker.session, &s));
    refuse_early(r, &h->asker, &s);
    held_drop(r, h);
    lane_release(r, lane);
}

/* The request, or the first one of its session, is about to run. That can take long if its user is
 * paused, and must not delay the timeouts of other sessions. */
static bool lane_advances(struct resolver *r, const struct held_request *h)
{
    const struct lane *lane = lane_find(r, h->asker.session);

    return work_is_pending(&h->work) || work_is_pending(&held_of_lane(lane->helds.next)->work);
}

static struct held_request *held_overdue(const struct resolver *r)
{
    if (list_empty(&r->calls->helds)) return NULL;
    struct held_request *h = LIST_FIRST(&r->calls->helds, struct held_request, by_age);

    return r->now_ms < h->since_ms + HELD_MS_MAX ? NULL : h;
}

static void helds_time_out_first(struct resolver *r, struct work_item *w)
{
    struct held_request *h = held_overdue(r);

    if (h == NULL) return;
    if (lane_advances(r, h)) {
        h->since_ms = r->now_ms;
        list_remove(&h->by_age);
        list_push(&r->calls->helds, &h->by_age);
    } else {
        held_time_out(r, h);
    }
    work_continue(r, w);
}

void calls_poll(struct resolver *r)
{
    if (deadlines_due(&r->calls->deadlines, r->now_ms) != NULL)
        work_add(r, &r->calls->timeouts, NULL, WORK_SYSTEM);
    if (held_overdue(r) != NULL) work_add(r, &r->calls->held_timeouts, NULL, WORK_SYSTEM);
}

/* A session can have 70,000 askers. Those that do not fit are answered after its end; the next
 * leader gives them the same answer. */
static void answer_expired(struct resolver *r, const struct asker *a)
{
    if (batch_has_room(r)) {
        txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
        return;
    }
    struct call_copy *later = mem_alloc(sizeof *later);

    later->asker = *a;
    list_push(&r->calls->unanswered, &later->link);
    work_add(r, &r->calls->late_answers, NULL, WORK_SYSTEM);
}

static struct asker unanswered_take(struct resolver *r)
{
    struct call_copy *first = LIST_FIRST(&r->calls->unanswered, struct call_copy, link);
    const struct asker a = first->asker;

    list_remove(&first->link);
    free(first);
    return a;
}

static void answer_late(struct resolver *r, struct work_item *w)
{
    const struct asker a = unanswered_take(r);

    txn_refuse_unstored(r, &a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
    if (!list_empty(&r->calls->unanswered)) work_continue(r, w);
}

static void call_answer_expired(struct resolver *r, const struct parked_call *c)
{
    answer_expired(r, &c->asker);
    LIST_EACH(at, &c->copies) answer_expired(r, &CONTAINER_OF(at, struct call_copy, link)->asker);
}

/* Drops everything of the lane. */
static void lane_empty(struct resolver *r, struct lane *lane, bool answers)
{
    while (!list_empty(&lane->calls)) {
        struct parked_call *c = LIST_FIRST(&lane->calls, struct parked_call, by_lane);

        if (answers) call_answer_expired(r, c);
        else c->wants_grant = false; /* it goes on waiting, at the next leader */
        call_drop(r, c);
    }
    while (!list_empty(&lane->helds)) {
        struct held_request *h = held_of_lane(lane->helds.next);

        if (answers) answer_expired(r, &h->asker);
        held_drop(r, h);
    }
    lane_release(r, lane);
}

void lane_end(struct resolver *r, uint64_t session)
{
    struct lane *lane = lane_find(r, session);

    if (lane != NULL) lane_empty(r, lane, true);
}

void lanes_clear(struct resolver *r)
{
    while (!list_empty(&r->calls->lanes_all)) {
        lane_empty(r, LIST_FIRST(&r->calls->lanes_all, struct lane, by_all), false);
    }
    while (!list_empty(&r->calls->unanswered)) (void) unanswered_take(r);
    work_remove(&r->calls->timeouts);
    work_remove(&r->calls->held_timeouts);
    work_remove(&r->calls->late_answers);
    work_remove(&r->calls->late_wakes);
}
