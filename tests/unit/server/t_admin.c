/* t_admin.c -- who may see what at the admin port.
 *
 * Method: local and remote requests. They are denied before any server state is read, so the
 * test needs no server. */
#include <unistd.h>

#include "core/server/admin/admin.h"
#include "core/server/admin/http_conn.h"
#include "tests/lib/tap.h"

static struct config config;

static int status_of(const char *path, const char *host, bool near)
{
    struct admin a = { .config = &config, .driver = (struct driver *) &config };
    const struct http_request r = { .path = bytes_str(path), .host = bytes_str(host) };
    struct http_reply reply = { .status = 200 };
    struct http_conn v = { .admin = &a, .near = near, .tls.state = TLS_ACCEPT_PLAIN };

    admin_answer(&v, &r, &reply);
    buf_fini(&reply.body);
    return reply.status;
}

static void names_of_users_are_shown_on_this_machine_only(void)
{
    static const char *const inside[] = { "/",          "/api/cluster", "/api/tree",
                                          "/api/holds", "/api/clients", "/api/none" };

    config = (struct config){ 0 };
    for (size_t i = 0; i < sizeof inside / sizeof inside[0]; i++)
        IS(status_of(inside[i], "10.0.0.1", false), 403);
    IS(status_of("/", "localhost", true), 200);
    IS(status_of("/livez", "10.0.0.1", false), 200);
    config.admin_inside_all = true;
    IS(status_of("/", "10.0.0.1", false), 200);
}

static void a_name_that_is_none_of_the_servers_is_turned_away_everywhere(void)
{
    config = (struct config){ .advertise = { "tidelock.example", 7400 } };
    IS(status_of("/", "elsewhere.example", true), 421);
    IS(status_of("/livez", "elsewhere.example", true), 421);
    IS(status_of("/", "tidelock.example", true), 200);
}

static void host_names_ignore_case_and_a_final_dot(void)
{
    config = (struct config){ .advertise = { "Tidelock.example", 7400 } };
    IS(status_of("/livez", "LocalHost", true), 200);
    IS(status_of("/livez", "TIDELOCK.example.", true), 200);
    IS(status_of("/livez", "tidelock.example.org", true), 421);
    IS(status_of("/livez", ".", true), 421);
}

static void a_closed_server_takes_no_key_unencrypted_from_another_machine(void)
{
    config = (struct config){ .access = ACCESS_CLOSED, .admin_inside_all = true };
    IS(status_of("/", "10.0.0.1", false), 403);
    IS(status_of("/api/tree", "10.0.0.1", false), 403);
    IS(status_of("/livez", "10.0.0.1", false), 200);
}

static void the_oldest_connection_of_the_busiest_address_makes_room(void)
{
    static struct http_conn conns[ADMIN_HTTP_CONNS_MAX + 2];
    struct admin a = { 0 };

    list_init(&a.http_conns);
    for (size_t i = 0; i < ADMIN_HTTP_CONNS_MAX + 2; i++) {
        OK((http_conn_to_evict(&a) != NULL) == (i > ADMIN_HTTP_CONNS_MAX));
        conns[i] = (struct http_conn){ .since_ms = i, .in.len = 1 };
        conns[i].address.s6_addr[15] = i > 0;
        list_init(&conns[i].member);
        list_push(&a.http_conns, &conns[i].member);
    }
    OK(http_conn_to_evict(&a) == &conns[1]);
    conns[1].waits_ms = 700;
    OK(http_conn_to_evict(&a) == &conns[2]);
    conns[2].closing = true;
    OK(http_conn_to_evict(&a) == &conns[3]);
    conns[3].closing = true;
    OK(http_conn_to_evict(&a) == NULL);
}

static void api_and_pipelined_requests_wait_when_the_slice_is_used(void)
{
    const struct admin idle = { 0 }, busy = { .spent_ns = ADMIN_SLICE_MS * 1000000 };
    const struct http_request api = { .path = BYTES_LIT("/api/locks") },
                              probe = { .path = BYTES_LIT("/readyz") };

    OK(!admin_is_busy(&idle, &api, true));
    OK(admin_is_busy(&busy, &api, false));
    OK(!admin_is_busy(&busy, &probe, false));
    OK(admin_is_busy(&busy, &probe, true));
}

static bool waits_when_busy(const char *path)
{
    const struct admin busy = { .spent_ns = ADMIN_SLICE_MS * 1000000 };

    return admin_is_busy(&busy, &(struct http_request){ .path = bytes_str(path) }, false);
}

static void only_health_probes_are_exempt_from_the_time_budget(void)
{
    OK(waits_when_busy("/metrics") && waits_when_busy("/"));
    OK(!waits_when_busy("/livez") && !waits_when_busy("/readyz"));
    OK(!waits_when_busy("/leader"));
}

/* The connections are closing, so that a tick does not touch their sockets. */
static void each_connection_in_turn_is_the_first_to_use_the_time_budget(void)
{
    enum { CONNS = 3 };
    static struct http_conn conns[CONNS];
    static struct admin a;
    uv_loop_t loop;

    IS(uv_loop_init(&loop), 0);
    admin_init(&a, &loop, &config, NULL);
    for (int i = 0; i < CONNS; i++) {
        conns[i].closing = true;
        list_push(&a.http_conns, &conns[i].member);
    }
    for (int i = 0; i <= CONNS; i++) {
        OK(a.http_conns.next == &conns[i % CONNS].member);
        a.system.done(&a.system); /* runs a tick */
    }
    admin_close(&a);
    uv_run(&loop, UV_RUN_DEFAULT);
    IS(uv_loop_close(&loop), 0);
}

static uint64_t now_ns;

uint64_t __wrap_uv_hrtime(void);
uint64_t __wrap_uv_hrtime(void)
{
    return now_ns;
}

/* Stands in for small TLS records that contain no complete request. */
void __wrap_tls_accept_take(struct tls_accept *t, struct bytes in);
void __wrap_tls_accept_take(struct tls_accept *t, struct bytes in)
{
    (void) t;
    (void) in;
    now_ns += ADMIN_SLICE_MS * 1000000;
}

int __wrap_uv_accept(uv_stream_t *listener, uv_stream_t *client);
int __wrap_uv_accept(uv_stream_t *listener, uv_stream_t *client)
{
    int ends[2];

    IS(pipe(ends), 0);
    *(int *) listener->data = ends[1];
    return uv_pipe_open((uv_pipe_t *) client, ends[0]);
}

static void decryption_uses_the_time_budget_and_then_reads_are_small(void)
{
    static struct admin a;
    int other_end;
    uv_stream_t listener = { .type = UV_NAMED_PIPE, .data = &other_end };
    uv_loop_t loop;
    uv_buf_t buf;

    IS(uv_loop_init(&loop), 0);
    admin_init(&a, &loop, &config, NULL);
    http_conn_accept(&a, &listener);
    uv_stream_t *stream = &LIST_FIRST(&a.http_conns, struct http_conn, member)->stream;

    for (int i = 0; i < 2; i++) {
        a.iteration++;
        stream->alloc_cb((uv_handle_t *) stream, 0, &buf);
        OK(i == 0 ? buf.len == ADMIN_READ_BYTES : buf.len > 0 && buf.len <= 512);
        stream->read_cb(stream, 1, &buf);
    }
    close(other_end);
    admin_close(&a);
    uv_run(&loop, UV_RUN_DEFAULT);
    IS(uv_loop_close(&loop), 0);
}

static int ticks_after(int first_ms, int probes_ms)
{
    const struct http_request metrics = { .path = BYTES_LIT("/metrics") };
    struct admin a = { 0 };
    int ticks = 0;

    admin_spend(&a, (uint64_t) first_ms * 1000000);
    for (; admin_is_busy(&a, &metrics, false) && ticks < 100; ticks++) {
        admin_spend(&a, (uint64_t) probes_ms * 1000000);
        admin_pay_slice(&a);
    }
    return ticks;
}

static void a_long_request_delays_the_next_by_a_bounded_number_of_ticks(void)
{
    IS(ticks_after(ADMIN_SLICE_MS - 1, 0), 0);
    IS(ticks_after(5 * ADMIN_SLICE_MS, 0), 5);
    IS(ticks_after(5 * ADMIN_SLICE_MS, 2 * ADMIN_SLICE_MS), 5);
    IS(ticks_after(60000, 0), 20);
}

int main(void)
{
    TEST(the_oldest_connection_of_the_busiest_address_makes_room);
    TEST(api_and_pipelined_requests_wait_when_the_slice_is_used);
    TEST(only_health_probes_are_exempt_from_the_time_budget);
    TEST(each_connection_in_turn_is_the_first_to_use_the_time_budget);
    TEST(names_of_users_are_shown_on_this_machine_only);
    TEST(a_name_that_is_none_of_the_servers_is_turned_away_everywhere);
    TEST(host_names_ignore_case_and_a_final_dot);
    TEST(a_closed_server_takes_no_key_unencrypted_from_another_machine);
    TEST(decryption_uses_the_time_budget_and_then_reads_are_small);
    TEST(a_long_request_delays_the_next_by_a_bounded_number_of_ticks);
    return tap_done();
}
