/* t_client_limits.c -- how clients share a server's time, whatever their protocol. */
#include "core/server/clients/authenticate.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/server/clients/slow_watchers.h"
#include "core/server/clients/watches.h"
#include "tests/lib/server/line_crowd.h"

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

    load_assign(c, user_load_of(s, BYTES_LIT("ann")));
    const uint64_t flow = auth_flow(c);

    take_now(c, "sure /\nset /a x\n");
    load_assign(c, NULL);
    OK(auth_flow(c) != flow && submitted_flow != flow);
    (void) hear(&one, 2);
    IS(submitted_flow, flow);
    end();
}

static struct conn *newest_conn(struct service *s)
{
    return CONTAINER_OF(s->conns.prev, struct conn, member);
}

static bool starts_with_get(struct bytes in)
{
    return bytes_begin_with(in, BYTES_LIT("get /renewal"));
}

/* The crowd is one user, whose requests take a slice each. Then `one` connects. */
static struct service *begin_with_busy_user(void)
{
    struct service *s = begin_with_crowd();

    LIST_EACH(at, &s->conns)
    load_assign(CONTAINER_OF(at, struct conn, member), user_load_of(s, BYTES_LIT("ann")));
    open_session(&one, 1);
    sockets_clock_step_us = SLICE_US;
    for (int i = 0; i < CROWD; i++) say(&crowd[i], repeated("get /a\n", 500));
    while (lines_of(&crowd[CROWD - 1]) == 0) world_step(world);
    return s;
}

static int waiting_conns(const struct service *s)
{
    int count = 0;

    LIST_EACH(at, &s->conns)
    count += source_has_work(&CONTAINER_OF(at, struct conn, member)->work);
    return count;
}

static uint64_t iterations_for(struct service *s, const char *request)
{
    const struct conn *c = newest_conn(s);
    const uint64_t asked = c->asked_count;

    say(&one, request);
    while (!c->is_readable && c->asked_count == asked) world_step(world);
    const uint64_t began = s->iteration;

    while (c->asked_count == asked) world_step(world);
    OK(waiting_conns(s) > CROWD / 2);
    return s->iteration - began;
}

static void a_request_passes_the_many_connections_of_a_busy_user(void)
{
    struct service *s = begin_with_busy_user();

    OK(iterations_for(s, "get /a\n") <= 2);
    for (int i = 0; i < CROWD; i++)
        IS(strlen(hear(&crowd[i], 500)), 500 * strlen("no no_node\n"));
    end_with_crowd();
}

static void a_renewal_passes_the_other_connections_of_its_user(void)
{
    static struct client_protocol renewing;
    struct service *s = begin_with_busy_user();
    struct conn *c = newest_conn(s);

    renewing = LINE_PROTOCOL;
    renewing.is_renewal = starts_with_get;
    c->wire = &renewing;
    load_assign(c, user_load_of(s, BYTES_LIT("ann")));
    c->renewed_last = true;
    OK(iterations_for(s, "get /renewal\n") <= 2);
    c->renewed_last = true;
    OK(iterations_for(s, "get /other\n") > 2);
    OK(MSGPACK_PROTOCOL.is_renewal(
        BYTES_LIT("\x94\x00\xcd\x01\x02\xadsession.renew\x91\x07")));
    OK(!MSGPACK_PROTOCOL.is_renewal(
        BYTES_LIT("\x94\x00\x01\xaarecipe.log\x91\xadsession.renew")));
    end_with_crowd();
}

static void output_for_which_an_iteration_has_no_time_is_written_later(void)
{
    enum { LINE_BYTES = 2 * CLOCK_EVERY_BYTES };
    struct service *s = begin_with_crowd();
    int waiting = 0;

    sockets_clock_step_us = STAGE_US;
    LIST_EACH(at, &s->conns) queue_line(CONTAINER_OF(at, struct conn, member), LINE_BYTES);
    service_clients(s).flush(s);
    LIST_EACH(at, &s->conns)
    waiting += source_has_work(&CONTAINER_OF(at, struct conn, member)->flush);
    IS(waiting, CROWD - 1);
    for (int i = 0; i < CROWD; i++) IS(strlen(hear(&crowd[i], 1)), LINE_BYTES);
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
    sockets_clock_step_us = SLICE_US;
    for (int i = 0; i < CROWD; i++) say(&crowd[i], "tree /\n");
    say(&one, "tree /\n");
    (void) hear(&one, 2 * NODES);
    for (int i = 0; i < CROWD; i++) crowd_lines += lines_of(&crowd[i]);
    OK(lines_of(&one) >= 2 * NODES);
    OK(crowd_lines < CROWD * NODES / 4);
    end_with_crowd();
}

/* `one` watches /a and has so much unread that its events must wait. */
static struct conn *begin_with_slow_watcher(void)
{
    struct conn *c = begin_with_one();

    say(&one, "own /a\nown /b\nwatch /a\n");
    (void) hear(&one, 3);
    buf_clear(&one.heard);
    one.asleep = true;
    wire_set_window(one.wire, 1000);
    queue_line(c, CONN_EVENT_BYTES_AIM + 1000);
    return c;
}

static const char *after_the_filler(uint32_t lines)
{
    one.asleep = false;
    wire_set_window(one.wire, 1 << 20);
    wire_read(one.wire);
    return strchr(hear(&one, 1 + lines), '\n') + 1;
}

static void the_responses_of_a_watcher_that_is_behind_wait_for_its_events(void)
{
    struct conn *c = begin_with_slow_watcher();

    say(&one, "set /a x\nset /b y\nwatch /a\nset /a z\n");
    scene_run(world, 200);
    OK(c->is_behind && held_output_bytes(&c->held) > 0);
    STR(after_the_filler(6), "changed /a\nok\nok\nvalue x\nchanged /a\nok\n");
    end();
}

/* Otherwise its new watch would be taken for the old one, and be used up by the old event. */
static void a_read_waits_until_the_events_have_caught_up(void)
{
    struct conn *c = begin_with_slow_watcher();

    say(&one, "set /a x\nget /a\n");
    scene_run(world, 200);
    OK(c->is_behind && c->jobs == 1);
    STR(after_the_filler(3), "changed /a\nok\nvalue x\n");
    end();
}

static void a_connection_that_ends_while_it_is_behind_gets_its_last_response(void)
{
    struct conn *c = begin_with_slow_watcher();

    say(&one, "set /a x\nfail\n");
    scene_run(world, 200);
    OK(c->is_behind);
    STR(after_the_filler(4), "changed /a\nok\nno busy\n");
    OK(one.ended);
    end();
}

static bool keeps_none(void *ctx, const struct watch_spec *spec)
{
    (void) ctx, (void) spec;
    return false;
}

/* Like ZooKeeper's, this protocol reports lost events only by closing the connection. */
static void a_connection_that_has_lost_events_gets_no_later_response(void)
{
    struct conn *c = begin_with_slow_watcher();

    say(&one, "set /a x\n");
    scene_run(world, 200);
    feed_review(&c->service->feed, (uintptr_t) c, UINT64_MAX, keeps_none, NULL);
    STR(after_the_filler(1), "");
    OK(one.ended);
    end();
}

static void tell_lagged(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count)
{
    (void) zxid, (void) ids, (void) count;
    buf_put_text(conn_out(c), "lagged\n");
}

/* Runs the sweeps of two periods at once. Before each, `other` may write. */
static void sweep_while(struct conn *c, const char *writes)
{
    const struct service *s = c->service;

    for (int i = 0; i < 2 * SLOW_WATCHER_SWEEPS; i++) {
        if (writes != NULL) say(&other, writes);
        scene_run(world, 30);
        if (s->feed.behind_count == 0) return; /* `c` may be gone */
        watches_sweep(c, uv_now(s->loop));
    }
}

/* `one` is behind and then sends the requests. Its protocol reports `lagged` in a line. */
static struct conn *begin_behind(const char *requests)
{
    static struct client_protocol telling;
    struct conn *c = begin_with_slow_watcher();

    telling = LINE_PROTOCOL;
    telling.lagged = tell_lagged;
    c->wire = &telling;
    open_session(&other, 1);
    say(&other, "set /a x\n");
    (void) hear(&other, 1);
    say(&one, requests);
    scene_run(world, 50);
    OK(c->is_behind);
    return c;
}

static void a_watcher_that_loses_ground_gets_lagged_and_its_requests_run(void)
{
    struct conn *c = begin_behind("get /a\nset /b released\n");
    const uint64_t position = feed_position(&c->service->feed, (uintptr_t) c);

    sweep_while(c, "set /a x\n");
    scene_run(world, 50);
    IS(c->jobs, 0);
    OK(!slow_watcher_may_resume(c, position) && slow_watcher_may_resume(c, position + 1));
    STR(after_the_filler(3), "lagged\nvalue x\nok\n");
    end();
}

static void a_held_response_counts_as_a_waiting_request(void)
{
    sweep_while(begin_behind("set /b y\n"), "set /a x\n");
    STR(after_the_filler(2), "lagged\nok\n");
    end();
}

static void a_watcher_that_loses_no_ground_keeps_its_events(void)
{
    sweep_while(begin_behind("get /a\n"), NULL);
    STR(after_the_filler(2), "changed /a\nvalue x\n");
    end();
}

static void a_watcher_whose_requests_do_not_wait_keeps_its_events(void)
{
    struct conn *c = begin_behind("");

    slow_watcher_note_response(&(struct job){ .conn = c, .is_heartbeat = true });
    sweep_while(c, "set /a x\n");
    STR(after_the_filler(1), "changed /a\n");
    end();
}

static void a_watcher_that_loses_ground_because_of_the_server_gets_lagged_too(void)
{
    struct conn *c = begin_behind("");

    c->service->out_bytes += SERVICE_OUT_MAX - SERVICE_OUT_AIM / 4;
    (void) after_the_filler(0);
    say(&one, "get /a\n");
    open_session(&crowd[0], 2);
    for (int i = 0; i <= SLOW_WATCHER_SWEEPS; i++) {
        say(&crowd[0], "set /a x\n");
        scene_run(world, 30);
        OK(c->is_behind && !c->out.busy);
        watches_sweep(c, uv_now(c->service->loop));
    }
    c->service->out_bytes -= SERVICE_OUT_MAX - SERVICE_OUT_AIM / 4;
    STR(after_the_filler(2), "lagged\nvalue x\n");
    hang_up(&crowd[0]);
    end();
}

/* It would not read up to an orderly end before its session expires. */
static void a_slow_watcher_that_cannot_be_told_lagged_is_closed_at_once(void)
{
    struct conn *c = begin_behind("get /a\n");
    const struct service *s = c->service;

    c->wire = &LINE_PROTOCOL;
    sweep_while(c, "set /a x\n");
    scene_run(world, 50);
    IS(s->conns_count, 1);
    IS(s->feed.behind_count, 0);
    end();
}

int main(void)
{
    front_wire = &LINE_PROTOCOL;
    TEST(a_write_takes_the_turn_of_the_user_who_sent_it);
    TEST(a_request_passes_the_many_connections_of_a_busy_user);
    TEST(a_renewal_passes_the_other_connections_of_its_user);
    TEST(output_for_which_an_iteration_has_no_time_is_written_later);
    TEST(a_user_with_many_snapshots_gets_no_more_pages_than_a_user_with_one);
    TEST(the_responses_of_a_watcher_that_is_behind_wait_for_its_events);
    TEST(a_read_waits_until_the_events_have_caught_up);
    TEST(a_connection_that_ends_while_it_is_behind_gets_its_last_response);
    TEST(a_connection_that_has_lost_events_gets_no_later_response);
    TEST(a_watcher_that_loses_ground_gets_lagged_and_its_requests_run);
    TEST(a_held_response_counts_as_a_waiting_request);
    TEST(a_watcher_that_loses_no_ground_keeps_its_events);
    TEST(a_watcher_whose_requests_do_not_wait_keeps_its_events);
    TEST(a_watcher_that_loses_ground_because_of_the_server_gets_lagged_too);
    TEST(a_slow_watcher_that_cannot_be_told_lagged_is_closed_at_once);
    return tap_done();
}
