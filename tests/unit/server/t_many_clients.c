/* t_many_clients.c -- the budgets and orderings that keep the event loop responsive with many
 * clients. Time is virtual: each item of work advances the clock by a fixed amount. */
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/server/clients/address_table.h"
#include "core/server/clients/msgpack/event_values.h"
#include "core/server/clients/open_queue.h"
#include "core/server/net/out_queue.h"
#include "core/server/net/read_budget.h"
#include "tests/lib/tap.h"

enum { BATCH = TIME_BUDGET_BATCH, ITEM_US = 10, CLIENTS = 5 * BATCH };

static uint64_t virtual_us, clock_readings;

static uint64_t virtual_now_us(void)
{
    clock_readings++;
    return virtual_us;
}

static struct time_budget budget_of(uint64_t limit_us)
{
    return (struct time_budget){ .now_us = virtual_now_us, .limit_us = limit_us };
}

/* --- time budgets --- */

static int spend(struct time_budget *b, int items, uint64_t item_us)
{
    int done = 0;

    for (; done < items && time_budget_take(b); done++) virtual_us += item_us;
    return done;
}

static void a_budget_ends_one_batch_after_its_time_and_stays_exhausted(void)
{
    struct time_budget b = budget_of(10 * BATCH * ITEM_US);

    IS(spend(&b, 100000, ITEM_US), 11 * BATCH);
    IS(spend(&b, 100000, 0), 0);
    time_budget_reset(&b);
    IS(spend(&b, 100000, ITEM_US), 11 * BATCH);
}

static void a_slow_machine_still_completes_two_batches(void)
{
    struct time_budget b = budget_of(1000);

    IS(spend(&b, 100000, 1000000), 2 * BATCH);
}

static void a_small_iteration_does_not_read_the_clock(void)
{
    struct time_budget b = budget_of(1000);

    clock_readings = 0;
    IS(spend(&b, BATCH, ITEM_US), BATCH);
    IS(clock_readings, 0);
}

/* --- reads --- */

static void connections_that_are_always_readable_do_not_starve_later_ones(void)
{
    struct read_budget b = { .time = budget_of(1), .round = 1 };
    uint64_t rounds[CLIENTS] = { 0 };
    int reads[CLIENTS] = { 0 };

    for (int iteration = 0; iteration < 30; iteration++) {
        int count = 0;

        for (int i = 0; i < CLIENTS; i++) {
            if (!read_budget_take(&b, &rounds[i])) continue;
            virtual_us += ITEM_US;
            reads[i]++;
            count++;
        }
        OK(count > 0 && count <= 2 * BATCH);
        read_budget_next_iteration(&b);
    }
    for (int i = 0; i < CLIENTS; i++) IS(reads[i], 10);
}

static void a_skipped_connection_that_closes_does_not_block_the_others(void)
{
    struct read_budget b = { .time = budget_of(0), .round = 1 };
    uint64_t rounds[CLIENTS] = { 0 };

    for (int i = 0; i < CLIENTS; i++) IS(read_budget_take(&b, &rounds[i]), i < 2 * BATCH);
    read_budget_next_iteration(&b);
    OK(!read_budget_take(&b, &rounds[0]));
    read_budget_next_iteration(&b);
    OK(read_budget_take(&b, &rounds[0]));
    OK(read_budget_take(&b, &rounds[0]));
}

/* --- deferred output --- */

static uv_loop_t loop;
static struct out_queue dirties, deferred;
static struct out_lanes users[CLIENTS];
static struct client {
    uv_pipe_t pipe;
    struct out out;
    int fd;
} clients[CLIENTS];

static void clients_open(void)
{
    CHECK(uv_loop_init(&loop) == 0);
    out_queue_init(&dirties, OUT_DIRTY);
    out_queue_init(&deferred, OUT_DEFERRED);
    for (int i = 0; i < CLIENTS; i++) out_lanes_init(&users[i]);
    for (struct client *c = clients; c < clients + CLIENTS; c++) {
        int fds[2];

        CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
        CHECK(uv_pipe_init(&loop, &c->pipe, 0) == 0 && uv_pipe_open(&c->pipe, fds[0]) == 0);
        out_init(&c->out, (uv_stream_t *) &c->pipe, &dirties.arrived);
        c->fd = fds[1];
    }
}

static void on_flushed(struct out *o, int code)
{
    (void) o;
    IS(code, 0);
    virtual_us += ITEM_US;
}

/* It writes two batches of each kind. */
static void iterate(void)
{
    struct time_budget responses = budget_of(1), events = budget_of(1);

    out_queue_flush(&dirties, &responses, on_flushed);
    out_queue_flush(&deferred, &events, on_flushed);
}

static void clients_close(void)
{
    for (int i = 0; i < CLIENTS; i++) uv_close((uv_handle_t *) &clients[i].pipe, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    for (int i = 0; i < CLIENTS; i++) {
        out_fini(&clients[i].out);
        close(clients[i].fd);
    }
    iterate();
    OK(out_queue_is_empty(&dirties) && out_queue_is_empty(&deferred));
    CHECK(uv_loop_close(&loop) == 0);
}

static void send_event_to_all(const char *text)
{
    for (int i = 0; i < CLIENTS; i++) {
        buf_put_text(out_buf(&clients[i].out), text);
        out_defer(&clients[i].out, &deferred.arrived);
    }
}

static const char *received(int client)
{
    static char text[64];
    const ssize_t got = read(clients[client].fd, text, sizeof text - 1);

    text[got < 0 ? 0 : got] = '\0';
    return text;
}

static void a_fan_out_spreads_over_iterations_and_reaches_each_client_once(void)
{
    clients_open();
    send_event_to_all("event");
    for (int iteration = 0; iteration < 4; iteration++) {
        iterate();
        for (int i = 0; i < CLIENTS; i++)
            STR(received(i), i / (2 * BATCH) == iteration ? "event" : "");
    }
    clients_close();
}

static void a_response_does_not_wait_for_a_fan_out_and_follows_its_own_events(void)
{
    clients_open();
    send_event_to_all("event ");
    buf_put_text(out_buf(&clients[CLIENTS - 1].out), "response");
    iterate();
    STR(received(CLIENTS - 1), "event response");
    STR(received(CLIENTS - 2), "");
    clients_close();
}

static void continuous_events_do_not_starve_the_last_watchers(void)
{
    clients_open();
    send_event_to_all("a");
    iterate();
    send_event_to_all("b");
    iterate();
    send_event_to_all("c");
    iterate();
    STR(received(CLIENTS - 1), "abc");
    clients_close();
}

static void responses_beyond_the_budget_are_written_first_in_the_next_iteration(void)
{
    clients_open();
    for (int i = 0; i < CLIENTS; i++) buf_put_text(out_buf(&clients[i].out), "a");
    iterate();
    STR(received(0), "a");
    STR(received(2 * BATCH), "");
    buf_put_text(out_buf(&clients[0].out), "b");
    iterate();
    STR(received(2 * BATCH), "a");
    STR(received(0), "");
    clients_close();
}

static void many_connections_of_one_user_delay_no_other_user(void)
{
    enum { FIRST_OF_OTHER = CLIENTS - BATCH };

    for (int is_event = 0; is_event <= 1; is_event++) {
        clients_open();
        for (int i = 0; i < CLIENTS; i++) {
            clients[i].out.lanes = &users[i >= FIRST_OF_OTHER];
            buf_put_text(out_buf(&clients[i].out), "a");
            if (is_event) out_defer(&clients[i].out, &deferred.arrived);
        }
        iterate();
        for (int i = 0; i < CLIENTS; i++)
            STR(received(i), i < BATCH || i >= FIRST_OF_OTHER ? "a" : "");
        clients_close();
    }
}

static void output_that_grows_while_it_waits_counts_as_large(void)
{
    static const uint8_t large[OUT_LARGE_BYTES + 1];

    clients_open();
    for (int i = 0; i < CLIENTS; i++) buf_put_text(out_buf(&clients[i].out), "a");
    iterate();
    for (int i = 2 * BATCH; i < CLIENTS - 1; i++)
        buf_put(out_buf(&clients[i].out), large, sizeof large);
    iterate();
    STR(received(CLIENTS - 1), "a");
    OK(out_is_dirty(&clients[2 * BATCH + 2].out));
    OK(!out_queue_is_empty(&dirties));
    clients_close();
}

static void large_output_uses_up_the_budget_sooner(void)
{
    static const uint8_t large[300 << 10];
    struct time_budget budget = budget_of(1);

    clients_open();
    for (int i = 0; i < 3; i++) buf_put(out_buf(&clients[i].out), large, sizeof large);
    out_queue_flush(&dirties, &budget, on_flushed);
    OK(!out_is_dirty(&clients[1].out) && out_is_dirty(&clients[2].out));
    clients_close();
}

static void small_output_passes_large_output_but_does_not_starve_it(void)
{
    static const uint8_t large[300 << 10];

    clients_open();
    for (int i = 0; i < 5; i++) buf_put(out_buf(&clients[i].out), large, sizeof large);
    for (int i = 5; i < CLIENTS; i++) buf_put_text(out_buf(&clients[i].out), "a");
    iterate();
    STR(received(5), "a");
    OK(!out_is_dirty(&clients[1].out) && out_is_dirty(&clients[2].out));
    clients_close();
}

static void large_output_of_one_user_does_not_delay_that_of_another(void)
{
    enum { BUSY_CLIENTS = 8 };
    static const uint8_t large[300 << 10];

    clients_open();
    for (int i = 0; i < CLIENTS; i++) clients[i].out.lanes = &users[i >= BUSY_CLIENTS];
    for (int i = 0; i < BUSY_CLIENTS; i++)
        buf_put(out_buf(&clients[i].out), large, sizeof large);
    for (int i = 0; i < 2; i++) {
        struct out *other = &clients[BUSY_CLIENTS + i].out;

        buf_put(out_buf(other), large, sizeof large);
        iterate();
        OK(!out_is_dirty(other));
        OK(!out_is_dirty(&clients[i].out) && out_is_dirty(&clients[i + 1].out));
    }
    clients_close();
}

static void users_who_keep_asking_do_not_starve_the_large_output_of_others(void)
{
    enum { USERS = 10, OF_AN_ITERATION = 2 };
    static const uint8_t large[OUT_LARGE_BYTES + 1];
    int served[USERS] = { 0 };

    clients_open();
    /* The first is an administrator, who has no lanes. */
    for (int i = 1; i < USERS; i++) clients[i].out.lanes = &users[i];
    for (int round = 0; round < USERS / OF_AN_ITERATION; round++) {
        for (int i = 0; i < USERS; i++) {
            if (!out_is_dirty(&clients[i].out))
                buf_put(out_buf(&clients[i].out), large, sizeof large);
        }
        iterate();
        for (int i = 0; i < USERS; i++) served[i] += !out_is_dirty(&clients[i].out);
    }
    for (int i = 0; i < USERS; i++) IS(served[i], 1);
    clients_close();
}

static void an_idle_connection_keeps_no_output_buffer(void)
{
    struct out *o = &clients[0].out;

    clients_open();
    buf_put_text(out_buf(o), "a");
    out_release_buffers(o);
    iterate();
    STR(received(0), "a");
    out_release_buffers(o);
    IS(o->pending.cap + o->writing.cap + o->wire.cap, 0);
    clients_close();
}

/* --- shared values --- */

static size_t account;

static void put_shared(struct out *o, const char *text)
{
    struct out_value *value = out_value_new(bytes_str(text), &account);

    out_put_shared(o, value);
    out_value_release(value);
}

static void shared_bytes_are_sent_in_their_place_unless_truncated(void)
{
    struct out *o = &clients[0].out;

    clients_open();
    put_shared(o, "ONE");
    buf_put_text(out_buf(o), " and ");
    put_shared(o, "TWO");
    put_shared(o, "3");
    buf_put_text(out_buf(o), " not ");
    put_shared(o, "FOUR");
    out_truncate(o, strlen(" and "));
    buf_put_text(out_buf(o), " at last.");
    IS(out_queued(o), strlen("ONE and TWO3 at last."));
    iterate();
    STR(received(0), "ONE and TWO3 at last.");
    IS(out_queued(o), 0);
    put_shared(o, "never sent");
    clients_close();
}

enum { VALUE_BYTES = 200, PACKED_BYTES = 2 + VALUE_BYTES };

/* A transaction with two events, whose values consist of `letter` and of the next letter. */
static void send_values_to_all(struct event_values *values, uint64_t zxid, char letter)
{
    char data[VALUE_BYTES];

    for (int i = 0; i < CLIENTS; i++) {
        event_values_begin(values, zxid);
        for (uint32_t event = 0; event < 2; event++) {
            memset(data, letter + (int) event, sizeof data);
            event_values_put(values, &clients[i].out, 3 * event,
                             bytes_of(data, sizeof data), &account);
        }
    }
}

static void a_large_value_is_not_copied_for_each_watcher_before_the_flush(void)
{
    struct event_values values = { 0 };
    uint8_t got[4 * PACKED_BYTES + 1];
    size_t copied = 0;

    clients_open();
    send_values_to_all(&values, 7, 'a');
    send_values_to_all(&values, 8, 'c');
    event_values_clear(&values);
    for (int i = 0; i < CLIENTS; i++) copied += clients[i].out.pending.len;
    IS(copied, EVENT_VALUE_COPIES * 4 * PACKED_BYTES);
    out_flush_all(&dirties.arrived, on_flushed);
    for (int i = 0; i < CLIENTS; i++) {
        IS(read(clients[i].fd, got, sizeof got), 4 * PACKED_BYTES);
        for (int k = 0; k < 4; k++) {
            const uint8_t *packed = got + k * PACKED_BYTES;

            OK(packed[0] == 0xc4 && packed[1] == VALUE_BYTES);
            OK(packed[2] == 'a' + k && packed[PACKED_BYTES - 1] == 'a' + k);
        }
    }
    clients_close();
}

/* --- opens and attaches --- */

static int release_all(struct open_queue *q, const struct open_waiter *expected)
{
    int count = 0;

    for (struct open_waiter *waiter; (waiter = open_queue_release(q)) != NULL; count++) {
        OK(waiter == &expected[count]);
        OK(open_queue_admit(q, waiter, NULL));
    }
    return count;
}

static void opens_yield_to_attaches_and_keep_their_order(void)
{
    enum { FEW = OPENS_DURING_ATTACHES, MANY = OPENS_PER_ITERATION, OPENS = 2 * MANY };
    static struct open_waiter waiters[OPENS + 1];
    struct open_queue q;

    open_queue_init(&q);
    for (int i = 0; i <= OPENS; i++) list_init(&waiters[i].link);
    open_queue_note_attach(&q);
    for (int i = 0; i < OPENS; i++) IS(open_queue_admit(&q, &waiters[i], NULL), i < FEW);
    open_queue_next_iteration(&q);
    OK(!open_queue_admit(&q, &waiters[OPENS],
                         NULL)); /* there is room, but others came first */
    OK(!open_queue_admit(&q, &waiters[FEW], NULL)); /* a retry keeps its position */
    IS(release_all(&q, waiters + FEW), FEW);
    open_queue_next_iteration(&q);
    IS(release_all(&q, waiters + 2 * FEW), MANY);
    open_queue_next_iteration(&q);
    IS(release_all(&q, waiters + 2 * FEW + MANY), MANY - 2 * FEW + 1);
    OK(list_empty(&q.waiting));
}

static void a_flood_of_attaches_leaves_opens_their_share(void)
{
    enum { SHARE = OPENS_DURING_ATTACHES + 100 };
    static struct open_waiter waiters[SHARE + 1];
    struct open_queue q;

    open_queue_init(&q);
    for (int i = 0; i < 100 * ATTACHES_PER_OPEN; i++) open_queue_note_attach(&q);
    for (int i = 0; i <= SHARE; i++) {
        list_init(&waiters[i].link);
        IS(open_queue_admit(&q, &waiters[i], NULL), i < SHARE);
    }
}

static void users_take_turns_at_opens(void)
{
    enum { OPENS = 2 * OPENS_PER_ITERATION };
    static struct open_waiter waiters[OPENS + 1];
    struct user_turns busy = { 0 };
    struct open_queue q;

    open_queue_init(&q);
    list_init(&busy.backlog);
    for (int i = 0; i <= OPENS; i++) {
        list_init(&waiters[i].link);
        (void) open_queue_admit(&q, &waiters[i], i < OPENS ? &busy : NULL);
    }
    open_queue_next_iteration(&q);
    open_queue_withdraw(&q, &waiters[OPENS_PER_ITERATION]);
    OK(open_queue_release(&q) == &waiters[OPENS]);
    OK(open_queue_release(&q) == &waiters[OPENS_PER_ITERATION + 1]);
}

/* --- addresses --- */

enum { MEMBERS = 200, ADDRESSES = 40 };
static struct address_member members[MEMBERS];

static uint32_t count_by_scan(int member, bool admitted)
{
    uint32_t count = 0;

    for (int i = member % ADDRESSES; i < MEMBERS; i += ADDRESSES)
        count += members[i].entry != NULL && members[i].admitted == admitted;
    return count;
}

static const struct address_member *victim_by_scan(void)
{
    const struct address_member *victim = NULL;
    uint32_t most = 0;

    for (int i = 0; i < MEMBERS; i++) {
        if (members[i].entry == NULL || members[i].admitted) continue;
        const uint32_t count = count_by_scan(i, false);

        if (victim == NULL || count > most ||
            (count == most && members[i].number < victim->number)) {
            victim = &members[i];
            most = count;
        }
    }
    return victim;
}

static void the_address_table_agrees_with_a_scan_of_all_connections(void)
{
    const uint64_t seed = tap_seed(1);
    struct address_table t = { .seed = seed };

    for (uint64_t step = 0; step < 20000; step++) {
        const uint64_t draw = hash_u64(step, seed);
        const int i = (int) (draw % MEMBERS);
        const uint8_t address[CLIENT_ADDRESS_BYTES] = { [15] = (uint8_t) (i % ADDRESSES) };

        if (members[i].entry == NULL) {
            address_table_add(&t, &members[i], address);
        } else if (!members[i].admitted && (draw >> 32) % 2 == 0) {
            address_table_admit(&t, &members[i]);
        } else {
            address_table_remove(&t, &members[i]);
        }
        OK(address_table_victim(&t) == victim_by_scan());
        if (members[i].entry != NULL)
            IS(members[i].entry->admitted_count, count_by_scan(i, true));
    }
    for (int i = 0; i < MEMBERS; i++) address_table_remove(&t, &members[i]);
    IS(t.pending + t.admitted + t.entries.count, 0);
    address_table_fini(&t);
}

static void shared_values_that_await_their_flush_have_a_limit_per_user(void)
{
    static const char data[1 << 20];
    size_t of_other = 0;
    struct event_values values = { 0 };
    struct out *o = &clients[0].out;

    clients_open();
    for (uint64_t zxid = 1; zxid <= EVENT_VALUES_BYTES_MAX / sizeof data + 2; zxid++) {
        for (int i = 0; i <= EVENT_VALUE_COPIES; i++) event_values_begin(&values, zxid);
        event_values_put(&values, o, 0, bytes_of(data, sizeof data), &account);
    }
    event_values_put(&values, &clients[1].out, 0, bytes_of(data, sizeof data), &of_other);
    IS(clients[1].out.pending.len, 0);
    out_drop(&clients[1].out);
    event_values_clear(&values);
    IS(account, o->shared_bytes);
    OK(o->shared_bytes > 0 && o->shared_bytes < EVENT_VALUES_BYTES_MAX + sizeof data);
    out_drop(o);
    IS(account, 0);
    clients_close();
}

int main(void)
{
    TEST(a_budget_ends_one_batch_after_its_time_and_stays_exhausted);
    TEST(a_slow_machine_still_completes_two_batches);
    TEST(a_small_iteration_does_not_read_the_clock);
    TEST(connections_that_are_always_readable_do_not_starve_later_ones);
    TEST(a_skipped_connection_that_closes_does_not_block_the_others);
    TEST(a_fan_out_spreads_over_iterations_and_reaches_each_client_once);
    TEST(a_response_does_not_wait_for_a_fan_out_and_follows_its_own_events);
    TEST(continuous_events_do_not_starve_the_last_watchers);
    TEST(responses_beyond_the_budget_are_written_first_in_the_next_iteration);
    TEST(many_connections_of_one_user_delay_no_other_user);
    TEST(output_that_grows_while_it_waits_counts_as_large);
    TEST(large_output_uses_up_the_budget_sooner);
    TEST(small_output_passes_large_output_but_does_not_starve_it);
    TEST(large_output_of_one_user_does_not_delay_that_of_another);
    TEST(users_who_keep_asking_do_not_starve_the_large_output_of_others);
    TEST(an_idle_connection_keeps_no_output_buffer);
    TEST(shared_bytes_are_sent_in_their_place_unless_truncated);
    TEST(a_large_value_is_not_copied_for_each_watcher_before_the_flush);
    TEST(a_flood_of_attaches_leaves_opens_their_share);
    TEST(users_take_turns_at_opens);
    TEST(opens_yield_to_attaches_and_keep_their_order);
    TEST(the_address_table_agrees_with_a_scan_of_all_connections);
    TEST(shared_values_that_await_their_flush_have_a_limit_per_user);
    return tap_done();
}
