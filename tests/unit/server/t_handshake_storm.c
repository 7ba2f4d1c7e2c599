/* t_handshake_storm.c -- the order and the number of threads in a burst of TLS handshakes. */
#include <dirent.h>

#include "core/base/check.h"
#include "core/server/net/tls_handshake_thread.h"
#include "tests/lib/tap.h"
#include "tests/lib/server/tls_rig.h"

enum { STEPS = 3 * HANDSHAKES_PER_THREAD, ATTEMPTS = 10 };

static struct tls_keys *keys;
static struct handshake steps[STEPS];
static int finished, position_of_last;

static void on_done(struct handshake *step)
{
    OK(step->works && step->answer.len > 0);
    if (step->continues) position_of_last = finished;
    finished++;
    tls_free(step->tls_conn);
    buf_fini(&step->wire);
    buf_fini(&step->said);
    buf_fini(&step->answer);
}

static void on_dropped(struct handshake *step)
{
    (void) step;
    OK(false);
}

static int count_threads(void)
{
    DIR *dir = opendir("/proc/self/task");
    int count = 0;

    while (readdir(dir) != NULL) count++;
    closedir(dir);
    return count;
}

/* Runs `count` steps from one address, of which the last continues a handshake. Returns the
 * number of threads that started after the first step. */
static int run_burst(int count, int threads_allowed)
{
    struct tls_conn *client = tls_new(keys, TLS_CLIENT, NULL);
    struct buf hello = { 0 };
    uv_loop_t loop;

    CHECK(uv_loop_init(&loop) == 0 && tls_begin(client, &hello));
    struct handshake_thread *threads = handshake_thread_new(&loop, 0);

    handshake_thread_allow(threads, threads_allowed);
    for (int i = 0; i < count; i++) {
        steps[i] = (struct handshake){ .tls_conn = tls_new(keys, TLS_SERVICE, NULL),
                                       .continues = i == count - 1,
                                       .done = on_done };
        buf_put_bytes_raw(&steps[i].wire, buf_bytes(&hello));
    }
    handshake_thread_take(threads, &steps[0]);
    const int before = count_threads();

    for (int i = 1; i < count; i++) handshake_thread_take(threads, &steps[i]);
    for (finished = 0; finished < count;) uv_run(&loop, UV_RUN_ONCE);
    const int added = count_threads() - before;

    handshake_thread_stop(threads);
    uv_run(&loop, UV_RUN_DEFAULT);
    handshake_thread_free(threads, on_dropped);
    CHECK(uv_loop_close(&loop) == 0);
    tls_free(client);
    buf_fini(&hello);
    return added;
}

/* In both tests, the threads can finish the burst while this thread is descheduled. */
static void a_handshake_that_has_begun_overtakes_new_ones(void)
{
    enum { BURST = 100 };

    position_of_last = BURST - 1;
    for (int i = 0; i < ATTEMPTS && position_of_last == BURST - 1; i++)
        OK(run_burst(BURST, 4) <= 0);
    OK(position_of_last < BURST - 1);
}

static void a_long_queue_starts_threads_up_to_the_limit(void)
{
    int added = 0;

    for (int i = 0; i < ATTEMPTS && added < 1; i++) added = run_burst(STEPS, 2);
    IS(added, 1);
}

int main(void)
{
    struct tls_rig_ca ca;

    tls_rig_ca_make(&ca, "prod");
    tls_rig_server(&ca, "server.pem", &(struct tls_cert_request){ .cluster = "prod" });
    keys = tls_rig_keys("server.pem", false);
    TEST(a_handshake_that_has_begun_overtakes_new_ones);
    TEST(a_long_queue_starts_threads_up_to_the_limit);
    tls_keys_drop(keys);
    tls_rig_ca_free(&ca);
    tls_rig_wipe();
    return tap_done();
}
