/* t_client_protocol.c -- ordering, waiting, sessions and watches are independent of the client
 * protocol. */
#include "tests/lib/server/line_clients.h"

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
    scene_run(world, CONN_UNREAD_MS - 5000);
    OK(!list_empty(&scene_node(world, 1)->front->service.conns));
    scene_run(world, 10000);
    OK(list_empty(&scene_node(world, 1)->front->service.conns));
    one.asleep = false;
    end();
}

static void input_is_still_read_behind_a_message_that_takes_every_turn(void)
{
    begin(1);
    open_session(&one, 1);
    say(&one, "hold\n");
    scene_run(world, 20);
    IS(lines_of(&one), 0);
    say(&one, "get /none\n");
    scene_run(world, 20);
    IS(lines_of(&one), 2);
    end();
}

static void a_held_message_is_not_taken_for_an_incomplete_one(void)
{
    begin(1);
    open_session(&one, 1);
    say(&one, "hold\n");
    scene_run(world, CONN_MESSAGE_MS + 3000);
    say(&one, "get /none\n");
    scene_run(world, 20);
    IS(lines_of(&one), 2);
    end();
}

int main(void)
{
    front_wire = &LINE_PROTOCOL;
    TEST(answers_come_in_the_order_of_the_requests);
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
    TEST(input_is_still_read_behind_a_message_that_takes_every_turn);
    TEST(a_held_message_is_not_taken_for_an_incomplete_one);
    return tap_done();
}
