/* In which order handshakes run, how many threads start, and when the lock is held.
 *
 * Method: the linker's --wrap replaces the thread functions, so no thread starts. The test calls a
 * thread's function itself, and stops it when it begins to wait. */
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include "core/server/net/keyring.h"
#include "core/scheduler/tuning.h"
#include "core/server/net/tls_handshake_thread.h"
#include "tests/lib/expect.h"
#include "tests/lib/server/tls_rig.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

enum { STEPS = (HANDSHAKE_THREADS_MAX + 1) * HANDSHAKES_PER_THREAD + 1 };

static uv_loop_t loop;
static struct handshake steps[STEPS];
static struct handshake_thread *threads;
static struct buf order;
static struct fake {
    int started, attempts, joined, started_max, cores, niceness, signals, dropped;
    int broadcasts, destroyed, more_turns;
    bool is_locked;
    void *(*run)(void *argument);
} fake;

int __wrap_pthread_create(pthread_t *t, const pthread_attr_t *a, void *(*run)(void *),
                          void *argument)
{
    fake.attempts++;
    if (fake.started == fake.started_max) return EAGAIN;
    fake.started++;
    fake.run = run;
    return 0;
}
int __wrap_pthread_join(pthread_t t, void **result)
{
    OK(!fake.is_locked);
    fake.joined++;
    return 0;
}
int __wrap_pthread_mutex_lock(pthread_mutex_t *m)
{
    OK(!fake.is_locked);
    fake.is_locked = true;
    return 0;
}
int __wrap_pthread_mutex_unlock(pthread_mutex_t *m)
{
    OK(fake.is_locked);
    fake.is_locked = false;
    return 0;
}
int __wrap_pthread_cond_signal(pthread_cond_t *c)
{
    fake.signals++;
    return 0;
}
int __wrap_pthread_cond_wait(pthread_cond_t *c, pthread_mutex_t *m)
{
    __wrap_pthread_mutex_unlock(m);
    for (int i = 0; i <= fake.more_turns; i++) uv_run(&loop, UV_RUN_NOWAIT);
    handshake_thread_stop(threads);
    return __wrap_pthread_mutex_lock(m);
}
int __wrap_pthread_cond_broadcast(pthread_cond_t *c)
{
    fake.broadcasts++;
    return 0;
}
int __wrap_pthread_cond_destroy(pthread_cond_t *c)
{
    fake.destroyed++;
    return 0;
}
int __wrap_pthread_mutex_destroy(pthread_mutex_t *m)
{
    fake.destroyed++;
    return 0;
}
int __wrap_setpriority(int which, id_t who, int niceness)
{
    fake.niceness = niceness;
    return 0;
}
int __wrap_sched_getaffinity(pid_t pid, size_t size, cpu_set_t *cores)
{
    CPU_ZERO(cores);
    for (size_t i = 0; i < (size_t) fake.cores; i++) CPU_SET(i, cores);
    return 0;
}
bool __wrap_tls_open(struct tls_conn *s, struct bytes wire, struct buf *plain,
                     struct buf *answer)
{
    OK(!fake.is_locked);
    return true;
}

static void on_done(struct handshake *s)
{
    OK(s->works && !fake.is_locked);
    buf_printf(&order, "%d", (int) (s - steps));
}

static void on_dropped(struct handshake *s)
{
    fake.dropped++;
}

static void begin(int niceness)
{
    fake = (struct fake){ .started_max = 100, .niceness = -1 };
    threads = handshake_thread_new(&loop, niceness);
}

static void take(int number, uint64_t from, bool continues)
{
    steps[number] =
        (struct handshake){ .from = from, .continues = continues, .done = on_done };
    handshake_thread_take(threads, &steps[number]);
}

static void end(void)
{
    uv_run(&loop, UV_RUN_DEFAULT);
    handshake_thread_free(threads, on_dropped);
    OK(fake.joined == fake.started && !fake.is_locked);
    OK(fake.broadcasts == 1 && fake.destroyed == 2);
    buf_fini(&order);
}

static void a_step_can_be_cancelled_until_a_thread_begins_it(void)
{
    begin(0);
    for (int i = 0; i < 3; i++) take(i, 0, false);
    OK(steps[1].cancel(&steps[1]));
    fake.run(threads);
    BYTES(buf_bytes(&order), "02");
    OK(!steps[0].cancel(&steps[0]));
    end();
    IS(fake.dropped, 0);
}

static void addresses_take_turns_and_continued_handshakes_come_first(void)
{
    for (int niceness = 0; niceness <= 1; niceness++) {
        begin(niceness);
        for (int i = 0; i < 6; i++) take(i, i < 4 ? 1 : 63, i == 3 || i == 5);
        IS(fake.signals, 6);
        (void) fake.run(threads);
        BYTES(buf_bytes(&order), "350412");
        IS(fake.niceness, niceness == 0 ? -1 : niceness);
        end();
        IS(fake.dropped, 0);
    }
}

static void large_handshakes_of_all_addresses_share_one_turn(void)
{
    begin(0);
    for (int i = 0; i < 4; i++) {
        steps[i] =
            (struct handshake){ .from = (uint64_t) i, .is_large = true, .done = on_done };
        handshake_thread_take(threads, &steps[i]);
    }
    for (int i = 4; i < 6; i++) take(i, 0, false);
    (void) fake.run(threads);
    BYTES(buf_bytes(&order), "405123");
    end();
}

static void note_done(struct handshake *s)
{
    buf_put_u8(&order, 0);
}

static void many_finished_steps_are_spread_over_iterations(void)
{
    enum { FIRST_TURN = ARRIVALS_PER_ITERATION, COUNT = FIRST_TURN + 5 };

    for (int turns = 0; turns <= 1; turns++) {
        begin(0);
        fake.more_turns = turns;
        for (int i = 0; i < COUNT; i++) {
            take(i, 0, false);
            steps[i].done = note_done;
        }
        (void) fake.run(threads);
        IS(order.len, turns == 0 ? FIRST_TURN : COUNT);
        end();
        IS(fake.dropped, turns == 0 ? COUNT - FIRST_TURN : 0);
    }
}

static void a_thread_starts_for_each_full_queue_up_to_the_allowed_number(void)
{
    static const int cases[][2] = {
        { -1, 1 }, { 0, 1 }, { 2, 2 }, { HANDSHAKE_THREADS_MAX + 1, HANDSHAKE_THREADS_MAX }
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin(0);
        if (cases[i][0] >= 0) handshake_thread_allow(threads, cases[i][0]);
        for (int k = 0; k < STEPS; k++) {
            const int needed = 1 + k / HANDSHAKES_PER_THREAD;

            take(k, (uint64_t) k, k % 3 == 0);
            IS(fake.started, needed < cases[i][1] ? needed : cases[i][1]);
        }
        handshake_thread_stop(threads);
        end();
        IS(fake.dropped, STEPS);
    }
}

static void a_thread_that_the_system_refuses_is_not_requested_again(void)
{
    begin(0);
    fake.started_max = 1;
    handshake_thread_allow(threads, 4);
    for (int k = 0; k < STEPS; k++) take(k, 0, false);
    IS(fake.attempts, 2);
    handshake_thread_stop(threads);
    end();
}

static void clients_get_all_cores_but_one_and_other_servers_one_thread(void)
{
    struct tls_rig_ca ca;
    char why[TLS_WHY_MAX];

    tls_rig_ca_make(&ca, "prod");
    tls_rig_server(&ca, "server.pem", &(struct tls_cert_request){ .cluster = "prod" });
    fake = (struct fake){ .started_max = 100, .cores = 4 };
    struct keyring *k = keyring_open(
        &loop, &(struct keyring_config){ .files = tls_rig_path("server.pem") }, why);

    for (int i = 0; i < 2; i++) {
        threads = i == 0 ? k->for_peers : k->for_clients;
        for (int n = 0; n < STEPS / 2; n++) take(i * (STEPS / 2) + n, 0, false);
        IS(fake.started, i == 0 ? 1 : 4);
    }
    keyring_close(k);
    uv_run(&loop, UV_RUN_DEFAULT);
    keyring_free(k);
    IS(fake.dropped, STEPS / 2 * 2);
    tls_rig_ca_free(&ca);
    tls_rig_wipe();
}

void __wrap_tls_accept_drop(struct handshake *s)
{
    on_dropped(s);
}

int main(void)
{
    if (uv_loop_init(&loop) != 0) return 1;
    TEST(a_step_can_be_cancelled_until_a_thread_begins_it);
    TEST(addresses_take_turns_and_continued_handshakes_come_first);
    TEST(large_handshakes_of_all_addresses_share_one_turn);
    TEST(many_finished_steps_are_spread_over_iterations);
    TEST(a_thread_starts_for_each_full_queue_up_to_the_allowed_number);
    TEST(a_thread_that_the_system_refuses_is_not_requested_again);
    TEST(clients_get_all_cores_but_one_and_other_servers_one_thread);
    (void) uv_loop_close(&loop);
    return tap_done();
}
