/* t_client_protocol.c -- ordering, waiting, limits, sessions and watches are independent of the
 * client protocol.
 *
 * Method: the simulator's cluster (tests/sim) with the production service, and clients of the
 * minimal protocol in tests/lib/server/line_protocol.h. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/conn_io.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/user_load.h"
#include "core/server/clients/msgpack/protocol.h"
#include "tests/lib/expect.h"
#include "tests/lib/server/line_protocol.h"
#include "tests/lib/tap.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/server/front.h"
#include "tests/sim/clients/guests.h"
#include "tests/sim/server/port.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/server/sockets.h"
#include "tests/sim/checks/tenure.h"

enum { SERVERS = 3, WAIT_MS = 20000, SEEDS = 20 };

struct client {
    struct wire *wire;
    struct buf heard;
    bool ended, asleep;
};

static struct world *world;
static struct client one, other;

/* A simulation ends with pending timers. Those are not leaks in the product. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_leaks=0";
}

/* --- clients --- */

static void on_came(void *ctx, struct bytes bytes)
{
    buf_put_bytes_raw(&((struct client *) ctx)->heard, bytes);
}

static void on_ended(void *ctx)
{
    struct client *c = ctx;

    wire_close(c->wire);
    c->ended = true;
}

static bool on_reads(void *ctx)
{
    return !((struct client *) ctx)->asleep;
}

static void dial(struct client *c, uint32_t server)
{
    const struct wire_owner owner = { c, on_came, on_ended, on_reads };

    c->wire = wire_open(world, server - 1, &owner);
}

static void hang_up(struct client *c)
{
    if (c->wire != NULL && !c->ended) wire_close(c->wire);
    buf_fini(&c->heard);
    *c = (struct client){ 0 };
}

static void say(struct client *c, const char *lines)
{
    wire_send(c->wire, bytes_str(lines));
}

static uint32_t lines_of(const struct client *c)
{
    uint32_t count = 0;

    for (size_t i = 0; i < c->heard.len; i++) count += c->heard.ptr[i] == '\n';
    return count;
}

/* Waits for this many lines or until the connection closes, and returns the received text. */
static const char *hear(struct client *c, uint32_t lines)
{
    const uint64_t until_us = world->now_us + 1000 * WAIT_MS;

    while (lines_of(c) < lines && !c->ended && world->now_us < until_us) world_step(world);
    buf_put_u8(&c->heard, '\0');
    c->heard.len--;
    return (const char *) c->heard.ptr;
}

static const char *hear_end(struct client *c)
{
    return hear(c, UINT32_MAX);
}

/* Connects, opens a session, and discards the response. */
static void open_session(struct client *c, uint32_t server)
{
    dial(c, server);
    say(c, "open\n");
    OK(strncmp(hear(c, 1), "session ", 8) == 0);
    buf_clear(&c->heard);
}

/* --- the cluster --- */

static void begin(uint64_t seed)
{
    struct options o = options_calm(seed);

    o.nodes = o.founders = SERVERS;
    o.clients = 0;
    o.guests = 1; /* makes the servers start their client service */
    world = mem_zalloc(sizeof *world);
    world_init(world, &o);
    world->options.guests = 0; /* but starts no simulated library clients */
    clients_start(world);
    guests_start(world);
    (void) scene_leader(world);
}

static void end(void)
{
    hang_up(&one);
    hang_up(&other);
    scene_run(world, 100);
    guests_fini(world);
    clients_fini(world);
    world_fini(world);
    free(world);
}

static void run_us(uint64_t us)
{
    const uint64_t until_us = world->now_us + us;

    while (world->now_us < until_us) world_step(world);
}

/* --- rules --- */

static void answers_come_in_the_order_of_the_requests(void)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        open_session(&one, scene_follower(world));
        say(&one, "own /a\nset /a 1\nnonsense\nget /a\nsure /a\nset /a 2\nset /none x\n"
                  "nonsense\nget /a\nget /none\nset /a 3\nsure /a\n");
        STR(hear(&one, 12), "ok\nok\nno bad_params\nvalue 1\nvalue 1\nok\nno no_node\n"
                            "no bad_params\nvalue 2\nno no_node\nok\nvalue 3\n");
        end();
    }
}

static void what_follows_the_first_request_has_its_session(void)
{
    begin(1);
    dial(&one, scene_follower(world));
    say(&one, "open\nown /mine\nget /mine\n");
    const char *heard = hear(&one, 3);
    OK(strncmp(heard, "session ", 8) == 0);
    STR(strchr(heard, '\n'), "\nok\nvalue \n");
    tenure_condemn(world, strtoull(heard + 8, NULL, 10));
    buf_clear(&one.heard);
    say(&one, "end\nget /mine\n");
    STR(hear(&one, 2), "ok\nno no_node\n");
    end();
}

static void an_event_comes_before_the_answer_that_shows_it(void)
{
    char told[256];

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        open_session(&one, scene_leader(world));
        open_session(&other, scene_follower(world));
        say(&one, "own /a\n");
        (void) hear(&one, 1);
        say(&other, "sure /a\nwatch /a\n");
        (void) hear(&other, 2);
        say(&one, "set /a 1\nset /a 2\n");
        for (uint32_t i = 0; i < 20; i++) {
            say(&other, "get /a\n");
            scene_run(world, 1);
        }
        snprintf(told, sizeof told, "%s", hear(&other, 23));
        const char *event = strstr(told, "changed /a\n"), *shown = strpbrk(told, "12");
        OK(event != NULL && (shown == NULL || event < shown));
        /* One event per change. */
        OK(event == NULL || strstr(event + 1, "changed") == NULL);
        end();
    }
}

/* The read before the watch takes longer than the watch itself. */
static void an_event_comes_behind_the_answer_that_armed_its_watch(void)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        open_session(&one, scene_leader(world));
        open_session(&other, scene_follower(world));
        say(&one, "own /a\nset /a 1\n");
        (void) hear(&one, 2);
        for (uint32_t i = 0; i < 200; i++) {
            say(&one, "set /a 2\n");
            if (i == 100) say(&other, "sure /a\nwatch /a\n");
            run_us(100);
        }
        STR(hear(&other, 3), "value 2\nvalue 2\nchanged /a\n");
        end();
    }
}

static void a_watch_whose_read_is_refused_is_not_armed(void)
{
    begin(1);
    open_session(&one, scene_leader(world));
    say(&one, "watch /a\nown /a\nset /a 1\nsure /a\n");
    STR(hear(&one, 4), "no no_node\nok\nok\nvalue 1\n");
    end();
}

static void what_nobody_wants_is_skipped_to_its_end(void)
{
    enum { LONG = 100000 };
    struct buf lines = { 0 };

    begin(1);
    open_session(&one, 1);
    buf_put_bytes_raw(&lines, BYTES_LIT("own /a\nlong 100000\n"));
    for (uint32_t i = 0; i < LONG; i++) buf_put_u8(&lines, i % 10 == 0 ? '\n' : 'x');
    buf_put_bytes_raw(&lines, BYTES_LIT("get /a\n"));
    for (size_t at = 0, len; at < lines.len; at += len) { /* in pieces, as from a network */
        len = lines.len - at < 999 ? lines.len - at : 999;
        wire_send(one.wire, bytes_of(lines.ptr + at, len));
    }
    STR(hear(&one, 3), "ok\nno bad_params\nvalue \n");
    buf_fini(&lines);
    end();
}

static void an_end_is_told_behind_all_answers_and_stops_what_follows(void)
{
    begin(1);
    open_session(&one, scene_follower(world));
    open_session(&other, scene_leader(world));
    say(&one, "own /a\nset /a 1\nfail\nset /a 2\nget /a\n");
    STR(hear_end(&one), "ok\nok\nno busy\n");
    OK(one.ended);
    say(&other, "sure /a\n");
    STR(hear(&other, 1), "value 1\n");
    end();
}

static void behind_an_end_nothing_is_begun_or_told(void)
{
    begin(1);
    open_session(&one, scene_follower(world));
    open_session(&other, scene_leader(world));
    say(&other, "own /a\n");
    (void) hear(&other, 1);
    /* The write of 2 is in flight with the failing request. */
    say(&one, "must /none x\nset /a 2\nnonsense\nget /a\nset /a 3\n");
    STR(hear_end(&one), "no no_node\n");
    OK(one.ended);
    say(&other, "sure /a\n");
    STR(hear(&other, 2), "ok\nvalue 2\n");
    end();
}

static void who_loses_a_session_hears_so(void)
{
    char take[128];

    begin(1);
    dial(&one, 1);
    say(&one, "open\n");
    snprintf(take, sizeof take, "take%s", hear(&one, 1) + strlen("session"));
    dial(&other, 2);
    say(&other, take);
    OK(strncmp(hear(&other, 1), "session ", 8) == 0);
    (void) hear_end(&one);
    OK(one.ended);
    end();
}

static void a_session_is_taken_by_its_secret_alone(void)
{
    char take[128];

    for (uint32_t server = 1; server <= SERVERS; server++) {
        begin(server);
        dial(&one, 1);
        say(&one, "open\n");
        snprintf(take, sizeof take, "take%s", hear(&one, 1) + strlen("session"));
        take[strlen(take) - 2] ^= 1;
        dial(&other, server);
        say(&other, take);
        STR(hear(&other, 1), "no bad_secret\n");
        say(&one, "own /a\n");
        (void) hear(&one, 2);
        OK(strstr((const char *) one.heard.ptr, "\nok\n") != NULL);
        end();
    }
}

static void a_wrong_secret_keeps_no_session_alive(void)
{
    char take[128];

    begin(1);
    dial(&one, 1);
    say(&one, "open\nown /a\n");
    snprintf(take, sizeof take, "take%s", hear(&one, 2) + strlen("session"));
    take[strlen(take) - strlen("x\nok\n")] ^= 1;
    hang_up(&one);
    for (uint32_t i = 0; i < 20; i++) {
        dial(&other, 1);
        say(&other, take);
        (void) hear(&other, 1);
        hang_up(&other);
        scene_run(world, 500);
    }
    open_session(&one, 1);
    say(&one, "sure /a\n");
    STR(hear(&one, 1), "no no_node\n");
    end();
}

static void who_does_not_begin_is_let_go(void)
{
    begin(1);
    dial(&one, 1);
    say(&one, "get /a\n");
    STR(hear_end(&one), "no no_hello\n");
    dial(&other, 1);
    (void) hear_end(&other);
    OK(other.ended);
    OK(world->now_us > 1000 * CONN_HELLO_MS);
    end();
}

static const struct conn *conn_at(uint32_t server)
{
    const struct list *conns = &scene_node(world, server)->front->service.conns;

    return LIST_FIRST(conns, struct conn, member);
}

static uint64_t answers(const char *verb, int code)
{
    const struct protocol_listener *protocol_listener = conn_at(1)->protocol_listener;
    uint32_t method = 0;

    while (strcmp(protocol_listener->wire->method_name(method), verb) != 0) method++;
    return *protocol_listener_responses(protocol_listener, method, code);
}

static void each_answer_is_counted_by_what_was_asked_and_came_of_it(void)
{
    begin(1);
    open_session(&one, 1);
    say(&one, "own /a\nset /a 1\nset /a 2\nset /none 1\nget /a\nget /none\nwatch /a\n"
              "watch /none\nnonsense\nsure /a\n");
    (void) hear(&one, 10);
    IS(answers("open", 0), 1);
    IS(answers("set", 0), 2);
    IS(answers("set", ERR_NO_NODE), 1);
    IS(answers("get", 0), 1);
    IS(answers("get", ERR_NO_NODE), 1);
    IS(answers("watch", 0), 1);
    IS(answers("watch", ERR_NO_NODE), 1);
    IS(answers("other", ERR_BAD_PARAMS), 1);
    IS(answers("sure", 0), 1);
    end();
}

/* A client with very many requests gets only its share of each loop iteration. */
static void one_that_asks_for_much_keeps_nobody_waiting(void)
{
    enum { MANY = 20000 };
    const uint32_t server = (begin(1), scene_leader(world));
    struct buf lines = { 0 };
    uint32_t jobs_max = 0;

    open_session(&one, server);
    open_session(&other, server);
    say(&one, "own /a\n");
    (void) hear(&one, 1);
    for (uint32_t i = 0; i < MANY; i++) buf_put_bytes_raw(&lines, BYTES_LIT("set /a 1\n"));
    wire_send(one.wire, buf_bytes(&lines));
    scene_run(world, 2);
    say(&other, "get /a\n");
    while (lines_of(&other) == 0) {
        world_step(world);
        if (conn_at(server)->jobs > jobs_max) jobs_max = conn_at(server)->jobs;
    }
    OK(lines_of(&one) < MANY);
    (void) hear(&one, 1 + MANY);
    IS(lines_of(&one), 1 + MANY);
    OK(jobs_max > 0);
    OK(jobs_max <= CONN_JOBS_MAX);
    buf_fini(&lines);
    end();
}

static void one_that_reads_nothing_is_let_go(void)
{
    enum { MANY = 3000 };
    char line[1100];

    begin(1);
    open_session(&one, 1);
    snprintf(line, sizeof line, "own /a\nset /a %01000d\n", 0);
    say(&one, line);
    (void) hear(&one, 2);
    one.asleep = true;
    for (uint32_t i = 0; i < MANY; i++) say(&one, "get /a\n");
    scene_run(world, 2 * CONN_UNREAD_MS + 5000);
    OK(list_empty(&scene_node(world, 1)->front->service.conns));
    one.asleep = false;
    end();
}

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

static void queue_line(struct conn *c, int bytes)
{
    buf_printf(conn_out(c), "%*s\n", bytes - 1, "");
}

/* Nothing else wakes the snapshot: its connection has no output, and sends no request. */
static void a_paused_snapshot_continues_when_another_connection_makes_room(void)
{
    enum { NODES = 100, OUTPUT_BYTES_MAX = 100000 };
    struct service *s = (begin(1), &scene_node(world, 1)->front->service);
    struct user_load *user = user_load_of(s, BYTES_LIT("ann"));

    open_session(&one, 1);
    open_session(&other, 1);
    struct conn *reader = LIST_FIRST(&s->conns, struct conn, member);
    struct conn *stalled = CONTAINER_OF(reader->member.next, struct conn, member);

    for (int i = 0; i < NODES; i++) say(&other, formatted("own /n%d\n", i));
    (void) hear(&other, NODES);
    s->user_shares.max[SHARE_OUTPUT_BYTES] = OUTPUT_BYTES_MAX;
    load_assign(reader, user);
    load_assign(stalled, user);
    say(&one, "tree /\n");
    while (!reader->sends_pages) world_step(world);
    other.asleep = true;
    queue_line(stalled, 2 * OUTPUT_BYTES_MAX);
    conn_count_output(stalled);
    scene_run(world, 100);
    OK(lines_of(&one) < NODES);
    hang_up(&other);
    scene_run(world, 100);
    OK(lines_of(&one) > NODES);
    end();
}

/* --- the work of one iteration --- */

enum { CROWD = 32 };

static struct client crowd[CROWD];

/* Returns the service to which the crowd is connected. */
static struct service *begin_with_crowd(void)
{
    begin(1);
    for (int i = 0; i < CROWD; i++) open_session(&crowd[i], 1);
    return &scene_node(world, 1)->front->service;
}

static void end_with_crowd(void)
{
    for (int i = 0; i < CROWD; i++) hang_up(&crowd[i]);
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

enum { CHECKS_THAT_FIT = 4 };

static struct checks {
    uint64_t turn;
    int in_turn, in_turn_max;
    bool may_pass;
} checks;

/* Behaves like a ZooKeeper connection that checks a long ACL and then waits for a listing. */
static bool check_and_wait(struct conn *c, struct bytes message)
{
    (void) message;
    if (checks.may_pass) return false;
    if (checks.turn != c->service->shares.turn) checks.in_turn = 0;
    checks.turn = c->service->shares.turn;
    if (++checks.in_turn > checks.in_turn_max) checks.in_turn_max = checks.in_turn;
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

static bool take_expensively(struct conn *c, struct bytes message)
{
    if (checks.turn != c->service->shares.turn) checks.in_turn = 0;
    checks.turn = c->service->shares.turn;
    if (++checks.in_turn > checks.in_turn_max) checks.in_turn_max = checks.in_turn;
    conn_spend(c, SHARE_USER_COST * SHARE_UNIT_BYTES);
    return LINE_PROTOCOL.take(c, message);
}

static void many_connections_of_one_user_take_few_expensive_messages_in_one_iteration(void)
{
    struct service *s = begin_with_crowd();
    struct client_protocol expensive = LINE_PROTOCOL;

    expensive.take = take_expensively;
    checks = (struct checks){ 0 };
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        c->wire = &expensive;
        load_assign(c, user_load_of(s, BYTES_LIT("greedy")));
        tls_accept_take(&c->tls_accept, BYTES_LIT("get /a\n"));
    }
    for (int i = 0; i < CROWD; i++) STR(hear(&crowd[i], 1), "no no_node\n");
    IS(checks.in_turn_max, 2);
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

/* --- the limits on buffers --- */

static int ended_in_crowd(void)
{
    int count = 0;

    for (int i = 0; i < CROWD; i++) count += crowd[i].ended;
    return count;
}

/* The crowd's incomplete messages reach the server's limit, and then `one` exceeds it. */
static void exceed_input_limit(struct service *s, size_t crowd_bytes, size_t excess_bytes)
{
    for (int i = 0; i < CROWD; i++) say(&crowd[i], repeated("x", crowd_bytes));
    open_session(&one, 1);
    scene_run(world, 100);
    const size_t elsewhere = SERVICE_IN_MAX - s->in_bytes;

    s->in_bytes += elsewhere;
    say(&one, repeated("x", excess_bytes));
    scene_run(world, 100);
    OK(s->in_bytes <= SERVICE_IN_MAX);
    s->in_bytes -= elsewhere;
}

static void the_input_limit_closes_as_many_slow_connections_as_it_takes(void)
{
    exceed_input_limit(begin_with_crowd(), 100, 1000);
    IS(ended_in_crowd(), 10);
    OK(!one.ended);
    end_with_crowd();
}

static void the_input_limit_spares_connections_that_hold_too_little_to_help(void)
{
    exceed_input_limit(begin_with_crowd(), 1, 1000);
    IS(ended_in_crowd(), 0);
    OK(one.ended);
    end_with_crowd();
}

static struct conn *begin_with_one(void)
{
    begin(1);
    open_session(&one, 1);
    return LIST_FIRST(&scene_node(world, 1)->front->service.conns, struct conn, member);
}

enum { RESPONSE_BYTES = 5000 };

static size_t queued_bytes_max;

static int read_much(struct buf *out, struct job *j)
{
    const size_t queued = out_queued(&j->conn->out);

    if (queued > queued_bytes_max) queued_bytes_max = queued;
    buf_printf(out, "%*s\n", RESPONSE_BYTES - 1, "");
    return 0;
}

static void responses_count_against_their_user_before_they_are_flushed(void)
{
    enum { READS = 10, OUTPUT_BYTES_MAX = 2 * RESPONSE_BYTES };
    static struct client_protocol verbose;
    struct conn *c = begin_with_one();

    verbose = LINE_PROTOCOL;
    verbose.read = read_much;
    c->wire = &verbose;
    c->service->user_shares.max[SHARE_OUTPUT_BYTES] = OUTPUT_BYTES_MAX;
    load_assign(c, user_load_of(c->service, BYTES_LIT("ann")));
    say(&one, repeated("get /\n", READS));
    IS(strlen(hear(&one, READS)), READS * RESPONSE_BYTES);
    OK(queued_bytes_max > 0 && queued_bytes_max <= OUTPUT_BYTES_MAX);
    end();
}

static void the_unread_output_of_an_ending_connection_counts(void)
{
    enum { WINDOW_BYTES = 1000, UNREAD_BYTES = 100000 };
    struct conn *c = begin_with_one();
    const struct service *s = c->service;

    one.asleep = true;
    wire_set_window(one.wire, WINDOW_BYTES);
    queue_line(c, WINDOW_BYTES + UNREAD_BYTES);
    conn_part(c);
    scene_run(world, 100);
    OK(s->out_bytes >= UNREAD_BYTES);
    end();
}

/* The protocol would apply the state of the rejected message to these bytes. */
static void an_ending_connection_keeps_no_input_even_if_it_has_had_its_turn(void)
{
    struct conn *c = begin_with_one();

    conn_part(c);
    conn_spend(c, 100 << 20);
    tls_accept_take(&c->tls_accept, BYTES_LIT("the rest of a message"));
    IS(c->in.len, 0);
    end();
}

/* Busy iterations may not get to the connection's wake, and its memory would stay in use. */
static void the_flush_that_exceeds_the_output_limit_closes_a_connection_at_once(void)
{
    struct conn *c = begin_with_one();

    queue_line(c, 1000);
    c->service->out_bytes += SERVICE_OUT_MAX;
    conn_flushed(c);
    c->service->out_bytes -= SERVICE_OUT_MAX;
    OK(c->closing);
    end();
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

int main(void)
{
    front_wire = &LINE_PROTOCOL;
    TEST(answers_come_in_the_order_of_the_requests);
    TEST(every_loop_over_connections_keeps_the_pulse);
    TEST(what_follows_the_first_request_has_its_session);
    TEST(an_event_comes_before_the_answer_that_shows_it);
    TEST(an_event_comes_behind_the_answer_that_armed_its_watch);
    TEST(a_watch_whose_read_is_refused_is_not_armed);
    TEST(what_nobody_wants_is_skipped_to_its_end);
    TEST(an_end_is_told_behind_all_answers_and_stops_what_follows);
    TEST(behind_an_end_nothing_is_begun_or_told);
    TEST(who_loses_a_session_hears_so);
    TEST(a_session_is_taken_by_its_secret_alone);
    TEST(a_wrong_secret_keeps_no_session_alive);
    TEST(who_does_not_begin_is_let_go);
    TEST(each_answer_is_counted_by_what_was_asked_and_came_of_it);
    TEST(one_that_asks_for_much_keeps_nobody_waiting);
    TEST(one_that_reads_nothing_is_let_go);
    TEST(a_paused_snapshot_continues_when_another_connection_makes_room);
    TEST(connections_that_end_together_flush_over_several_iterations);
    TEST(the_checks_of_waiting_messages_count_against_the_iteration);
    TEST(many_connections_of_one_user_take_few_expensive_messages_in_one_iteration);
    TEST(a_user_with_many_snapshots_gets_no_more_pages_than_a_user_with_one);
    TEST(the_input_limit_closes_as_many_slow_connections_as_it_takes);
    TEST(the_input_limit_spares_connections_that_hold_too_little_to_help);
    TEST(responses_count_against_their_user_before_they_are_flushed);
    TEST(the_unread_output_of_an_ending_connection_counts);
    TEST(an_ending_connection_keeps_no_input_even_if_it_has_had_its_turn);
    TEST(the_flush_that_exceeds_the_output_limit_closes_a_connection_at_once);
    TEST(a_renewal_passes_although_its_user_has_overdrawn);
    return tap_done();
}
