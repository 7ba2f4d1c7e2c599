#include "core/server/clients/user_load.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/access/user_pace.h"
#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/base/log.h"
#include "core/server/clients/meter.h"
#include "core/server/net/clock.h"

enum {
    REQUEST_CREDIT = 1000, /* so that each millisecond adds the rate per second */
    BURST_MS = 1000,       /* unused credit accumulates for this long */
    /* The last large request may exceed a user's limit, which must not stop its renewals. */
    OVERSHOOT_BYTES = 4 * REQUEST_BYTES_MAX,
    REPORTS_CPU_MS = 10, /* of one iteration, or one tick of the CPU clock */
    MANY_RECORDS_MS = 1000,
    SLOW_READER_MS = 10000,
    SLOW_READS_GAP_MS = 30,
    LOG_EVERY_MS = 10000,
    REQUEST_BYTES_OF_A_US = 32, /* the paths in a read are looked up */
    RESPONSE_BYTES_OF_A_US = 256,
};

static const enum share_kind pause_kinds[PAUSES] = {
    [PAUSE_REQUESTS] = SHARE_REQUESTS,   [PAUSE_REQUEST_BYTES] = SHARE_REQUEST_BYTES,
    [PAUSE_OUTPUT] = SHARE_OUTPUT_BYTES, [PAUSE_RATE] = SHARE_RATE,
    [PAUSE_WORK] = SHARE_WORK,           [PAUSE_BULK] = SHARE_WORK,
    [PAUSE_REPLAY] = SHARE_WORK,         [PAUSE_REPORTS] = SHARE_KINDS,
    [PAUSE_SLOW_READS] = SHARE_KINDS,
};

struct orphan {
    struct table_link link;
    struct list member;
    uint64_t tag;
    struct user_load *user;
    struct load_charge charge;
};

struct user_load *user_load_of(struct service *s, struct bytes name)
{
    struct user_usage *usage = user_ledger_entry(&s->loads.ledger, name);

    if (usage == NULL) return NULL;
    struct user_load *u = CONTAINER_OF(usage, struct user_load, usage);

    if (u->member.next != NULL) return u;
    u->account_id = account_of_user(name);
    list_init(&u->member);
    list_init(&u->pages.backlog);
    list_init(&u->opens.backlog);
    out_lanes_init(&u->lanes);
    for (int i = 0; i < PAUSES; i++) list_init(&u->paused[i]);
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
    c->service->loads.output_bytes += now.output_bytes - c->load.charged.output_bytes;
    c->load.charged = now;
}

static void unpause(struct load_paused *p)
{
    if (p->conn != NULL) list_remove(&p->link);
    p->conn = NULL;
}

void load_assign(struct conn *c, struct user_load *user)
{
    const struct load_charge nothing = { 0 };

    if (c->load.user != NULL) {
        charge_change(c->load.user, &c->load.charged, &nothing);
        c->service->loads.output_bytes -= c->load.charged.output_bytes;
    }
    for (int i = 0; c->load.paused != NULL && i < PAUSES; i++) unpause(&c->load.paused[i]);
    free(c->load.paused);
    c->load = (struct conn_load){ .user = user };
    c->out.lanes = user == NULL ? NULL : &user->lanes;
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

static const struct user_pace *pace_of(const struct user_load *u, enum load_pause why)
{
    if (why == PAUSE_WORK) return &u->usage.pace;
    return why == PAUSE_BULK ? &u->bulk_pace : &u->replay_pace;
}

static bool has_time_for_reports(const struct service *s, bool is_resuming)
{
    return share_spent(&s->shares, &s->loads.reports[is_resuming]) < REPORTS_CPU_MS;
}

/* The cost of a read is not known in advance, so after slow ones all users wait for the next iteration.
 * Slow readers wait longer, because another user's request needs several iterations. */
static bool has_time_to_answer(const struct service *s, const struct user_load *u)
{
    const struct user_loads *all = &s->loads;

    return share_spent(&s->shares, &all->slow_reads_cpu) < PACE_VERY_LONG_MS &&
           (all->now_ms >= all->slow_readers_wait_ms ||
            all->now_ms >= u->slow_reader_until_ms);
}

static void note_slow_read(struct service *s, struct user_load *u, uint32_t cpu_ms)
{
    const uint64_t now_ms = clock_now().now_ms;

    share_overdraw(&s->shares, &s->loads.slow_reads_cpu, cpu_ms);
    u->slow_reader_until_ms = now_ms + SLOW_READER_MS;
    if (s->loads.slow_reads_cpu.spent >= PACE_VERY_LONG_MS)
        s->loads.slow_readers_wait_ms = now_ms + SLOW_READS_GAP_MS;
}

static bool ends_with_time(enum load_pause why)
{
    return pause_kinds[why] == SHARE_WORK || why == PAUSE_SLOW_READS;
}

static bool has_room(const struct service *s, const struct user_load *u,
                     enum load_pause why)
{
    if (u == NULL) return true;
    if (why == PAUSE_REPORTS) return has_time_for_reports(s, s->loads.is_resuming);
    if (why == PAUSE_SLOW_READS) return has_time_to_answer(s, u);
    if (pause_kinds[why] == SHARE_WORK)
        return !pace_must_wait(&s->user_shares, &u->usage, pace_of(u, why),
                               s->loads.now_ms);
    if (why != PAUSE_RATE)
        return share_has_room(&s->user_shares, &u->usage, pause_kinds[why], 1);
    return s->user_shares.max[SHARE_RATE] == 0 || u->rate_credit >= REQUEST_CREDIT;
}

static bool has_room_or_pause(struct conn *c, enum load_pause why)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;

    if (has_room(s, u, why)) return true;
    if (ends_with_time(why)) s->user_shares.pausing = true;
    if (c->load.paused == NULL)
        c->load.paused = mem_zalloc(PAUSES * sizeof *c->load.paused);
    struct load_paused *p = &c->load.paused[why];

    if (p->conn != NULL) return false;
    p->conn = c;
    list_push(&u->paused[why], &p->link);
    if (list_empty(&u->member)) list_push(&s->loads.pausing, &u->member);
    if (pause_kinds[why] != SHARE_KINDS)
        share_hit(&s->user_shares, &u->usage, pause_kinds[why], NULL);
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
    if ((message_bytes > LOAD_LARGE_BYTES || c->load.defers_report) &&
        !has_room_or_pause(c, PAUSE_BULK))
        return false;
    if (c->load.defers_report && !has_room_or_pause(c, PAUSE_REPORTS)) return false;
    if (message_bytes <= LOAD_SMALL_BYTES && has_minimum_left(c)) return true;
    return has_room_or_pause(c, PAUSE_REQUESTS) &&
           has_room_or_pause(c, PAUSE_REQUEST_BYTES);
}

bool load_may_report(struct conn *c)
{
    const bool may =
        has_room_or_pause(c, PAUSE_BULK) && has_room_or_pause(c, PAUSE_REPORTS);

    c->load.defers_report |= !may;
    return may;
}

void load_reported(struct conn *c, uint32_t cpu_ms)
{
    struct service *s = c->service;

    share_overdraw(&s->shares, &s->loads.reports[s->loads.is_resuming], cpu_ms);
    c->load.defers_report = false;
    if (cpu_ms >= PACE_LONG_MS)
        load_charge_bulk(c, UINT64_C(1000) * cpu_ms * SHARE_UNIT_BYTES);
}

bool load_may_replay(struct conn *c)
{
    return has_room_or_pause(c, PAUSE_REPLAY);
}

void load_charge_replay(const struct conn *c, uint64_t zxid, uint64_t steps)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;

    if (u == NULL) return;
    if (zxid > u->replayed_zxid) {
        u->replayed_zxid = zxid;
        return;
    }
    /* The pause begins now, after the work. */
    pace_charge_price(&s->user_shares, &u->usage, &u->replay_pace, steps / SHARE_UNIT_BYTES,
                      clock_now().now_ms);
}

bool load_is_modest(const struct conn *c)
{
    return c->load.user != NULL &&
           share_of_user_is_modest(&c->service->shares, &c->load.user->turn);
}

void load_note_many_records(const struct conn *c)
{
    if (c->load.user != NULL)
        c->load.user->many_records_until_ms = c->service->loads.now_ms + MANY_RECORDS_MS;
}

void load_note_active(const struct conn *c)
{
    struct service *s = c->service;

    if (c->load.user != NULL)
        pace_note_active(&s->user_shares, &c->load.user->usage, s->loads.now_ms);
}

void load_charge_bulk(const struct conn *c, uint64_t steps)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;
    const uint64_t work_us = steps / SHARE_UNIT_BYTES;

    if (u == NULL) return;
    /* The pause begins now, after the work. */
    pace_charge(&s->user_shares, &u->usage, &u->bulk_pace, work_us,
                s->user_shares.clock_ms());
}

bool load_outruns_flush(const struct conn *c, size_t total_max)
{
    const struct service *s = c->service;

    if (!s->is_flush_behind || s->out_bytes <= total_max) return false;
    if (c->load.user == NULL)
        return s->out_bytes > s->loads.output_bytes + LOAD_LITTLE_OUTPUT_BYTES;
    return c->load.user->usage.used[SHARE_OUTPUT_BYTES] > LOAD_LITTLE_OUTPUT_BYTES;
}

/* Without a user's limit, reads wait while they outrun the flush. */
static bool flush_keeps_up(struct conn *c)
{
    if (!load_outruns_flush(c, SERVICE_OUT_MAX / 2)) return true;
    conn_wake(c);
    return false;
}

static bool has_room_if_large(const struct job *j)
{
    if (!j->is_large || !load_large_must_wait(j->conn)) return true;
    conn_wake(j->conn);
    return false;
}

bool load_may_answer(const struct job *j)
{
    if (j->class == JOB_WRITE || j->class == JOB_CALL || load_is_for_session(j))
        return true;
    if (j->conn->load.user == NULL) return flush_keeps_up(j->conn);
    return has_room_or_pause(j->conn, PAUSE_OUTPUT) &&
           has_room_or_pause(j->conn, PAUSE_WORK) &&
           has_room_or_pause(j->conn, PAUSE_SLOW_READS) && has_room_if_large(j);
}

void load_charge_read(const struct job *j, size_t response_bytes, uint64_t fuel,
                      uint32_t cpu_ms)
{
    struct service *s = j->conn->service;
    struct user_load *u = j->conn->load.user;

    if (u == NULL || !j->conn->admission.admitted || load_is_for_session(j)) return;
    if (cpu_ms >= PACE_LONG_MS && j->kind != JOB_QUERIES) note_slow_read(s, u, cpu_ms);
    pace_charge_timed(&s->user_shares, &u->usage, &u->usage.pace,
                      PACE_READ_US + j->held / REQUEST_BYTES_OF_A_US +
                          response_bytes / RESPONSE_BYTES_OF_A_US + fuel / FUEL_OF_A_US,
                      cpu_ms, s->loads.now_ms);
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

/* While connections are paused, new credit is theirs: user_loads_turn() hands it out. */
bool load_may_start(const struct job *j)
{
    struct user_load *u = j->conn->load.user;

    if (u == NULL || load_is_for_session(j)) return true;
    if (list_empty(&u->paused[PAUSE_RATE])) rate_refill(j->conn->service, u);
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
    return !has_room(c->service, c->load.user, PAUSE_OUTPUT);
}

bool load_may_output(struct conn *c)
{
    return has_room_or_pause(c, PAUSE_OUTPUT);
}

bool load_is_tired(const struct conn *c)
{
    return c->load.user != NULL &&
           share_of_user_is_over(&c->service->shares, &c->load.user->turn);
}

bool load_is_overdrawn(const struct conn *c)
{
    return c->load.user != NULL &&
           share_of_user_is_over(&c->service->shares, &c->load.user->overdraft);
}

bool load_reads_little(const struct conn *c)
{
    const struct service *s = c->service;

    if (s->reads.behind && c->load.user != NULL &&
        s->loads.now_ms < c->load.user->many_records_until_ms)
        return true;
    return load_is_tired(c) || !has_room(c->service, c->load.user, PAUSE_REQUESTS) ||
           !has_room(c->service, c->load.user, PAUSE_REQUEST_BYTES);
}

/* --- the service --- */

static bool may_resume(const struct service *s, const struct user_load *u,
                       enum load_pause why)
{
    if (list_empty(&u->paused[why])) return false;
    return why == PAUSE_REPORTS ? has_time_for_reports(s, true) : has_room(s, u, why);
}

/* False: no connection of the user is paused any more. */
static bool resume_user(struct service *s, struct user_load *u,
                        void (*resume)(struct conn *c))
{
    bool paused = false;

    rate_refill(s, u);
    for (enum load_pause why = 0; why < PAUSES; why++) {
        while (may_resume(s, u, why) && !share_of_user_is_over(&s->shares, &u->turn)) {
            struct load_paused *p = LIST_FIRST(&u->paused[why], struct load_paused, link);
            struct conn *c = p->conn;

            unpause(p);
            resume(c);
        }
    }
    for (enum load_pause why = 0; why < PAUSES; why++) {
        if (list_empty(&u->paused[why])) continue;
        paused = true;
        if (ends_with_time(why)) s->user_shares.pausing = true;
    }
    return paused;
}

static bool has_time_to_resume(const struct service *s)
{
    return share_spent(&s->shares, &s->loads.resuming_cpu) < METER_SLICE_CPU_MS;
}

/* The user who uses up the time for reports goes behind the others. So do all who were resumed, if
 * the time for resuming runs out. */
static void resume_users(struct service *s, void (*resume)(struct conn *c))
{
    struct list *all = &s->loads.pausing, *last = NULL;

    s->loads.is_resuming = true;
    LIST_EACH_SAFE(at, after, all)
    {
        const bool had_time = has_time_for_reports(s, true);
        const uint32_t began_ms = meter_cpu_ms(&s->meter);

        if (!has_time_to_resume(s)) {
            list_remove(all);
            list_push(at, all); /* the list now begins with `at` */
            break;
        }
        if (!resume_user(s, CONTAINER_OF(at, struct user_load, member), resume))
            list_remove(at);
        else if (had_time && !has_time_for_reports(s, true)) last = at;
        share_overdraw(&s->shares, &s->loads.resuming_cpu,
                       meter_cpu_ms(&s->meter) - began_ms);
    }
    s->loads.is_resuming = false;
    if (last == NULL) return;
    list_remove(last);
    list_push(all, last);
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

    if (u != NULL) pace_note_active(&s->user_shares, &u->usage, s->loads.now_ms);
    *by = 0;
}

void user_loads_turn(struct service *s, void (*resume)(struct conn *c))
{
    s->user_shares.now_ms = uv_now(s->loop);
    if (s->config->access == ACCESS_CLOSED) {
        s->loads.now_ms = clock_now().now_ms;
        note_writer(s, &s->loads.writers[1]);
        note_writer(s, &s->loads.writers[0]);
    }
    resume_users(s, resume);
}

bool user_loads_again(const struct service *s)
{
    LIST_EACH(at, &s->loads.pausing)
    {
        for (enum load_pause why = 0; why < PAUSES; why++) {
            if (may_resume(s, CONTAINER_OF(at, struct user_load, member), why)) return true;
        }
    }
    return false;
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

static uint64_t replica_clock_ms(void)
{
    return clock_now().now_ms;
}

void user_loads_init(struct service *s)
{
    s->user_shares.clock_ms = replica_clock_ms;
    memcpy(s->user_shares.max, s->config->user_max, sizeof s->user_shares.max);
    connections_default_fit(s);
    user_ledger_init(&s->loads.ledger, sizeof(struct user_load));
    list_init(&s->loads.pausing);
    list_init(&s->loads.orphans_all);
}

void user_loads_fini(struct service *s)
{
    struct user_loads *all = &s->loads;

    while (!list_empty(&all->orphans_all))
        orphan_free(all, LIST_FIRST(&all->orphans_all, struct orphan, member));
    table_fini(&all->orphans);
    user_ledger_clear(&all->ledger);
}
