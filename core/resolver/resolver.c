#include "core/resolver/resolver.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/calls/cleanup_retries.h"
#include "core/resolver/calls/refs.h"
#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/expiring.h"
#include "core/resolver/inside.h"
#include "core/resolver/locks/table.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

static int request_resolve(struct resolver *r, const struct asker *a, const struct request *q,
                           struct bytes request);

static void on_committed(struct resolver *r, const struct txn *t)
{
    recalls_committed(r, t->ops);
    bindings_follow(r, t->ops);
    leads_follow(r, t->ops);
    dependents_follow(r, t->ops);
    expiring_note_commit(r, t->ops);
    locks_follow(r, t->ops);
    refs_follow(r, t);
    watches_wake(r, t->ops);
    if (t->session != 0 && t->seq != 0) held_release(r, t->session);
}

static void on_recalled(struct resolver *r)
{
    expiring_resume(r);
    timers_resume(r);
}

static uint32_t waiting_calls(const struct resolver *r, uint64_t session)
{
    const struct lane *lane = lane_find(r, session);

    return lane == NULL ? 0 : lane->calls_count;
}

static const struct resolver_hooks hooks = { .committed = on_committed,
                                             .recalled = on_recalled,
                                             .resolve = request_resolve,
                                             .guards_pass = guards_pass,
                                             .granted = locks_note_result,
                                             .wait_abandoned = locks_note_abandoned,
                                             .waiting_calls = waiting_calls };

struct resolver *resolver_new(const struct resolver_config *config, struct machine *m)
{
    struct resolver *r = mem_zalloc(sizeof *r);

    shared_state_init(r, config, m);
    r->hooks = &hooks;
    r->mirrors = recalls_new();
    r->triggers = triggers_new();
    r->expiring = expiring_new(r->seed, config->container_delay_ms);
    r->calls = calls_new();
    r->locks = locks_new();
    r->sessions = sessions_new();
    r->deployments = deployments_new();
    r->rules = auth_rules_new();
    r->zookeeper = zookeeper_write_new();
    r->acl_upgrade = acl_upgrade_new();
    return r;
}

void resolver_full(struct resolver *r, bool full)
{
    if (!full) r->reserve_bytes = 0;
    r->full = full;
}

void resolver_set_access(struct resolver *r, enum access_mode access)
{
    r->permissions.mode = access;
}

void resolver_free(struct resolver *r)
{
    if (r == NULL) return;
    r->shares = NULL; /* their owner may have been freed first */
    resolver_stop(r);
    recalls_free(r->mirrors);
    triggers_free(r->triggers);
    expiring_free(r->expiring);
    calls_free(r->calls);
    locks_free(r->locks);
    sessions_free(r->sessions);
    deployments_free(r->deployments);
    auth_rules_free(r->rules);
    zookeeper_write_free(r->zookeeper);
    acl_upgrade_free(r->acl_upgrade);
    shared_state_fini(r);
    free(r);
}

void resolver_start(struct resolver *r, uint64_t now_ms)
{
    CHECK(!r->started);
    shared_state_start(r, now_ms);
    renewals_start(r);
    bindings_load_begin(r);
    (void) bindings_load_some(r);
    recalls_start(r);
    cleanup_retries_start(r);
}

void resolver_stop(struct resolver *r)
{
    lanes_clear(r);
    locks_clear(r);
    leases_clear(r);
    cleanup_retries_stop(r);
    recalls_stop(r);
    expiring_clear(r->expiring);
    calls_check_empty(r->calls); /* V4 */
    acl_upgrade_clear(r->acl_upgrade);
    auth_rules_clear(r->rules);
    bindings_clear(r);
    deployments_clear(r);
    shared_state_clear(r);
}

void resolver_check(struct resolver *r)
{
    if (!r->started) kv_overlay_check(&r->pending);
}

bool resolver_started(const struct resolver *r)
{
    return r->started;
}

bool resolver_room(const struct resolver *r)
{
    return r->batch.txns.len < BATCH_BYTES_AIM && bindings_are_loaded(r);
}

static void resolve_write(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct guarded_work work = request_work(a, q, "write");

    if (!quarantine_enter(r->quarantine, &work)) {
        txn_refuse(r, a, ERR_QUARANTINED, BYTES_LIT(QUARANTINE_WHY), -1);
        return;
    }
    write_resolve(r, a, q);
    quarantine_leave(r->quarantine, &work);
}

/* A request in turn, or without a turn. */
static int resolve_new(struct resolver *r, const struct asker *a, const struct request *q,
                       struct bytes request)
{
    struct session s;

    switch (q->kind) {
    case REQUEST_WRITE:
        if (request_is_rejected(q)) {
            txn_skip_rejected(r, a, ERR_BAD_PATH, (struct bytes){ 0 });
        } else {
            resolve_write(r, a, q);
        }
        return 0;
    case REQUEST_CALL:
        return lease_takes_call(r, a, q) ? 0 : call_start(r, a, q, request);
    case REQUEST_CANCEL:
        if (session_read(&r->pending.view, a->session, &s))
            call_cancel(r, a, q->target_seq);
        else
            txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
        return 0;
    case REQUEST_SESSION_OPEN:
        lease_open(r, a, q);
        return 0;
    case REQUEST_SESSION_CLOSE:
        lease_close(r, a);
        return 0;
    case REQUEST_MEMBER:
        return ERR_BAD_MESSAGE; /* resolver_change() has those */
    case REQUEST_LEVEL:
        level_resolve(r, a, q);
        return 0;
    case REQUEST_USER:
        user_resolve(r, a, q);
        return 0;
    case REQUEST_ACK:
        ack_resolve(r, a, q);
        return 0;
    }
    CHECK(false);
    return 0;
}

/* A call that waited under another leader: it runs from its start, on the version of the
 * recipe that it began with. If this leader stored the marker, it has rejected the request that had
 * this seq, and nothing waits. */
static int resolve_again(struct resolver *r, const struct asker *a, const struct request *q,
                         struct bytes request)
{
    struct asker again = *a;

    again.began = session_began(&r->pending.view, a->session, a->seq);
    if (again.began > r->zxid_inherited) again.began = 0;
    return resolve_new(r, &again, q, request);
}

static_assert(SESSION_RESULTS_MAX == 16384 && SESSION_CALLS_MAX == 4096, "messages say so");
static const char full[] = "this session has reached the limit of 16384 unacknowledged "
                           "results. The client library must acknowledge each result "
                           "(with `ack` or `session.ack`): upgrade the library. As a "
                           "workaround, make long-waiting calls in a separate session";

static int resolve_waiting(struct resolver *r, const struct asker *a, const struct request *q,
                           struct bytes request)
{
    if (!call_attach(r, a, q, request.len)) return resolve_again(r, a, q, request);
    if (request_is_abandoned(q)) call_abandon(r, a);
    return 0;
}

static int request_resolve(struct resolver *r, const struct asker *asker, const struct request *q,
                           struct bytes request)
{
    struct kv_view *view = &r->pending.view;
    struct asker lowered = *asker, *a = &lowered;
    struct session s;

    if (a->session != 0) renewal_by_request(r, a->session);
    if (a->seq == 0) return resolve_new(r, a, q, request);

    switch (session_read(view, a->session, &s) ? session_judge_live(view, &s, a->seq, a->ack)
                                               : SESSION_OVER) {
    case SESSION_NEW:
        if (results_give_way(r, &s, a)) return 0;
        if (s.lease_bound_ms != 0 && lease_rejects(r, a, q)) return 0;
        return resolve_new(r, a, q, request);
    case SESSION_REPEATED:
        if (results_give_way(r, &s, a)) return 0;
        if (!user_repeat(r, a, q)) txn_repeat(r, a);
        return 0;
    case SESSION_WAITING:
        return results_give_way(r, &s, a) ? 0 : resolve_waiting(r, a, q, request);
    case SESSION_GAP:
        return held_add(r, a, request);
    case SESSION_ACKNOWLEDGED:
        txn_refuse_unstored(r, a, ERR_SEQ_ACKNOWLEDGED, (struct bytes){ 0 });
        return 0;
    case SESSION_OVER:
        txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
        return 0;
    case SESSION_FULL:
        txn_refuse_unstored(r, a, ERR_BUSY, BYTES_LIT(full));
        return 0;
    }
    CHECK(false);
    return 0;
}

/* Another server may want no names, which makes no one an administrator here. */
uint64_t who_asks(const struct resolver *r, const struct request *q)
{
    if (q->by != PRINCIPAL_UNCHECKED || r->permissions.mode != ACCESS_CLOSED) return q->by;
    return PRINCIPAL_ANYBODY;
}

static int submit(struct resolver *r, const struct resolver_request *request,
                  struct resolver_time time, bool patient)
{
    struct asker a = { .origin = request->origin, .tag = request->tag };
    struct request q;
    int code = request_decode(request->request, &q);

    CHECK(r->started);
    CHECK(resolver_room(r));
    CHECK(request->origin >= 1 && request->origin <= NODES_MAX);
    r->stage.step_user = NULL;
    if (code != 0) return code;
    set_time(r, time);
    a.session = q.session;
    a.seq = q.seq;
    a.ack = q.ack;
    a.by = who_asks(r, &q);
    resolver_begin_step(r, principal_usage(r, &a));
    recalls_note_busy(r);
    if (patient) try_begin(r, request->tries);
    code = request_resolve(r, &a, &q, request->request);
    const bool awaits_recall = r->attempt.awaits_recall;

    if (patient && try_end(r)) code = ERR_PENDING;
    recalls_after_turn(r, (struct writer_id){ .origin = a.origin, .number = a.tag },
                       code == ERR_PENDING, awaits_recall);
    return code;
}

int resolver_submit(struct resolver *r, const struct resolver_request *request,
                    struct resolver_time time)
{
    const int code = submit(r, request, time, false);

    if (code == 0) resolver_run(r, time, true);
    return code;
}

int resolver_try(struct resolver *r, const struct resolver_request *request,
                 struct resolver_time time)
{
    return submit(r, request, time, true);
}

void resolver_refuse(struct resolver *r, const struct resolver_request *request,
                     struct resolver_time time, int code)
{
    const struct asker a = { .origin = request->origin, .tag = request->tag };

    CHECK(r->started);
    set_time(r, time);
    txn_refuse(r, &a, code, (struct bytes){ 0 }, -1);
}

void resolver_stalled(struct resolver *r, uint64_t lost_ms)
{
    expiry_stalled(r->sessions->expiry, lost_ms);
    r->clock.from_ms += lost_ms;
}

void resolver_applied(struct resolver *r, uint64_t zxid)
{
    kv_overlay_forget(&r->pending, zxid);
    backlog_finish(&r->gate.unapplied, zxid);
}
