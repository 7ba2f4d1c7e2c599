#include "lua/trial/trial.h"

#include "core/base/check.h"
#include "core/base/limits.h"
#include "core/machine/batch.h"
#include "core/resolver/wait_probe.h"
#include "core/session/session.h"

enum {
    STEP_MS = 50,
    TICK_MS = 10, /* a server looks at its clock this often while a deadline is near */
    EXPIRY_STEP_MS = 250, /* of a frozen trial, while a session is about to expire */
    /* Work counts as endless when one request or step of time leads to either of these. Both are
     * several times what a job over 100,000 nodes needs. */
    SETTLE_ROUNDS_MAX = 3000,
    SETTLE_RUNS_MAX = 500000,
    FROZEN_RUNS_MAX = 20000, /* an exploration has few nodes, and must not take seconds for one run */
};

static struct trial_call *call_at(const struct trial *t, size_t i)
{
    return (struct trial_call *) (void *) t->calls.ptr + i;
}

static size_t calls_count(const struct trial *t)
{
    return t->calls.len / sizeof(struct trial_call);
}

static struct trial_session *session_at(const struct trial *t, size_t i)
{
    return (struct trial_session *) (void *) t->sessions.ptr + i;
}

static size_t sessions_count(const struct trial *t)
{
    return t->sessions.len / sizeof(struct trial_session);
}

static struct trial_session *session_find(const struct trial *t, uint64_t id)
{
    for (size_t i = 0; i < sessions_count(t); i++) {
        if (session_at(t, i)->id == id) return session_at(t, i);
    }
    return NULL;
}

uint64_t trial_principal(const struct trial *t, uint64_t session)
{
    const struct trial_session *s = session_find(t, session);

    return s != NULL && s->by != 0 ? s->by : t->by;
}

/* --- slots --- */

static void keep_answer(void *ctx, const struct txn *txn, uint64_t zxid, struct bytes result)
{
    struct trial *t = ctx;
    struct trial_call *c;

    (void) zxid;
    if (txn->origin == 0 || txn->tag == 0 || (txn->flags & TXN_FINAL) == 0) return;
    c = call_at(t, (size_t) txn->tag - 1);
    if (c->answered) return;
    c->answered = true;
    buf_put_bytes_raw(&c->answer, result);
}

/* Takes the reference. */
static void apply(struct trial *t, struct blob *batch)
{
    struct proposal p = { .reign = { t->round, 1 },
                          .reign_first = t->reign_first,
                          .batch = batch };
    bool counted;

    CHECK(machine_apply(&t->machine, &p, keep_answer, t, &counted) == 0);
    CHECK(counted);
    t->slot++;
    resolver_applied(t->resolver, t->machine.zxid);
    blob_unref(p.batch);
}

static bool take(struct trial *t)
{
    uint32_t origins;
    struct blob *batch = resolver_take(t->resolver, &origins);

    if (batch == NULL) return false;
    apply(t, batch);
    return true;
}

/* As each server does with each of its ticks. */
static void tell_time(struct trial *t)
{
    service_clock_step(&t->machine.clock, t->machine.clock_ms, t->now.now_ms, t->now.wall_ms, true);
}

/* Returns false if there was nothing to do. */
static bool run_round(struct trial *t)
{
    resolver_turn(t->resolver);
    (void) resolver_prefetch_subtree(t->resolver);
    resolver_tick(t->resolver, t->now);
    return take(t) || resolver_has_work(t->resolver) || resolver_prefetch_subtrees(t->resolver);
}

/* Runs two more rounds to find the functions that are still active. */
static void describe_endless(struct trial *t)
{
    uint64_t runs[HOST_RECORDS_MAX];
    struct host_stats stats;
    size_t count = 0, named = 0;

    while (count < HOST_RECORDS_MAX && host_stats(t->host, count, &stats)) runs[count++] = stats.runs;
    if (!run_round(t) || !run_round(t)) return;
    buf_put_text(&t->endless, "the recipe's work never finishes:");
    for (size_t i = 0; i < count && host_stats(t->host, i, &stats); i++) {
        if (stats.runs == runs[i]) continue;
        buf_printf(&t->endless, "%s %.*s has run %" PRIu64 " times", named++ > 0 ? "," : "",
                   (int) stats.name.len, (const char *) stats.name.ptr, stats.runs);
    }
    buf_put_text(&t->endless, ". Check whether waiting calls keep waking each other. Also "
                              "check for a timer or migration that never stops returning "
                              "a cursor: it runs again until it returns nil");
}

static void settle(struct trial *t)
{
    const int rounds = t->rounds_max > 0 ? t->rounds_max : t->endless.len > 0 ? 1 : SETTLE_ROUNDS_MAX;
    const uint64_t runs_end = trial_runs(t) + (t->base.is_frozen ? FROZEN_RUNS_MAX : SETTLE_RUNS_MAX);

    tell_time(t);
    for (int i = 0; i < rounds && trial_runs(t) < runs_end; i++) {
        if (!run_round(t)) return;
    }
    if (t->rounds_max == 0 && t->endless.len == 0) describe_endless(t);
}

static void start_resolver(struct trial *t)
{
    resolver_start(t->resolver, t->now.now_ms);
    while (resolver_is_loading(t->resolver)) resolver_turn(t->resolver);
}

static void reign_begin(struct trial *t)
{
    t->round++;
    t->reign_first = t->slot + 1;
    start_resolver(t);
    apply(t, resolver_take_opening(t->resolver, t->now));
}

static void open_resolver(struct trial *t, struct scripts *scripts)
{
    t->resolver =
        resolver_new(&(struct resolver_config){ .scripts = scripts, .seed = 1 }, &t->machine);
    queries_init(&t->queries, scripts, &t->machine, 1);
}

static void close_resolver(struct trial *t)
{
    queries_fini(&t->queries);
    resolver_free(t->resolver);
}

static void forget_requests(struct trial *t, size_t kept)
{
    for (size_t i = kept; i < calls_count(t); i++) {
        buf_fini(&call_at(t, i)->request);
        buf_fini(&call_at(t, i)->answer);
    }
    buf_clear(&t->endless);
    t->calls.len = kept * sizeof(struct trial_call);
    buf_clear(&t->sessions);
}

static void init_at(struct trial *t, uint64_t zxid)
{
    *t = (struct trial){ .now = { 1000, 1700000000000 } };
    kv_overlay_init(&t->store, NULL, 1);
    format_version_preset(&t->store, LEVEL_NEWEST);
    CHECK(machine_init(&t->machine, &t->store) == 0);
    t->machine.zxid = zxid;
    t->host = host_new((struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                                .fuel_max = SCRIPT_FUEL_MAX });
    host_check_outcomes(t->host);
    open_resolver(t, host_scripts(t->host));
    reign_begin(t);
}

void trial_init(struct trial *t)
{
    init_at(t, 0);
}

void trial_init_high(struct trial *t)
{
    init_at(t, TRIAL_ZXID_HIGH);
}

void trial_fini(struct trial *t)
{
    close_resolver(t);
    host_free(t->host);
    machine_fini(&t->machine);
    kv_overlay_fini(&t->store);
    if (t->base.is_frozen) kv_overlay_fini(&t->base.store);
    forget_requests(t, 0);
    buf_fini(&t->endless);
    buf_fini(&t->calls);
    buf_fini(&t->sessions);
}

void trial_freeze(struct trial *t, struct scripts *scripts)
{
    CHECK(!t->base.is_frozen && sessions_count(t) == 0);
    close_resolver(t);
    t->base =
        (struct trial_base){ .is_frozen = true, .now = t->now, .round = t->round, .slot = t->slot };
    kv_overlay_init(&t->base.store, NULL, 1);
    kv_overlay_hand(&t->store, &t->base.store);
    kv_overlay_fini(&t->store);
    kv_overlay_init(&t->store, &t->base.store.view, 1);
    open_resolver(t, scripts);
    trial_reset(t);
}

/* The resolver and the overlays keep their memory: allocating it costs more than a short run. */
static void stop_at_base(struct trial *t, size_t calls_kept)
{
    CHECK(t->base.is_frozen);
    wait_probe_rewind(t->resolver);
    forget_requests(t, calls_kept);
    machine_fini(&t->machine);
    kv_overlay_clear(&t->store);
    permissions_forget(&t->queries.permissions);
    t->queries.permissions.mode = ACCESS_OPEN;
    t->by = 0;
    t->rounds_max = 0;
}

void trial_reset(struct trial *t)
{
    stop_at_base(t, 0);
    CHECK(machine_init(&t->machine, &t->store) == 0);
    t->now = t->base.now;
    t->round = t->base.round;
    t->slot = t->base.slot;
    reign_begin(t);
}

size_t trial_calls_count(const struct trial *t)
{
    return calls_count(t);
}

const struct trial_call *trial_call_at(const struct trial *t, size_t call)
{
    return call_at(t, call);
}

void trial_settle(struct trial *t)
{
    t->rounds_max = 0;
    settle(t);
}

/* --- requests --- */

/* What the resolver does not take, it answers so too. */
static void submit(struct trial *t, size_t call)
{
    const struct resolver_request r = { .origin = 1,
                                        .tag = call + 1,
                                        .request = buf_bytes(&call_at(t, call)->request) };
    int code;

    if (!resolver_room(t->resolver)) (void) take(t);
    resolver_turn(t->resolver);
    code = resolver_submit(t->resolver, &r, t->now);
    if (code != 0) resolver_refuse(t->resolver, &r, t->now, code);
}

static size_t send_encoded(struct trial *t, uint64_t session, uint64_t seq,
                           const struct request *request)
{
    struct trial_call c = { .session = session, .seq = seq };
    const size_t call = calls_count(t);

    struct request sent = *request;

    if (sent.by == 0) sent.by = trial_principal(t, session);
    request_encode(&c.request, &sent);
    buf_put(&t->calls, &c, sizeof c);
    submit(t, call);
    settle(t);
    return call;
}

/* All before the first that is not answered, as a client acknowledges. */
static uint64_t ack_of(const struct trial *t, const struct trial_session *s)
{
    for (size_t i = 0; i < calls_count(t); i++) {
        const struct trial_call *c = call_at(t, i);

        if (c->session == s->id && c->seq != 0 && !c->answered) return c->seq - 1;
    }
    return s->seq;
}

size_t trial_send(struct trial *t, uint64_t session, struct request *request)
{
    struct trial_session *s = session_find(t, session);

    request->session = session;
    request->ack = s == NULL ? 0 : ack_of(t, s);
    request->seq = s == NULL ? 0 : ++s->seq;
    return send_encoded(t, session, request->seq, request);
}

bool trial_answer(struct trial *t, size_t call, struct result *result)
{
    const struct trial_call *c = call_at(t, call);

    if (!c->answered) return false;
    CHECK(result_decode(buf_bytes(&c->answer), result) == 0);
    return true;
}

void trial_cancel(struct trial *t, size_t call)
{
    const struct trial_call *c = call_at(t, call);

    (void) send_encoded(t, c->session, 0,
                        &(struct request){ .kind = REQUEST_CANCEL,
                                           .session = c->session,
                                           .target_seq = c->seq });
}

void trial_time_out(struct trial *t, size_t call)
{
    wait_probe_time_out(t->resolver, call_at(t, call)->session, call_at(t, call)->seq);
    settle(t);
}

void trial_query(struct trial *t, const struct query *query, struct result *result)
{
    tell_time(t);
    queries_run(&t->queries, query, result);
}

/* --- sessions --- */

uint64_t trial_add_user(struct trial *t, struct bytes name)
{
    static const uint8_t hash[KEY_HASH_BYTES] = { 0 };
    const struct request q = {
        .kind = REQUEST_USER,
        .user = { .action = USER_ADD, .name = name, .hash = bytes_of(hash, sizeof hash) }
    };
    struct result_part part = { 0 };
    struct result result;

    t->by = PRINCIPAL_ADMIN;
    t->queries.permissions.mode = ACCESS_CLOSED;
    resolver_set_access(t->resolver, ACCESS_CLOSED);
    if (bytes_equal(name, BYTES_LIT(PRINCIPAL_ANYBODY_NAME))) return PRINCIPAL_ANYBODY;
    if (!access_name_fits(name)) return 0;
    if (!trial_answer(t, send_encoded(t, 0, 0, &q), &result) || result.code != 0) return 0;
    struct result_parts parts = result_parts_of(&result);

    CHECK(result_part_next(&parts, &part) == 0);
    return part.id;
}

uint64_t trial_open(struct trial *t, uint64_t timeout_ms)
{
    return trial_open_as(t, timeout_ms, 0);
}

uint64_t trial_open_as(struct trial *t, uint64_t timeout_ms, uint64_t by)
{
    if (timeout_ms > SESSION_TIMEOUT_MAX_MS) timeout_ms = SESSION_TIMEOUT_MAX_MS; /* no lease */
    const struct request q = { .kind = REQUEST_SESSION_OPEN,
                               .by = by,
                               .timeout_ms = timeout_ms,
                               .secret = BYTES_LIT("0123456789abcdef") };
    const size_t call = send_encoded(t, 0, 0, &q);
    struct result_part part = { 0 };
    struct trial_session s = { .by = by };
    struct result result;
    struct result_parts parts;

    CHECK(trial_answer(t, call, &result) && result.code == 0);
    parts = result_parts_of(&result);
    CHECK(result_part_next(&parts, &part) == 0);
    s.id = part.id;
    buf_put(&t->sessions, &s, sizeof s);
    return s.id;
}

void trial_end(struct trial *t, uint64_t session)
{
    (void) send_encoded(t, session, 0,
                        &(struct request){ .kind = REQUEST_SESSION_CLOSE,
                                           .session = session });
}

void trial_vanish(struct trial *t, uint64_t session)
{
    struct trial_session *s = session_find(t, session);

    if (s != NULL) s->vanished = true;
}

/* --- time, leaders --- */

static void renew_all(struct trial *t)
{
    for (size_t i = 0; i < sessions_count(t); i++) {
        const struct trial_session *s = session_at(t, i);

        if (!s->vanished) (void) resolver_renew(t->resolver, s->id, t->now.now_ms);
    }
}

void trial_leap(struct trial *t, int64_t ms)
{
    t->now.wall_ms += ms;
}

static bool has_expiring_session(struct trial *t)
{
    struct session s;

    for (size_t i = 0; i < sessions_count(t); i++) {
        if (session_at(t, i)->vanished && session_read(trial_view(t), session_at(t, i)->id, &s))
            return true;
    }
    return false;
}

/* Moves from one deadline to the next. The service clock would take such a step for a stall. */
static void advance_by_deadlines(struct trial *t, uint64_t ms)
{
    while (ms > 0 && t->endless.len == 0) {
        uint64_t step = wait_probe_idle_ms(t->resolver);

        if (step > EXPIRY_STEP_MS && has_expiring_session(t)) step = EXPIRY_STEP_MS;
        if (step > ms) step = ms;
        tell_time(t);
        t->now.now_ms += step;
        t->now.wall_ms += (int64_t) step;
        t->machine.clock.at_ms += step;
        t->machine.clock.passed_ms += step;
        ms -= step;
        renew_all(t);
        settle(t);
    }
}

/* With rounds_max, a test counts on the number of steps. */
static uint64_t next_step_ms(const struct trial *t)
{
    const uint64_t idle_ms = t->rounds_max == 0 ? wait_probe_idle_ms(t->resolver) : STEP_MS;

    return idle_ms >= STEP_MS ? STEP_MS : (idle_ms + TICK_MS - 1) / TICK_MS * TICK_MS;
}

void trial_advance(struct trial *t, uint64_t ms)
{
    if (t->base.is_frozen) {
        advance_by_deadlines(t, ms);
        return;
    }
    while (ms > 0 && t->endless.len == 0) {
        const uint64_t next_ms = next_step_ms(t), step = ms < next_ms ? ms : next_ms;

        renew_all(t);
        t->now.now_ms += step;
        t->now.wall_ms += (int64_t) step;
        ms -= step;
        settle(t);
    }
}

void trial_lose_leader(struct trial *t)
{
    resolver_stop(t->resolver);
    reign_begin(t);
    if (t->base.is_frozen) renew_all(t); /* the sessions of an exploration have the shortest timeout */
}

void trial_resend(struct trial *t, size_t call)
{
    if (!call_at(t, call)->answered) submit(t, call);
    settle(t);
}

void trial_new_leader(struct trial *t)
{
    trial_lose_leader(t);
    for (size_t i = 0; i < calls_count(t); i++) {
        if (!call_at(t, i)->answered) submit(t, i);
    }
    settle(t);
}

struct kv_view *trial_view(struct trial *t)
{
    return &t->store.view;
}

uint64_t trial_runs(const struct trial *t)
{
    return resolver_stats(t->resolver).script_runs;
}

/* --- snapshots --- */

bool trial_save(struct trial *t, struct trial_snapshot *s)
{
    const struct list *at = NULL;
    struct kv_change change;

    if (t->by != 0 || t->rounds_max != 0 || has_expiring_session(t) ||
        !wait_probe_save(t->resolver, &s->resolver))
        return false;
    buf_clear(&s->cells);
    while (kv_overlay_step(&t->store, &at, &change)) {
        buf_put_bytes(&s->cells, change.key);
        buf_put_bytes(&s->cells, change.value);
    }
    buf_clear(&s->sessions);
    buf_put_bytes_raw(&s->sessions, buf_bytes(&t->sessions));
    buf_clear(&s->waiting);
    for (size_t i = 0; i < calls_count(t); i++) {
        if (!call_at(t, i)->answered) buf_put(&s->waiting, &i, sizeof i);
    }
    tell_time(t);
    s->calls_count = calls_count(t);
    s->now = t->now;
    s->clock = t->machine.clock;
    s->round = t->round;
    s->slot = t->slot;
    s->reign_first = t->reign_first;
    return true;
}

static void restore_cells(struct trial *t, struct bytes saved)
{
    struct reader cells = reader_of(saved);

    while (reader_left(&cells) > 0) {
        const struct bytes key = read_bytes(&cells, SIZE_MAX), value = read_bytes(&cells, SIZE_MAX);

        if (value.ptr != NULL) kv_put(&t->store, key, value, 0);
        else kv_delete(&t->store, key, 0);
    }
}

void trial_restore(struct trial *t, const struct trial_snapshot *s)
{
    stop_at_base(t, s->calls_count);
    for (size_t i = 0; i < s->waiting.len / sizeof(size_t); i++) {
        struct trial_call *c = call_at(t, ((const size_t *) (const void *) s->waiting.ptr)[i]);

        c->answered = false;
        buf_clear(&c->answer);
    }
    buf_put_bytes_raw(&t->sessions, buf_bytes(&s->sessions));
    restore_cells(t, buf_bytes(&s->cells));
    CHECK(machine_init(&t->machine, &t->store) == 0);
    t->machine.clock = s->clock;
    t->now = s->now;
    t->round = s->round;
    t->slot = s->slot;
    t->reign_first = s->reign_first;
    start_resolver(t);
    renew_all(t);
    wait_probe_restore(t->resolver, buf_bytes(&s->resolver));
}

void trial_snapshot_fini(struct trial_snapshot *s)
{
    buf_fini(&s->cells);
    buf_fini(&s->resolver);
    buf_fini(&s->sessions);
    buf_fini(&s->waiting);
}
