/* t_tls_accept.c -- incoming connections, from TLS detection through the keyring and the
 * handshake threads to the application and back.
 *
 * Method: an echo server on loopback, and a thread of clients that use TLS, disconnect during
 * the handshake, or send plaintext. The sanitizers detect leaks. */
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/server/net/tls_accept.h"
#include "tests/lib/server/tls_rig.h"
#include "tests/lib/tap.h"

struct guest {
    uv_tcp_t tcp;
    struct out out;
    struct tls_accept tls_accept;
    bool closing;
};

static uv_loop_t loop;
static uv_tcp_t listener;
static uv_async_t over; /* the clients are done */
static struct sockaddr_in at;
static struct list dirties;
static struct keyring *keyring;
static struct tls_keys *ca;
static char room[4096];
static int guests, failures;

/* --- the server: an echo --- */

static void on_closed(uv_handle_t *handle)
{
    struct guest *g = handle->data;

    tls_accept_fini(&g->tls_accept);
    out_fini(&g->out);
    free(g);
    guests--;
}

static void leave(struct guest *g)
{
    if (g->closing) return;
    g->closing = true;
    tls_accept_close(&g->tls_accept);
    uv_close((uv_handle_t *) &g->tcp, on_closed);
}

static void on_heard(void *ctx, struct bytes said)
{
    struct guest *g = ctx;

    buf_put_bytes_raw(out_buf(&g->out), said);
}

static void on_failed(void *ctx, const char *why)
{
    OK(why[0] != '\0');
    failures++;
    leave(ctx);
}

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    (void) handle;
    (void) size;
    *buf = uv_buf_init(room, sizeof room);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct guest *g = stream->data;

    if (got < 0) {
        leave(g);
    } else {
        tls_accept_take(&g->tls_accept, bytes_of(buf->base, (size_t) got));
    }
}

static void on_reads(void *ctx, bool reads)
{
    struct guest *g = ctx;

    if (reads) {
        IS(uv_read_start((uv_stream_t *) &g->tcp, on_buffer, on_read), 0);
    } else {
        uv_read_stop((uv_stream_t *) &g->tcp);
    }
}

static void on_connection(uv_stream_t *stream, int status)
{
    static const struct tls_accept_owner owner = { on_heard, on_failed, on_reads };
    struct guest *g = mem_zalloc(sizeof *g);

    CHECK(status == 0 && uv_tcp_init(&loop, &g->tcp) == 0);
    g->tcp.data = g;
    guests++;
    out_init(&g->out, (uv_stream_t *) &g->tcp, &dirties);
    g->tls_accept = (struct tls_accept){
        .keyring = keyring, .kind = TLS_SERVICE, .out = &g->out, .owner = &owner, .ctx = g
    };
    tls_accept_init(&g->tls_accept);
    CHECK(uv_accept(stream, (uv_stream_t *) &g->tcp) == 0);
    on_reads(g, true);
}

static void on_flushed(struct out *o, int code)
{
    if (code != 0) out_drop(o);
}

/* --- the clients, in a thread --- */

static int dial(void)
{
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    CHECK(connect(fd, (const struct sockaddr *) &at, sizeof at) == 0);
    return fd;
}

static void send_all(int fd, struct buf *wire)
{
    if (wire->len > 0) CHECK(write(fd, wire->ptr, wire->len) == (ssize_t) wire->len);
    buf_clear(wire);
}

/* Returns true if the text was echoed. */
static bool talk(int fd, struct bytes text)
{
    struct tls_conn *s = tls_new(ca, TLS_CLIENT, "127.0.0.1");
    struct buf wire = { 0 }, said = { 0 };
    uint8_t got[1000];
    bool has_spoken = false;
    ssize_t n = 1;

    CHECK(tls_begin(s, &wire));
    while (n > 0 && said.len < text.len) {
        if (tls_is_ready(s) && !has_spoken) has_spoken = tls_put(s, text, &wire);
        send_all(fd, &wire);
        n = read(fd, got, sizeof got);
        if (n > 0 && !tls_open(s, bytes_of(got, (size_t) n), &said, &wire)) break;
    }
    const bool same = bytes_equal(buf_bytes(&said), text);

    tls_free(s);
    buf_fini(&wire);
    buf_fini(&said);
    return same;
}

static void *many_talk(void *unused)
{
    static uint8_t text[100000];

    for (size_t i = 0; i < sizeof text; i++) text[i] = (uint8_t) (i * i >> 3);
    for (size_t len = 1; len < sizeof text; len *= 9) {
        const int fd = dial();

        OK(talk(fd, bytes_of(text, len)));
        close(fd);
    }
    CHECK(uv_async_send(&over) == 0);
    return unused;
}

static void *one_talks_plainly(void *unused)
{
    char got[8] = "";
    const int fd = dial();

    CHECK(write(fd, "plain", 5) == 5);
    IS(recv(fd, got, 5, MSG_WAITALL), 5);
    STR(got, "plain");
    close(fd);
    CHECK(uv_async_send(&over) == 0);
    return unused;
}

/* Sends a first record that is whole, truncated or corrupt, and disconnects without waiting. */
static void *many_leave(void *unused)
{
    for (size_t i = 0; i < 60; i++) {
        struct tls_conn *s = tls_new(ca, TLS_CLIENT, "127.0.0.1");
        struct buf wire = { 0 };
        const int fd = dial();

        CHECK(tls_begin(s, &wire));
        if (i % 3 == 1) wire.len = 1 + i;
        if (i % 3 == 2) memset(wire.ptr + 5, 0x55, i);
        send_all(fd, &wire);
        close(fd);
        tls_free(s);
        buf_fini(&wire);
    }
    CHECK(uv_async_send(&over) == 0);
    return unused;
}

/* --- both --- */

static void on_over(uv_async_t *async)
{
    async->data = async;
}

static void run_with(void *(*clients)(void *) )
{
    pthread_t thread;

    over.data = NULL;
    CHECK(pthread_create(&thread, NULL, clients, NULL) == 0);
    while (over.data == NULL) {
        uv_run(&loop, UV_RUN_ONCE);
        out_flush_all(&dirties, on_flushed);
    }
    CHECK(pthread_join(thread, NULL) == 0);
}

static void what_is_said_comes_through_and_back_however_long(void)
{
    run_with(many_talk);
    IS(failures, 0);
}

static void who_speaks_plainly_is_heard_too(void)
{
    run_with(one_talks_plainly);
}

/* The connections close while their handshake steps are queued. */
static void connections_that_end_within_their_handshake_leave_nothing_behind(void)
{
    run_with(many_leave);
}

static void begin(void)
{
    static char files[TLS_RIG_PATH_MAX];
    int len = sizeof at;
    char why[TLS_WHY_MAX];
    struct tls_rig_ca made;

    tls_rig_ca_make(&made, "prod");
    tls_rig_server(&made, "prod.pem", &(struct tls_cert_request){ .cluster = "prod" });
    tls_rig_ca_free(&made);
    ca = tls_rig_keys("ca.pem", true);
    list_init(&dirties);
    CHECK(uv_loop_init(&loop) == 0 && uv_async_init(&loop, &over, on_over) == 0);
    strcpy(files, tls_rig_path("prod.pem"));
    keyring =
        keyring_open(&loop, &(struct keyring_config){ .files = files, .peers = "" }, why);
    CHECK(keyring != NULL);
    CHECK(uv_tcp_init(&loop, &listener) == 0 && uv_ip4_addr("127.0.0.1", 0, &at) == 0);
    CHECK(uv_tcp_bind(&listener, (const struct sockaddr *) &at, 0) == 0);
    CHECK(uv_listen((uv_stream_t *) &listener, 128, on_connection) == 0);
    CHECK(uv_tcp_getsockname(&listener, (struct sockaddr *) &at, &len) == 0);
}

static void end_one(uv_handle_t *handle, void *unused)
{
    (void) unused;
    if (handle->type == UV_TCP && handle != (uv_handle_t *) &listener) leave(handle->data);
}

static void nothing_is_left_when_the_server_ends(void)
{
    uv_walk(&loop, end_one, NULL);
    uv_close((uv_handle_t *) &listener, NULL);
    uv_close((uv_handle_t *) &over, NULL);
    keyring_close(keyring);
    uv_run(&loop, UV_RUN_DEFAULT);
    IS(guests, 0);
    keyring_free(keyring);
    IS(uv_loop_close(&loop), 0);
    tls_keys_drop(ca);
    tls_rig_wipe();
}

int main(void)
{
    begin();
    TEST(what_is_said_comes_through_and_back_however_long);
    TEST(who_speaks_plainly_is_heard_too);
    TEST(connections_that_end_within_their_handshake_leave_nothing_behind);
    TEST(nothing_is_left_when_the_server_ends);
    return tap_done();
}
