#include "core/server/clients/user_load.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/base/log.h"

enum {
    REQUEST_CREDIT = 1000, /* so that each millisecond adds the rate per second */
    BURST_MS = 1000,       /* unused credit accumulates for this long */
    /* The last large request may exceed a user's limit, which must not stop its renewals. */
    OVERSHOOT_BYTES = 4 * REQUEST_BYTES_MAX,
    LOG_EVERY_MS = 10000,
};

static const enum share_kind pause_kinds[PAUSES] = {
    [PAUSE_REQUESTS] = SHARE_REQUESTS,
    [PAUSE_REQUEST_BYTES] = SHARE_REQUEST_BYTES,
    [PAUSE_OUTPUT] = SHARE_OUTPUT_BYTES,
    [PAUSE_RATE] = SHARE_RATE,
};

struct orphan {
    struct table_link link;
    struct list member;
    uint64_t tag;
    struct user_load *user;
    struct load_charge charge;
};

static enum step_result resume_step(struct work_source *source);

static void paused_init(struct paused_conns *p, struct service *s, struct user_load *u)
{
    p->service = s;
    p->user = u;
    p->source = (struct work_source){ .step = resume_step,
                                      .stage = STAGE_CLIENTS,
                                      .account_id = load_delivery_account(u),
                                      .user = u };
    list_init(&p->member);
    for (int i = 0; i < PAUSES; i++) list_init(&p->at[i]);
}

struct user_load *user_load_of(struct service *s, struct bytes name)
{
    struct user_usage *usage = user_ledger_entry(&s->loads.ledger, name);

    if (usage == NULL) return NULL;
    struct user_load *u = CONTAINER_OF(usage, struct user_load, usage);

    if (u->account_id != 0) return u;
    u->account_id = account_of_user(name);
    paused_init(&u->paused, s, u);
    u->rate_credit = s->user_shares.max[SHARE_RATE] * BURST_MS;
    return u;
}

/* --- charges --- */

static void charge_change(struct user_load *u, const struct load_charge *from,
                          const struct load_charge *to)
{
    uint64_t *used = u->usage.used;

    used[SHARE_CONNECTIONS] += to->connections - from->connections;
    used[SHARE_REQUESTS] += to->requests - from->requests;
    used[SHARE_REQUEST_BYTES] += to->request_bytes - from->request_bytes;
    used[SHARE_WAITING_CALLS] += to->calls - from->calls;
    used[SHARE_WAITING_BYTES] += to->call_bytes - from->call_bytes;
    used[SHARE_OUTPUT_BYTES] += to->output_bytes - from->output_bytes;
    u->input_bytes += to->input_bytes - from->input_bytes;
    u->renewals += to->renewals - from->renewals;
}

void load_update(struct conn *c)
{
    if (c->load.user == NULL) return;
    const struct load_charge now = { .connections = 1,
                                     .requests = c->jobs - c->calls,
                                     .request_bytes = c->job_bytes - c->call_bytes,
                                     .calls = c->calls,
                                     .call_bytes = c->call_bytes,
                                     .renewals = c->renewals,
                                     .input_bytes = c->in_counted,
                                     .output_bytes = c->out_counted };

    charge_change(c->load.user, &c->load.charged, &now);
    c->load.charged = now;
}

static void unpause(struct load_paused *p)
{
    if (p->conn != NULL) list_remove(&p->link);
    p->conn = NULL;
}

static void source_move(struct conn *c, struct work_source *source, uint64_t account_id)
{
    const bool has_work = source_has_work(source);

    scheduler_cancel(c->service->scheduler, source);
    source->account_id = account_id;
    source->user = c->load.user;
    if (has_work && !c->closing) scheduler_wake(c->service->scheduler, source);
}

void load_assign(struct conn *c, struct user_load *user)
{
    const struct load_charge nothing = { 0 };
    const uint64_t flow = flow_of(user == NULL ? 0 : user->account_id, c->number);

    if (c->load.user != NULL) charge_change(c->load.user, &c->load.charged, &nothing);
    for (int i = 0; c->load.paused != NULL && i < PAUSES; i++) unpause(&c->load.paused[i]);
    free(c->load.paused);
    c->load = (struct conn_load){ .user = user };
    source_move(c, &c->work, account_of_flow(c->service->config->id, flow));
    source_move(c, &c->feed, load_delivery_account(user));
    load_update(c);
}

void load_orphan_add(const struct job *j)
{
    struct user_loads *all = &j->conn->service->loads;

    if (j->conn->load.user == NULL) return;
    struct orphan *o = mem_alloc(sizeof *o);

    *o = (struct orphan){ .tag = j->tag, .user = j->conn->load.user };
    o->charge = job_counts_as_call(j)
                    ? (struct load_charge){ .calls = 1, .call_bytes = j->held }
                    : (struct load_charge){ .requests = 1, .request_bytes = j->held };
    o->charge.renewals = j->kind == JOB_RENEWS;
    charge_change(o->user, &(struct load_charge){ 0 }, &o->charge);
    all->orphan_bytes += j->held;
    list_push(&all->orphans_all, &o->member);
    table_add(&all->orphans, &o->link, hash_u64(o->tag, 0));
}

static void orphan_free(struct user_loads *all, struct orphan *o)
{
    charge_change(o->user, &o->charge, &(struct load_charge){ 0 });
    all->orphan_bytes -= o->charge.call_bytes + o->charge.request_bytes;
    list_remove(&o->member);
    table_remove(&all->orphans, &o->link);
    free(o);
}

void load_orphan_answered(struct service *s, uint64_t tag)
{
    if (s->loads.orphans.count == 0) return;
    struct table_link *at = table_chain(&s->loads.orphans, hash_u64(tag, 0));

    while (at != NULL && CONTAINER_OF(at, struct orphan, link)->tag != tag) at = at->next;
    if (at != NULL) orphan_free(&s->loads, CONTAINER_OF(at, struct orphan, link));
}

/* --- limits --- */

static bool user_has_room(const struct service *s, const struct user_load *u,
                          enum load_pause why)
{
    if (u == NULL) return true;
    if (why != PAUSE_RATE)
        return share_has_room(&s->user_shares, &u->usage, pause_kinds[why], 1);
    return s->user_shares.max[SHARE_RATE] == 0 || u->rate_credit >= REQUEST_CREDIT;
}

/* False if the connection was paused for this reason already. */
static bool pause_conn(struct conn *c, enum load_pause why)
{
    struct service *s = c->service;
    struct paused_conns *all =
        c->load.user == NULL ? &s->loads.paused : &c->load.user->paused;

    if (c->load.paused == NULL)
        c->load.paused = mem_zalloc(PAUSES * sizeof *c->load.paused);
    struct load_paused *p = &c->load.paused[why];

    if (p->conn != NULL) return false;
    p->conn = c;
    list_push(&all->at[why], &p->link);
    if (list_empty(&all->member)) list_push(&s->loads.pausing, &all->member);
    return true;
}

static bool has_room_or_pause(struct conn *c, enum load_pause why)
{
    if (user_has_room(c->service, c->load.user, why)) return true;
    if (pause_conn(c, why))
        share_hit(&c->service->user_shares, &c->load.user->usage, pause_kinds[why], NULL);
    return false;
}

/* Orphans use up the minimum too, or each reconnection would add to them. So do the bytes that
 * requests hold, because a small ZooKeeper request can expand to hundreds of kilobytes. */
static bool has_minimum_left(const struct conn *c)
{
    const uint64_t *max = c->service->user_shares.max, *used = c->load.user->usage.used;
    const uint64_t extra = LOAD_REQUESTS_MIN * used[SHARE_CONNECTIONS];
    const uint64_t extra_bytes = extra * LOAD_SMALL_BYTES + OVERSHOOT_BYTES;

    return c->jobs - c->calls < LOAD_REQUESTS_MIN &&
           (max[SHARE_REQUESTS] == 0 ||
            used[SHARE_REQUESTS] < max[SHARE_REQUESTS] + extra) &&
           (max[SHARE_REQUEST_BYTES] == 0 ||
            used[SHARE_REQUEST_BYTES] < max[SHARE_REQUEST_BYTES] + extra_bytes);
}

bool load_may_take(struct conn *c, size_t message_bytes)
{
    if (c->load.user == NULL || c->parting_ms != 0) return true;
    if (message_bytes <= LOAD_SMALL_BYTES && has_minimum_left(c)) return true;
    return has_room_or_pause(c, PAUSE_REQUESTS) &&
           has_room_or_pause(c, PAUSE_REQUEST_BYTES);
}

/* Half of the room above SERVICE_OUT_AIM is for small output. The rest is for what cannot wait. */
bool load_may_output(struct conn *c, size_t bytes)
{
    const size_t total = c->service->out_bytes;

    if (c->load.user != NULL && !has_room_or_pause(c, PAUSE_OUTPUT)) return false;
    if (total <= SERVICE_OUT_AIM) return true;
    if (total <= (SERVICE_OUT_AIM + SERVICE_OUT_MAX) / 2 &&
        out_queued(&c->out) + bytes <= LOAD_SMALL_OUTPUT_BYTES)
        return true;
    (void) pause_conn(c, PAUSE_OUTPUT);
    return false;
}

static void rate_refill(const struct service *s, struct user_load *u)
{
    const uint64_t rate = s->user_shares.max[SHARE_RATE], now_ms = uv_now(s->loop);
    const uint64_t passed_ms =
        now_ms - u->rate_ms < BURST_MS ? now_ms - u->rate_ms : BURST_MS;

    u->rate_ms = now_ms;
    u->rate_credit += rate * passed_ms;
    if (u->rate_credit > rate * BURST_MS) u->rate_credit = rate * BURST_MS;
}

/* While connections are paused, new credit is theirs: resume_step() hands it out. */
bool load_may_start(const struct job *j)
{
    struct user_load *u = j->conn->load.user;

    if (u == NULL || load_is_for_session(j)) return true;
    if (list_empty(&u->paused.at[PAUSE_RATE])) rate_refill(j->conn->service, u);
    return has_room_or_pause(j->conn, PAUSE_RATE);
}

void load_started(const struct job *j)
{
    struct user_load *u = j->conn->load.user;

    if (u == NULL || load_is_for_session(j) || u->rate_credit < REQUEST_CREDIT) return;
    u->rate_credit -= REQUEST_CREDIT;
}

enum share_kind load_exceeded_by_move(const struct conn *c, const struct user_load *to)
{
    const struct load_charge *held = &c->load.charged;
    const struct {
        enum share_kind kind;
        uint64_t amount, free; /* a login itself must fit */
    } moved[] = { { SHARE_CONNECTIONS, 1, 0 },
                  { SHARE_REQUESTS, held->requests, LOAD_REQUESTS_MIN },
                  { SHARE_REQUEST_BYTES, held->request_bytes, 4 * LOAD_SMALL_BYTES },
                  { SHARE_WAITING_CALLS, held->calls, 0 },
                  { SHARE_WAITING_BYTES, held->call_bytes, 0 },
                  { SHARE_OUTPUT_BYTES, held->output_bytes, 4 * LOAD_SMALL_BYTES } };

    for (size_t i = 0; to != NULL && i < sizeof moved / sizeof *moved; i++) {
        if (moved[i].amount > moved[i].free &&
            !share_has_room(&c->service->user_shares, &to->usage, moved[i].kind,
                            moved[i].amount))
            return moved[i].kind;
    }
    return SHARE_KINDS;
}

bool load_output_is_full(const struct conn *c)
{
    return !user_has_room(c->service, c->load.user, PAUSE_OUTPUT);
}

/* --- the service --- */

/* Returns PAUSES if no connection can be resumed. */
static enum load_pause resumable(const struct paused_conns *p)
{
    for (enum load_pause why = 0; why < PAUSES; why++) {
        if (!list_empty(&p->at[why]) && user_has_room(p->service, p->user, why) &&
            (why != PAUSE_OUTPUT || p->service->out_bytes <= SERVICE_OUT_AIM))
            return why;
    }
    return PAUSES;
}

/* The connection runs within this step, so it has taken its room before the next one is considered. */
static enum step_result resume_step(struct work_source *source)
{
    struct paused_conns *p = CONTAINER_OF(source, struct paused_conns, source);

    if (p->user != NULL) rate_refill(p->service, p->user);
    const enum load_pause why = resumable(p);

    if (why == PAUSES) return list_empty(&p->at[PAUSE_RATE]) ? STEP_DONE : STEP_LATER;
    struct load_paused *first = LIST_FIRST(&p->at[why], struct load_paused, link);
    struct conn *c = first->conn;

    unpause(first);
    p->service->resume(c);
    return STEP_MORE;
}

static bool has_none(const struct paused_conns *p)
{
    for (enum load_pause why = 0; why < PAUSES; why++) {
        if (!list_empty(&p->at[why])) return false;
    }
    return true;
}

void user_loads_wake(struct service *s)
{
    LIST_EACH_SAFE(at, after, &s->loads.pausing)
    {
        struct paused_conns *p = CONTAINER_OF(at, struct paused_conns, member);
        const bool awaits_credit =
            !list_empty(&p->at[PAUSE_RATE]) && !source_has_work(&p->source);

        if (has_none(p)) list_remove(at);
        else if (awaits_credit || resumable(p) != PAUSES)
            scheduler_wake(s->scheduler, &p->source);
    }
}

/* The user is looked up later, because the state is not consistent within a batch. */
void user_loads_note_write(struct service *s, uint64_t by)
{
    uint64_t *writers = s->loads.writers;

    if (by < PRINCIPAL_ANYBODY || by == writers[0]) return;
    writers[1] = writers[0];
    writers[0] = by;
}

static void note_writer(struct service *s, uint64_t *by)
{
    if (*by == 0) return;
    const struct user_load *u = user_load_of(
        s, permissions_limited_user(&driver_queries(s->driver)->permissions,
                                    driver_tally(s->driver)->access_zxid, *by));

    if (u != NULL) scheduler_note_active(s->scheduler, u->account_id);
    *by = 0;
}

void user_loads_report_writers(struct service *s)
{
    if (s->config->access != ACCESS_CLOSED) return;
    note_writer(s, &s->loads.writers[1]);
    note_writer(s, &s->loads.writers[0]);
}

void user_loads_sweep(struct service *s)
{
    struct user_loads *all = &s->loads;
    const uint64_t now_ms = uv_now(s->loop);

    for (enum share_kind kind = 0; kind < SHARE_KINDS; kind++) {
        const struct share_hits *hits = &s->user_shares.hits[kind];

        if (hits->count == all->logged_hits[kind]) continue;
        if (all->logged_ms[kind] != 0 && now_ms - all->logged_ms[kind] < LOG_EVERY_MS)
            continue;
        log_line(share_is_flow_control(kind) ? LOG_INFO : LOG_WARN, "clients",
                 "msg=\"a user reached a limit\" limit=%s value=%" PRIu64
                 " user=%s times=%" PRIu64,
                 share_key(kind), s->user_shares.max[kind], hits->user,
                 hits->count - all->logged_hits[kind]);
        all->logged_hits[kind] = hits->count;
        all->logged_ms[kind] = now_ms;
    }
}

/* The default must leave room for other users on a server with few file descriptors, too.
 */
static void connections_default_fit(struct service *s)
{
    uint64_t *max = &s->user_shares.max[SHARE_CONNECTIONS];

    if (!s->config->user_connections_given && *max > s->conns_max / 2)
        *max = s->conns_max / 2;
}

void user_loads_init(struct service *s)
{
    memcpy(s->user_shares.max, s->config->user_max, sizeof s->user_shares.max);
    connections_default_fit(s);
    user_ledger_init(&s->loads.ledger, sizeof(struct user_load));
    list_init(&s->loads.pausing);
    paused_init(&s->loads.paused, s, NULL);
    list_init(&s->loads.orphans_all);
}

void user_loads_fini(struct service *s)
{
    struct user_loads *all = &s->loads;

    while (!list_empty(&all->orphans_all))
        orphan_free(all, LIST_FIRST(&all->orphans_all, struct orphan, member));
    table_fini(&all->orphans);
    scheduler_cancel(s->scheduler, &all->paused.source);
    scheduler_cancel(s->scheduler, &all->replays.source);
    LIST_EACH(at, &all->ledger.all)
    {
        struct user_load *u = CONTAINER_OF(at, struct user_load, usage.member);

        scheduler_cancel(s->scheduler, &u->paused.source);
        scheduler_cancel(s->scheduler, &u->replays.source);
    }
    user_ledger_clear(&all->ledger);
}
