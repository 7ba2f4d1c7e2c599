/* What tls_accept.h tells its owner after each step of a connection.
 *
 * Method: no thread and no listener. The test runs each handshake step when it chooses to, and
 * reads the server's output from a socket pair. */
#include <sys/socket.h>
#include <unistd.h>

#include "core/server/net/tls_accept.h"
#include "core/tls/inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/server/tls_rig.h"

static uv_loop_t loop;
static uv_pipe_t stream;
static struct list dirties;
static struct out out;
static struct keyring keyring;
static struct tls_accept server;
static struct tls_rig_side client;
static struct tls_keys *ca;
static struct handshake *step;
static struct handshake_thread *chosen;
static struct buf told;
static int ends[2];

static void on_heard(void *ctx, struct bytes said)
{
    buf_printf(ctx, "heard %s;", as_text(said));
    buf_put_text(out_buf(&out), "response");
}

static void on_failed(void *ctx, const char *why)
{
    buf_printf(ctx, "failed %s;", why);
    tls_accept_close(&server);
}

static void on_reads(void *ctx, bool reads)
{
    buf_put_text(ctx, reads ? "read;" : "pause;");
}

static void queue_step(struct handshake_thread *h, struct handshake *s)
{
    chosen = h;
    step = s;
}

static void begin(enum tls_kind kind, struct tls_keys *client_keys)
{
    static const struct tls_accept_owner owner = { on_heard, on_failed, on_reads };

    IS(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    IS(uv_pipe_init(&loop, &stream, 0), 0);
    IS(uv_pipe_open(&stream, ends[0]), 0);
    out_init(&out, (uv_stream_t *) &stream, &dirties);
    server = (struct tls_accept){
        .keyring = &keyring, .kind = kind, .out = &out, .owner = &owner, .ctx = &told
    };
    tls_accept_init(&server);
    client = (struct tls_rig_side){ .tls_conn = tls_new(client_keys, TLS_CLIENT, NULL) };
    OK(tls_begin(client.tls_conn, &client.wire));
    buf_clear(&told);
}

static void run_step(void)
{
    struct handshake *s = step;

    step = NULL;
    s->works = tls_open(s->tls_conn, buf_bytes(&s->wire), &s->said, &s->answer);
    s->done(s);
}

static void end(void)
{
    uv_close((uv_handle_t *) &stream, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    tls_accept_fini(&server);
    OK(out.tls_conn == NULL && server.tls_conn == NULL);
    if (step != NULL) run_step();
    out_fini(&out);
    close(ends[1]);
    tls_free(client.tls_conn);
    buf_fini(&client.wire);
    buf_fini(&client.heard);
    IS(keyring.keys->holders, 1);
}

static void send_to_server(void)
{
    tls_accept_take(&server, buf_bytes(&client.wire));
    buf_clear(&client.wire);
}

static void receive(void)
{
    uint8_t bytes[8192];
    const ssize_t len = read(ends[1], bytes, sizeof bytes);

    if (len > 0) tls_rig_give(&client, bytes_of(bytes, (size_t) len));
}

static const char *exchange(void)
{
    buf_clear(&told);
    send_to_server();
    if (step != NULL) run_step();
    if (server.state != TLS_ACCEPT_CLOSED) IS(out_flush(&out), 0);
    receive();
    return as_text(buf_bytes(&told));
}

static void a_request_that_follows_the_handshake_is_answered_encrypted(void)
{
    for (int is_peer = 0; is_peer <= 1; is_peer++) {
        begin(is_peer ? TLS_PEER_ACCEPTS : TLS_SERVICE, is_peer ? keyring.keys : ca);
        tls_accept_take(&server, (struct bytes){ 0 });
        STR(exchange(), "pause;read;");
        OK(chosen == (is_peer ? keyring.for_peers : keyring.for_clients));
        OK(!tls_accept_has_certificate(&server) && !tls_accept_is_plain(&server));
        tls_rig_send(&client, BYTES_LIT("one"));
        STR(exchange(), "pause;read;heard one;");
        IS(tls_accept_has_certificate(&server), is_peer);
        tls_accept_release_buffers(&server);
        OK(server.tls_conn->rests);
        tls_rig_send(&client, BYTES_LIT("two"));
        tls_accept_take(&server, bytes_of(client.wire.ptr, 3));
        BYTES(buf_bytes(&told), "pause;read;heard one;");
        buf_drop(&client.wire, 3);
        STR(exchange(), "heard two;");
        OK(tls_rig_received(&client, "responseresponse"));
        end();
    }
}

static void close_notify_is_answered_after_the_pending_responses(void)
{
    for (int after_handshake = 0; after_handshake <= 1; after_handshake++) {
        begin(TLS_SERVICE, ca);
        for (int i = 0; i <= after_handshake; i++) STR(exchange(), "pause;read;");
        tls_rig_send(&client, BYTES_LIT("last"));
        tls_close(client.tls_conn, &client.wire);
        HAS(exchange(), "heard last;failed the other side has closed the connection;");
        OK(tls_rig_received(&client, "response") && tls_is_closed(client.tls_conn));
        end();
    }
}

static void an_altered_record_fails_the_connection_once(void)
{
    for (int turns = 1; turns <= 2; turns++) {
        begin(TLS_SERVICE, ca);
        for (int i = 0; i < turns; i++) (void) exchange();
        if (turns == 2) tls_rig_send(&client, BYTES_LIT("request"));
        client.wire.ptr[client.wire.len - 1] ^= 1;
        STR(exchange(),
            turns == 1 ? "pause;failed the client sent data that was altered in transit;"
                       : "failed the client sent data that was altered in transit;");
        IS(out_flush(&out) == 0 && turns == 1, client.failed);
        receive();
        HAS(tls_error(client.tls_conn), "TLS with the server failed: ");
        LACKS(tls_error(client.tls_conn), "was closed");
        buf_put_text(&client.wire, "more");
        STR(exchange(), "");
        end();
    }
}

static void time_counts_from_the_last_progress_of_a_handshake(void)
{
    begin(TLS_SERVICE, ca);
    tls_accept_take(&server, bytes_of(client.wire.ptr, 3));
    buf_drop(&client.wire, 3);
    IS(tls_accept_since_ms(&server, 1), uv_now(&loop));
    run_step();
    IS(tls_accept_since_ms(&server, 1), 1);
    for (int turn = 0; turn < 2; turn++) {
        server.turned_ms = 0;
        (void) exchange();
        IS(tls_accept_since_ms(&server, 1), uv_now(&loop));
    }
    end();
}

static void a_step_of_a_closed_connection_reaches_no_owner(void)
{
    for (int is_gone = 0; is_gone <= 1; is_gone++) {
        begin(TLS_SERVICE, ca);
        send_to_server();
        tls_accept_close(&server);
        if (!is_gone) run_step();
        end();
        BYTES(buf_bytes(&told), "pause;");
    }
}

static void nothing_leaves_unencrypted_during_a_handshake(void)
{
    begin(TLS_SERVICE, ca);
    send_to_server();
    buf_put_text(out_buf(&out), "early");
    IS(out_flush(&out), 0);
    IS(out.written, 0);
    end();
}

static void only_a_server_with_keys_detects_tls_and_only_some_ports_accept_version_1_2(void)
{
    begin(TLS_SERVICE, ca);
    server.keyring = NULL;
    tls_accept_take(&server, BYTES_LIT("\x16"));
    BYTES(buf_bytes(&told), "heard \x16;");
    OK(tls_accept_is_plain(&server));
    end();
    for (int allows = 0; allows <= 1; allows++) {
        begin(TLS_SERVICE, ca);
        server.allows_tls_1_2 = allows;
        send_to_server();
        IS(SSL_get_min_proto_version(server.tls_conn->ssl),
           allows ? TLS1_2_VERSION : TLS1_3_VERSION);
        end();
    }
}

static const char *peer_address;

/* The port differs in each call. */
int uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *name, int *len)
{
    static int port;

    (void) handle;
    (void) len;
    if (peer_address == NULL) return UV_ENOTCONN;
    return strchr(peer_address, ':') == NULL
               ? uv_ip4_addr(peer_address, ++port, (struct sockaddr_in *) name)
               : uv_ip6_addr(peer_address, ++port, (struct sockaddr_in6 *) name);
}

static void the_steps_of_one_address_share_a_queue_and_later_steps_are_marked(void)
{
    static const char *const addresses[] = { "127.0.0.1", "127.0.0.2", "::1", "::2", NULL };
    uint64_t queues[COUNT_OF(addresses)];

    for (size_t i = 0; i < COUNT_OF(addresses); i++) {
        peer_address = addresses[i];
        begin(TLS_SERVICE, ca);
        send_to_server();
        OK(!step->continues);
        queues[i] = step->from;
        run_step();
        IS(out_flush(&out), 0);
        receive();
        send_to_server();
        OK(step->continues && step->from == queues[i]);
        for (size_t k = 0; k < i; k++) OK(queues[k] != queues[i]);
        tls_accept_close(&server);
        tls_accept_fini(&server);
        tls_accept_drop(step);
        server.shake = step = NULL;
        end();
    }
    IS(queues[COUNT_OF(addresses) - 1], TLS_SERVICE);
}

static void received_bytes_count_until_the_handshake_ends_and_mark_it_as_large(void)
{
    static const uint8_t record[HANDSHAKE_SMALL_BYTES] = { 0x16, 3, 1, 0x40, 0 };

    begin(TLS_SERVICE, ca);
    send_to_server();
    OK(server.handshake_bytes == step->wire.len && !step->is_large);
    run_step();
    IS(out_flush(&out), 0);
    receive();
    send_to_server();
    run_step();
    OK(server.state == TLS_ACCEPT_OPEN && server.handshake_bytes == 0);
    end();
    begin(TLS_SERVICE, ca);
    tls_accept_take(&server, bytes_of(record, sizeof record));
    OK(!step->is_large);
    run_step();
    tls_accept_take(&server, bytes_of(record, 1));
    OK(step->is_large);
    run_step();
    end();
}

static void the_header_of_a_client_hello_counts_as_the_buffer_that_it_reserves(void)
{
    static const uint8_t header[] = { 0x16, 3, 1, 0, 4, 1, 2, 0, 0 }; /* of 128 KiB */

    begin(TLS_SERVICE, ca);
    tls_accept_take(&server, bytes_of(header, sizeof header - 1));
    run_step();
    IS(server.handshake_bytes, sizeof header - 1);
    tls_accept_take(&server, bytes_of(header + sizeof header - 1, 1));
    run_step();
    OK(server.handshake_bytes >= 128 << 10);
    end();
    begin(TLS_SERVICE, ca);
    send_to_server();
    run_step();
    OK(server.state == TLS_ACCEPT_HANDSHAKING && server.handshake_bytes < 4 << 10);
    end();
}

static void a_closed_connection_has_no_identity(void)
{
    begin(TLS_PEER_ACCEPTS, keyring.keys);
    for (int i = 0; i < 2; i++) (void) exchange();
    OK(tls_accept_is_server(&server) && tls_accept_has_certificate(&server));
    tls_accept_close(&server);
    OK(!tls_accept_is_server(&server) && !tls_accept_has_certificate(&server));
    OK(!tls_accept_names(&server, NULL, NULL));
    end();
}

static void close_notify_does_not_flush_large_responses(void)
{
    static const uint8_t large[OUT_LARGE_BYTES + 1];

    begin(TLS_SERVICE, ca);
    for (int i = 0; i < 2; i++) STR(exchange(), "pause;read;");
    buf_put(out_buf(&out), large, sizeof large);
    tls_close(client.tls_conn, &client.wire);
    buf_clear(&told);
    send_to_server();
    STR(as_text(buf_bytes(&told)), "failed the other side has closed the connection;");
    IS(read(ends[1], &(uint8_t){ 0 }, 1), -1);
    end();
}

int main(void)
{
    struct tls_rig_ca made;

    tls_rig_ca_make(&made, "prod");
    tls_rig_server(&made, "prod.pem", &(struct tls_cert_request){ .cluster = "prod" });
    tls_rig_ca_free(&made);
    ca = tls_rig_keys("ca.pem", true);
    list_init(&dirties);
    if (uv_loop_init(&loop) != 0) return 1;
    /* The two threads are only compared. */
    keyring = (struct keyring){ .loop = &loop,
                                .keys = tls_rig_keys("prod.pem", false),
                                .shake = queue_step,
                                .for_clients = (void *) &loop };
    tls_rig_wipe();
    TEST(a_request_that_follows_the_handshake_is_answered_encrypted);
    TEST(close_notify_is_answered_after_the_pending_responses);
    TEST(an_altered_record_fails_the_connection_once);
    TEST(time_counts_from_the_last_progress_of_a_handshake);
    TEST(a_step_of_a_closed_connection_reaches_no_owner);
    TEST(nothing_leaves_unencrypted_during_a_handshake);
    TEST(only_a_server_with_keys_detects_tls_and_only_some_ports_accept_version_1_2);
    TEST(the_steps_of_one_address_share_a_queue_and_later_steps_are_marked);
    TEST(received_bytes_count_until_the_handshake_ends_and_mark_it_as_large);
    TEST(the_header_of_a_client_hello_counts_as_the_buffer_that_it_reserves);
    TEST(a_closed_connection_has_no_identity);
    TEST(close_notify_does_not_flush_large_responses);
    tls_keys_drop(keyring.keys);
    tls_keys_drop(ca);
    buf_fini(&keyring.room);
    buf_fini(&told);
    (void) uv_loop_close(&loop);
    return tap_done();
}
