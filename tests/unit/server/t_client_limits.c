/* t_client_limits.c -- the limits on the work of one loop iteration, whatever the client protocol. */
#include "core/access/user_pace.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/server/clients/service.h"
#include "core/server/clients/watches.h"
#include "core/watch/watch_inside.h"
#include "tests/lib/server/line_crowd.h"

static uint64_t slow_us;
static unsigned beats;

static uint64_t slow_now_us(void)
{
    return slow_us += PULSE_US;
}

static void count_beat(void *ctx)
{
    (void) ctx;
    beats++;
}

/* Accepting, reading and writing each take a step for every connection. */
static void every_loop_over_connections_keeps_the_pulse(void)
{
    enum { CLIENTS = 8 * PULSE_ITEMS };
    static struct client clients[CLIENTS];

    begin(1);
    scene_node(world, 1)->front->service.pulse =
        (struct pulse){ .now_us = slow_now_us, .beat = count_beat };
    for (int i = 0; i < CLIENTS; i++) dial(&clients[i], 1);
    scene_run(world, 100);
    OK(beats >= CLIENTS / PULSE_ITEMS);
    beats = 0;
    for (int i = 0; i < CLIENTS; i++) say(&clients[i], "open\n");
    for (int i = 0; i < CLIENTS; i++) (void) hear(&clients[i], 1);
    OK(beats >= 2 * CLIENTS / PULSE_ITEMS);
    for (int i = 0; i < CLIENTS; i++) hang_up(&clients[i]);
    end();
}

static volatile sig_atomic_t polling_ends;

static void count_polling_end(int number)
{
    polling_ends += number == PULSE_SIGNAL;
}

static void a_whole_poll_of_skipped_sockets_ends_the_polling(void)
{
    struct service *s = (begin(1), &scene_node(world, 1)->front->service);
    uv_buf_t buf;

    open_session(&one, 1);
    struct conn *c = LIST_FIRST(&s->conns, struct conn, member);

    signal(PULSE_SIGNAL, count_polling_end);
    for (int iteration = 0; iteration < 2; iteration++) {
        s->reads.time.exhausted = true;
        for (int i = 1; i <= READ_BUDGET_POLL_SOCKETS; i++) {
            c->stream.alloc_cb((uv_handle_t *) &c->stream, 0, &buf);
            IS(polling_ends, iteration + (i == READ_BUDGET_POLL_SOCKETS));
        }
        service_clients(s).flush(s);
    }
    signal(PULSE_SIGNAL, SIG_DFL);
    end();
}

static uint64_t submitted_flow;

int __real_replica_submit(struct replica *r, struct replica_time time, uint64_t tag,
                          uint64_t flow, struct bytes request);
int __wrap_replica_submit(struct replica *r, struct replica_time time, uint64_t tag,
                          uint64_t flow, struct bytes request);
int __wrap_replica_submit(struct replica *r, struct replica_time time, uint64_t tag,
                          uint64_t flow, struct bytes request)
{
    submitted_flow = flow;
    return __real_replica_submit(r, time, tag, flow, request);
}

/* The write waits for the read before it. Meanwhile a second hello could change the key. */
static void a_write_takes_the_turn_of_the_user_who_sent_it(void)
{
    struct service *s = (begin(1), &scene_node(world, 1)->front->service);

    open_session(&one, 1);
    struct conn *c = LIST_FIRST(&s->conns, struct conn, member);
    const struct access_principal before = c->who;

    c->who = (struct access_principal){ .key = PRINCIPAL_KEYS_FIRST, .name = "ann" };
    const uint64_t flow = auth_flow(c);

    tls_accept_take(&c->tls_accept, BYTES_LIT("sure /\nset /a x\n"));
    c->who = before;
    OK(auth_flow(c) != flow && submitted_flow != flow);
    (void) hear(&one, 2);
    IS(submitted_flow, flow);
    end();
}

static uint64_t notifications_us;
static bool leaves_backlog;

void __real_out_queue_flush(struct out_queue *q, struct time_budget *budget,
                            void (*each)(struct out *o, int code));
void __wrap_out_queue_flush(struct out_queue *q, struct time_budget *budget,
                            void (*each)(struct out *o, int code));
void __wrap_out_queue_flush(struct out_queue *q, struct time_budget *budget,
                            void (*each)(struct out *o, int code))
{
    if (q->kind == OUT_DEFERRED) notifications_us = budget->limit_us;
    if (!leaves_backlog) __real_out_queue_flush(q, budget, each);
}

static void deferred_events_get_a_share_of_a_long_iteration(void)
{
    struct service *s = (begin(1), &scene_node(world, 1)->front->service);
    struct list waiting;

    leaves_backlog = true;
    list_push(&s->deferred.arrived, &waiting);
    service_clients(s).flush(s);
    list_remove(&waiting);
    leaves_backlog = false;
    IS(s->deferred_ms, uv_now(s->loop));
    s->deferred_ms -= 40;
    service_clients(s).flush(s);
    IS(notifications_us, BUDGET_NOTIFICATIONS_US + 10000);
    service_clients(s).flush(s);
    IS(notifications_us, BUDGET_NOTIFICATIONS_US);
    end();
}

static int parting_count(const struct service *s)
{
    int count = 0;

    LIST_EACH(at, &s->conns)
    count += CONTAINER_OF(at, struct conn, member)->parting_ms != 0;
    return count;
}

static void connections_that_end_together_flush_over_several_iterations(void)
{
    enum { FIT = 4, LINE_BYTES = SHARE_TURN_COST * SHARE_UNIT_BYTES / FIT };
    struct service *s = begin_with_crowd();

    for (int i = 0; i < CROWD; i++) wire_set_window(crowd[i].wire, LINE_BYTES);
    LIST_EACH(at, &s->conns)
    {
        queue_line(CONTAINER_OF(at, struct conn, member), LINE_BYTES);
        conn_end(CONTAINER_OF(at, struct conn, member));
    }
    while (parting_count(s) == 0) world_step(world);
    IS(parting_count(s), FIT);
    for (int i = 0; i < CROWD; i++) {
        IS(strlen(hear_end(&crowd[i])), LINE_BYTES);
        OK(crowd[i].ended);
    }
    end_with_crowd();
}

static size_t watches_in_memory(const struct service *s)
{
    size_t count = watch_count(&s->feed.watches);

    LIST_EACH(at, &s->feed.watches.dropped)
    {
        count += CONTAINER_OF(at, struct watch_owner, dropped)->count;
    }
    return count;
}

/* The server does not read from the crowd, so it notices the failures only when it writes. */
static size_t most_freed_at_once(const char *user, int watches)
{
    struct service *s = begin_with_crowd();
    size_t most = 0;

    for (int i = 0; i < CROWD; i++) {
        struct buf lines = { 0 };

        for (int n = 0; n < watches; n++) buf_put_text(&lines, "watch /\n");
        wire_send(crowd[i].wire, buf_bytes(&lines));
        buf_fini(&lines);
        (void) hear(&crowd[i], (uint32_t) watches);
    }
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        IS(watches_count(c), watches);
        if (user != NULL) load_assign(c, user_load_of(s, bytes_str(user)));
        (void) uv_read_stop(&c->stream);
    }
    for (int i = 0; i < CROWD; i++) hang_up(&crowd[i]);
    scene_run(world, 100);
    IS(s->protocol_listeners[0].clients, CROWD);
    LIST_EACH(at, &s->conns) queue_line(CONTAINER_OF(at, struct conn, member), 1);
    for (size_t held = watches_in_memory(s); held > 0; held = watches_in_memory(s)) {
        world_step(world);
        const size_t freed = held - watches_in_memory(s);

        if (freed > most) most = freed;
    }
    IS(s->protocol_listeners[0].clients, 0);
    end();
    return most;
}

static void the_watches_of_connections_that_fail_together_are_freed_in_turns(void)
{
    enum {
        TURNS_OF_AN_ITERATION = 4,
        MOST = TURNS_OF_AN_ITERATION * FEED_RECLAIMS_A_TURN,
        MANY = 3 * MOST / CROWD + 1
    };

    IS(most_freed_at_once(NULL, MANY), MOST);
    IS(most_freed_at_once("ann", MANY), MOST);
}

static void an_evicted_connection_loses_its_watches_takes_no_request_and_closes(void)
{
    static struct work_clock cpu;
    struct service *s = begin_with_crowd();
    struct conn *c = LIST_FIRST(&s->conns, struct conn, member);

    say(&crowd[0], "watch /\n");
    (void) hear(&crowd[0], 1);
    buf_clear(&crowd[0].heard);
    load_assign(c, user_load_of(s, BYTES_LIT("ann")));
    s->meter.cpu = &cpu;
    OK(!s->feed.io.evicts((uintptr_t) c, WATCHES_MAX));
    cpu.cpu_ms += 1000;
    OK(s->feed.io.evicts((uintptr_t) c, WATCH_MANY_HIT));
    IS(watches_count(c), 0);
    tls_accept_take(&c->tls_accept, BYTES_LIT("own /late\n"));
    OK(list_empty(&c->started) && list_empty(&c->queued));
    STR(hear_end(&crowd[0]), "");
    OK(crowd[0].ended);
    say(&crowd[1], "sure /late\n");
    STR(hear(&crowd[1], 1), "no no_node\n");
    end_with_crowd();
}

enum { CHECKS_THAT_FIT = 4 };

static struct checks {
    uint64_t turn;
    int in_turn, in_turn_max;
    bool may_pass;
} checks;

static void count_check(const struct conn *c)
{
    if (checks.turn != c->service->shares.turn) checks.in_turn = 0;
    checks.turn = c->service->shares.turn;
    if (++checks.in_turn > checks.in_turn_max) checks.in_turn_max = checks.in_turn;
}

/* Behaves like a ZooKeeper connection that checks a long ACL and then waits for a listing. */
static bool check_and_wait(struct conn *c, struct bytes message)
{
    (void) message;
    if (checks.may_pass) return false;
    count_check(c);
    meter_add(c, SHARE_TURN_COST * SHARE_UNIT_BYTES / CHECKS_THAT_FIT);
    conn_wake(c);
    return true;
}

static void the_checks_of_waiting_messages_count_against_the_iteration(void)
{
    struct service *s = begin_with_crowd();
    struct client_protocol waiting = LINE_PROTOCOL;

    waiting.must_wait = check_and_wait;
    LIST_EACH(at, &s->conns) CONTAINER_OF(at, struct conn, member)->wire = &waiting;
    for (int i = 0; i < CROWD; i++) say(&crowd[i], "get /a\n");
    scene_run(world, 200); /* each message is checked on arrival, whatever the budget */
    checks.in_turn_max = 0;
    scene_run(world, 10);
    IS(checks.in_turn_max, CHECKS_THAT_FIT);
    checks.may_pass = true;
    for (int i = 0; i < CROWD; i++) STR(hear(&crowd[i], 1), "no no_node\n");
    end_with_crowd();
}

static void a_user_stays_active_while_its_message_waits(void)
{
    struct service *s = begin_with_crowd();
    struct conn *c = LIST_FIRST(&s->conns, struct conn, member);
    struct client_protocol waiting = LINE_PROTOCOL;
    const struct user_usage bob = { 0 };

    checks.may_pass = false;
    waiting.must_wait = check_and_wait;
    c->wire = &waiting;
    s->user_shares.max[SHARE_WORK] = USER_WORK_PERCENT;
    load_assign(c, user_load_of(s, BYTES_LIT("ann")));
    say(&crowd[0], "get /a\n");
    scene_run(world, PACE_ACTIVE_MS + 100);
    OK(pace_is_limited(&s->user_shares, &bob, s->loads.now_ms));
    checks.may_pass = true;
    STR(hear(&crowd[0], 1), "no no_node\n");
    end_with_crowd();
}

static bool take_expensively(struct conn *c, struct bytes message)
{
    count_check(c);
    conn_spend(c, SHARE_USER_COST * SHARE_UNIT_BYTES);
    return LINE_PROTOCOL.take(c, message);
}

/* Returns the most messages that one iteration has taken, if each connection sends one. */
static int most_taken_at_once(struct service *s, const struct client_protocol *wire)
{
    checks = (struct checks){ 0 };
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        c->wire = wire;
        load_assign(c, user_load_of(s, BYTES_LIT("greedy")));
        tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    }
    for (int i = 0; i < CROWD; i++) STR(hear(&crowd[i], 1), "no no_node\n");
    return checks.in_turn_max;
}

static void many_connections_of_one_user_take_few_expensive_messages_in_one_iteration(void)
{
    struct client_protocol expensive = LINE_PROTOCOL;

    expensive.take = take_expensively;
    IS(most_taken_at_once(begin_with_crowd(), &expensive), 2);
    end_with_crowd();
}

static bool check_expensively(struct conn *c, struct bytes message)
{
    (void) message;
    count_check(c);
    meter_add(c, SHARE_USER_COST * SHARE_UNIT_BYTES);
    return false;
}

static void the_check_of_a_message_counts_even_if_the_message_need_not_wait(void)
{
    struct client_protocol expensive = LINE_PROTOCOL;

    expensive.must_wait = check_expensively;
    IS(most_taken_at_once(begin_with_crowd(), &expensive), 2);
    end_with_crowd();
}

static struct work_clock cpu;

static bool take_unmetered(struct conn *c, struct bytes message)
{
    count_check(c);
    cpu.cpu_ms += METER_SLICE_CPU_MS / 2;
    return LINE_PROTOCOL.take(c, message);
}

static void the_cpu_time_of_a_users_connections_adds_up(void)
{
    struct service *s = begin_with_crowd();
    struct client_protocol slow = LINE_PROTOCOL;

    slow.take = take_unmetered;
    driver_quarantine(s->driver)->clock = &cpu;
    IS(most_taken_at_once(s, &slow), 3);
    driver_quarantine(s->driver)->clock = NULL;
    end_with_crowd();
}

static void a_user_with_many_snapshots_gets_no_more_pages_than_a_user_with_one(void)
{
    enum { NODES = 200 };
    struct service *s = begin_with_crowd();
    uint32_t crowd_lines = 0;

    LIST_EACH(at, &s->conns)
    load_assign(CONTAINER_OF(at, struct conn, member), user_load_of(s, BYTES_LIT("ann")));
    open_session(&one, 1);
    for (int i = 0; i < NODES; i++) say(&one, formatted("own /n%d\n", i));
    (void) hear(&one, NODES);
    for (int i = 0; i < CROWD; i++) say(&crowd[i], "tree /\n");
    say(&one, "tree /\n");
    (void) hear(&one, 2 * NODES);
    for (int i = 0; i < CROWD; i++) crowd_lines += lines_of(&crowd[i]);
    OK(lines_of(&one) >= 2 * NODES);
    OK(crowd_lines < CROWD * NODES / 4);
    end_with_crowd();
}

static bool starts_with_get(struct bytes in)
{
    return bytes_begin_with(in, BYTES_LIT("get"));
}

static void a_renewal_passes_although_its_user_has_overdrawn(void)
{
    struct conn *c = begin_with_one();
    struct service *s = c->service;
    struct client_protocol renewing = LINE_PROTOCOL;

    renewing.is_renewal = starts_with_get;
    c->wire = &renewing;
    load_assign(c, user_load_of(s, BYTES_LIT("greedy")));
    c->share.turn = 0;
    c->load.user->turn = c->load.user->overdraft =
        (struct share){ s->shares.turn, SHARE_USER_COST };
    tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    IS(c->in.len, 0);
    OK(MSGPACK_PROTOCOL.is_renewal(
        BYTES_LIT("\x94\x00\xcd\x01\x02\xadsession.renew\x91\x07")));
    OK(!MSGPACK_PROTOCOL.is_renewal(
        BYTES_LIT("\x94\x00\x01\xaarecipe.log\x91\xadsession.renew")));
    end();
}

static void a_login_passes_although_other_new_connections_have_overdrawn(void)
{
    struct conn *c = begin_with_one();
    struct service *s = c->service;

    load_assign(c, user_load_of(s, BYTES_LIT(LOAD_UNAUTHENTICATED)));
    c->share.turn = c->work = 0;
    c->load.user->turn = c->load.user->overdraft =
        (struct share){ s->shares.turn, SHARE_USER_COST };
    c->admission.admitted = false;
    tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    IS(c->in.len, 0);
    conn_spend(c, SHARE_SMALL_BYTES);
    tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    OK(c->in.len > 0);
    c->admission.admitted = true;
    end();
}

static int read_unmetered(struct buf *out, struct job *j)
{
    count_check(j->conn);
    cpu.cpu_ms += METER_SLICE_CPU_MS / 2;
    return LINE_PROTOCOL.read(out, j);
}

/* The reads are answered when the leader confirms them, not while their messages are taken. */
static int most_answered_at_once(struct service *s, int users)
{
    static struct client_protocol slow;
    int i = 0;

    slow = LINE_PROTOCOL;
    slow.read = read_unmetered;
    checks = (struct checks){ 0 };
    driver_quarantine(s->driver)->clock = &cpu;
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        c->wire = &slow;
        if (users > 0)
            load_assign(c, user_load_of(s, bytes_str(formatted("u%d", i++ % users))));
        tls_accept_take(&c->tls_accept, BYTES_LIT("sure /a\n"));
    }
    for (i = 0; i < CROWD; i++) STR(hear(&crowd[i], 1), "no no_node\n");
    driver_quarantine(s->driver)->clock = NULL;
    return checks.in_turn_max;
}

static void the_cpu_time_of_short_reads_adds_up(void)
{
    OK(most_answered_at_once(begin_with_crowd(), 0) <= 3);
    end_with_crowd();
    OK(most_answered_at_once(begin_with_crowd(), CROWD) <= 11);
    end_with_crowd();
    struct service *s = begin_with_crowd();

    IS(most_answered_at_once(s, 1), 2);
    OK(user_load_of(s, BYTES_LIT("u0"))->slow_reader_until_ms > 0);
    end_with_crowd();
}

static void a_waiting_connection_continues_although_new_input_spends_every_turn(void)
{
    struct conn *c = begin_with_one();
    struct service *s = c->service;

    s->shares.spent = 2 * SHARE_TURN_COST;
    tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    OK(!list_empty(&c->queued));
    service_clients(s).turn(s);
    OK(list_empty(&c->queued));
    s->shares.spent = SHARE_TURN_COST;
    service_clients(s).turn(s); /* a further round gets no more */
    OK(shares_are_over(&s->shares, false));
    end();
}

static bool take_like_a_ping(struct conn *c, struct bytes message)
{
    (void) message;
    count_check(c);
    return true;
}

static void a_spent_turn_takes_few_messages_that_never_wait(void)
{
    struct conn *c = begin_with_one();
    struct client_protocol pinging = LINE_PROTOCOL;

    checks = (struct checks){ 0 };
    pinging.take = take_like_a_ping;
    c->wire = &pinging;
    c->service->shares.spent = SHARE_TURN_COST;
    tls_accept_take(&c->tls_accept, bytes_str(repeated("x\n", SHARE_SLICE_COST)));
    IS(checks.in_turn_max, SHARE_MODEST_COST);
    scene_run(world, 100);
    IS(c->in.len, 0);
    end();
}

static int read_expensively(struct buf *out, struct job *j)
{
    conn_spend(j->conn, SHARE_USER_COST * SHARE_UNIT_BYTES);
    return LINE_PROTOCOL.read(out, j);
}

static void a_waiting_user_passes_the_many_connections_of_busy_users(void)
{
    enum { BUSY_USERS = 6 };
    struct service *s = begin_with_crowd();
    struct client_protocol expensive = LINE_PROTOCOL;
    struct conn *light = CONTAINER_OF(s->conns.prev, struct conn, member);
    int i = 0;

    expensive.read = read_expensively;
    s->shares.spent = 2 * SHARE_TURN_COST;
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        c->wire = &expensive;
        load_assign(
            c, user_load_of(s, bytes_str(c == light ? "light"
                                                    : formatted("u%d", i++ % BUSY_USERS))));
        tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    }
    for (i = 0; !list_empty(&light->queued) && i < CROWD; i++) {
        shares_next_turn(&s->shares);
        service_clients(s).turn(s);
    }
    IS(i, 2);
    end_with_crowd();
}

int main(void)
{
    front_wire = &LINE_PROTOCOL;
    TEST(a_write_takes_the_turn_of_the_user_who_sent_it);
    TEST(deferred_events_get_a_share_of_a_long_iteration);
    TEST(every_loop_over_connections_keeps_the_pulse);
    TEST(a_whole_poll_of_skipped_sockets_ends_the_polling);
    TEST(connections_that_end_together_flush_over_several_iterations);
    TEST(the_watches_of_connections_that_fail_together_are_freed_in_turns);
    TEST(an_evicted_connection_loses_its_watches_takes_no_request_and_closes);
    TEST(the_checks_of_waiting_messages_count_against_the_iteration);
    TEST(a_user_stays_active_while_its_message_waits);
    TEST(many_connections_of_one_user_take_few_expensive_messages_in_one_iteration);
    TEST(the_check_of_a_message_counts_even_if_the_message_need_not_wait);
    TEST(the_cpu_time_of_a_users_connections_adds_up);
    TEST(a_user_with_many_snapshots_gets_no_more_pages_than_a_user_with_one);
    TEST(a_renewal_passes_although_its_user_has_overdrawn);
    TEST(a_login_passes_although_other_new_connections_have_overdrawn);
    TEST(the_cpu_time_of_short_reads_adds_up);
    TEST(a_waiting_connection_continues_although_new_input_spends_every_turn);
    TEST(a_spent_turn_takes_few_messages_that_never_wait);
    TEST(a_waiting_user_passes_the_many_connections_of_busy_users);
    return tap_done();
}
