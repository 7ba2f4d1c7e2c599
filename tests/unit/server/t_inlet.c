/* t_inlet.c -- a server that has fallen behind applies its peer's frames over many iterations.
 *
 * Method: a real inlet on a loopback connection, with a CPU clock that only frames advance. */
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/server/peers/inlet.h"
#include "tests/lib/tap.h"

enum { FRAMES = 200, FRAME_CPU_MS = 10 };

static uint32_t applied;

static uint32_t on_cpu_ms(void *ctx)
{
    (void) ctx;
    return applied * FRAME_CPU_MS;
}

static bool on_frame(void *ctx, struct peer_id from, struct bytes body)
{
    (void) ctx;
    (void) from;
    IS(body.ptr[0], applied++);
    return true;
}

static void ignore_peer(void *ctx, struct peer_id peer)
{
    (void) ctx;
    (void) peer;
}

static uint8_t read_buffer[PEER_READ_BYTES];
static struct peer_context context = { .read_buffer = read_buffer,
                                       .frame = on_frame,
                                       .down = ignore_peer,
                                       .active = ignore_peer,
                                       .cpu_ms = on_cpu_ms };
static struct list inlets;

static void on_connection(uv_stream_t *listener, int status)
{
    IS(status, 0);
    inlet_accept(listener, &context, &inlets);
    uv_close((uv_handle_t *) listener, NULL);
}

/* Returns the sender's socket. The inlet skips the hello. */
static int connect_inlet(uv_tcp_t *listener, struct inlet **inlet)
{
    struct sockaddr_in at = { .sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const int sender = socket(AF_INET, SOCK_STREAM, 0);
    int size = sizeof at;

    list_init(&inlets);
    list_init(&context.dirties);
    IS(uv_tcp_init(context.loop, listener), 0);
    IS(uv_tcp_bind(listener, (struct sockaddr *) &at, 0), 0);
    IS(uv_listen((uv_stream_t *) listener, 1, on_connection), 0);
    IS(uv_tcp_getsockname(listener, (struct sockaddr *) &at, &size), 0);
    IS(connect(sender, (struct sockaddr *) &at, sizeof at), 0);
    while (list_empty(&inlets)) uv_run(context.loop, UV_RUN_ONCE);
    *inlet = LIST_FIRST(&inlets, struct inlet, member);
    (*inlet)->peer.node = 2;
    return sender;
}

static void send_frames(int sender, uint8_t first, uint8_t end)
{
    struct buf frames = { 0 };

    for (uint8_t number = first; number < end; number++)
        wire_frame_put(&frames, bytes_of(&number, 1));
    IS(write(sender, frames.ptr, frames.len), frames.len);
    buf_fini(&frames);
}

static void expensive_frames_arrive_in_order_and_few_in_each_iteration(void)
{
    uv_loop_t loop;
    uv_tcp_t listener;
    struct inlet *inlet;

    IS(uv_loop_init(&loop), 0);
    context.loop = &loop;
    const int sender = connect_inlet(&listener, &inlet);

    /* The second half arrives only if the inlet reads again after its pauses. */
    for (uint8_t end = FRAMES / 2; applied < FRAMES; end += FRAMES / 2) {
        send_frames(sender, end - FRAMES / 2, end);
        while (applied < end) {
            const uint32_t began_ms = on_cpu_ms(NULL);

            uv_run(&loop, inlet_resume(inlet) ? UV_RUN_NOWAIT : UV_RUN_ONCE);
            OK(on_cpu_ms(NULL) - began_ms < INLET_TURN_CPU_MS + FRAME_CPU_MS);
        }
    }
    close(sender);
    inlet_close(inlet);
    uv_run(&loop, UV_RUN_DEFAULT);
    IS(uv_loop_close(&loop), 0);
}

int main(void)
{
    TEST(expensive_frames_arrive_in_order_and_few_in_each_iteration);
    return tap_done();
}
