/* t_client_buffers.c -- the limits on buffers and request slots, whatever the client protocol. */
#include "core/server/clients/conn_flush.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/input_limit.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/watches.h"
#include "tests/lib/server/line_crowd.h"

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
    sockets_clock_step_us = STAGE_US;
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

static void a_search_among_many_connections_makes_room_for_a_while(void)
{
    enum { IDLE = 600 };
    struct service *s = begin_with_crowd();

    s->conns_count += IDLE;
    exceed_input_limit(s, 100, 100);
    s->conns_count -= IDLE;
    IS(ended_in_crowd(), (IDLE + CROWD + 1) / 32);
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

static void the_input_limit_spares_no_connection_of_a_user_who_exceeds_a_share(void)
{
    struct service *s = begin_with_crowd();
    struct user_load *ann = user_load_of(s, BYTES_LIT("ann"));

    LIST_EACH(at, &s->conns) load_assign(CONTAINER_OF(at, struct conn, member), ann);
    ann->input_bytes += SERVICE_IN_MAX / 2;
    exceed_input_limit(s, 1, 1000);
    ann->input_bytes -= SERVICE_IN_MAX / 2;
    IS(ended_in_crowd(), CROWD);
    end_with_crowd();
}

/* All clients that have not logged in count as one user. */
static void the_large_messages_of_such_a_user_go_before_its_older_small_ones(void)
{
    struct service *s = begin_with_crowd();
    struct user_load *ann = user_load_of(s, BYTES_LIT("ann"));
    struct conn *last = CONTAINER_OF(s->conns.prev, struct conn, member);

    LIST_EACH(at, &s->conns) load_assign(CONTAINER_OF(at, struct conn, member), ann);
    for (int i = 0; i < CROWD; i++) {
        say(&crowd[i], repeated("x", 500));
        scene_run(world, 5);
    }
    last->in_counted += 100000;
    s->in_bytes += SERVICE_IN_MAX;
    ann->input_bytes += SERVICE_IN_MAX / 2;
    input_limit_enforce(s);
    s->in_bytes -= SERVICE_IN_MAX - 100000;
    ann->input_bytes -= SERVICE_IN_MAX / 2;
    scene_run(world, 100);
    OK(ended_in_crowd() == 1 && crowd[CROWD - 1].ended);
    end_with_crowd();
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

static void the_unread_output_of_an_ending_connection_counts_until_it_closes(void)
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
    conn_close(c);
    IS(s->out_bytes, 0);
    end();
}

/* The protocol would apply the state of the rejected message to these bytes. */
static void an_ending_connection_keeps_no_input(void)
{
    struct conn *c = begin_with_one();

    conn_part(c);
    take_now(c, "the rest of a message");
    IS(c->in.len, 0);
    end();
}

/* Busy iterations may not get to the connection's wake, and its memory would stay in use. */
static void the_flush_that_exceeds_the_output_limit_closes_a_connection_at_once(void)
{
    struct conn *c = begin_with_one();

    wire_set_window(one.wire, 10);
    queue_line(c, 1000);
    c->service->out_bytes += SERVICE_OUT_MAX;
    conn_flush(c);
    c->service->out_bytes -= SERVICE_OUT_MAX;
    OK(c->closing);
    end();
}

static void an_ending_connection_leaves_large_output_to_the_regular_flush(void)
{
    enum { BYTES = 2 * OUT_SMALL_BYTES };
    struct conn *c = begin_with_one();
    const uint64_t written = c->out.written;

    queue_line(c, BYTES);
    conn_part(c);
    OK(c->out.written == written && c->parting == NULL);
    const struct service *s = c->service;

    IS(strlen(hear(&one, 1)), BYTES);
    OK(s->conns_count == 0 || c->parting != NULL);
    end();
}

static void the_read_of_a_closed_connection_counts_until_it_is_confirmed(void)
{
    struct service *s = begin_with_crowd();
    struct user_load *u = user_load_of(s, BYTES_LIT("greedy"));
    struct conn *c = LIST_FIRST(&s->conns, struct conn, member);

    load_assign(c, u);
    take_now(c, "sure /a\n");
    conn_close(c);
    IS(s->loads.orphans.count, 1);
    scene_run(world, 200);
    IS(s->loads.orphans.count, 0);
    IS(u->usage.used[SHARE_REQUESTS], 0);
    end_with_crowd();
}

static void a_renewal_frees_its_slot_although_its_client_reads_nothing(void)
{
    struct conn *c = begin_with_one();
    struct job *j = dispatch_job(c);
    struct buf session = { 0 };

    OK(kv_first(driver_view(c->service->driver), BYTES_LIT("s"), &session));
    job_build_renew(j,
                    get_u64_be(session.ptr + 1)); /* this protocol has no message for it */
    buf_fini(&session);
    dispatch_request(j, 0, NULL);
    IS(c->renewals, 1);
    IS(c->jobs, 1);
    one.asleep = true;
    queue_line(c, 2 * CONN_OUT_AIM);
    scene_run(world, 100);
    OK(out_queued(&c->out) >= CONN_OUT_AIM);
    IS(c->jobs, 0);
    IS(c->renewals, 0);
    end();
}

static void an_early_response_keeps_only_the_memory_that_it_needs(void)
{
    struct conn *c = begin_with_one();
    struct job early = { .conn = c, .number = c->answered_count + 2 };

    list_init(&early.member);
    buf_reserve(&c->service->early, 32 << 10);
    buf_put_text(reply_begin(&early), "busy\n");
    OK(!reply_end(&early));
    OK(bytes_equal(buf_bytes(&early.body), BYTES_LIT("busy\n")) && early.body.cap <= 1024);
    list_remove(&early.member);
    buf_fini(&early.body);
    end();
}

static void refuse_by_closing(struct buf *out, struct job *j, int code, const char *why)
{
    (void) out, (void) code, (void) why;
    j->ends = true;
}

static void a_rejected_request_frees_its_slot_before_earlier_ones_are_answered(void)
{
    static struct client_protocol closing;
    struct conn *c = begin_with_one();

    closing = LINE_PROTOCOL;
    closing.refuse = refuse_by_closing;
    c->wire = &closing;
    take_now(c, "sure /\n");
    dispatch_request(dispatch_job(c), ERR_BUSY, NULL);
    IS(c->service->jobs.count, 1);
    OK(!c->ending);
    OK(strlen(hear(&one, 1)) > 0);
    scene_run(world, 100);
    OK(one.ended);
    end();
}

int main(void)
{
    front_wire = &LINE_PROTOCOL;
    TEST(a_paused_snapshot_continues_when_another_connection_makes_room);
    TEST(the_input_limit_closes_as_many_slow_connections_as_it_takes);
    TEST(a_search_among_many_connections_makes_room_for_a_while);
    TEST(the_input_limit_spares_connections_that_hold_too_little_to_help);
    TEST(the_input_limit_spares_no_connection_of_a_user_who_exceeds_a_share);
    TEST(the_large_messages_of_such_a_user_go_before_its_older_small_ones);
    TEST(responses_count_against_their_user_before_they_are_flushed);
    TEST(the_unread_output_of_an_ending_connection_counts_until_it_closes);
    TEST(an_ending_connection_keeps_no_input);
    TEST(the_flush_that_exceeds_the_output_limit_closes_a_connection_at_once);
    TEST(an_ending_connection_leaves_large_output_to_the_regular_flush);
    TEST(the_read_of_a_closed_connection_counts_until_it_is_confirmed);
    TEST(a_renewal_frees_its_slot_although_its_client_reads_nothing);
    TEST(an_early_response_keeps_only_the_memory_that_it_needs);
    TEST(a_rejected_request_frees_its_slot_before_earlier_ones_are_answered);
    return tap_done();
}
