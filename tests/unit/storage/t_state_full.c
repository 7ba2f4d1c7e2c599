/* t_state_full.c -- with any error that means a full disk, reads continue and the write waits
 * until there is space. Any other write error terminates the process.
 *
 * Method: libc calls fail (failing_calls.h), or the process's file size limit is lowered. */
#include <pthread.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "core/base/errors.h"
#include "tests/lib/process/failing_calls.h"
#include "tests/lib/storage/state_rig.h"

enum { REQUEST_ORDER_MAX = 20000 };

static void fail_from_now_on(enum call_kind kind, int error)
{
    failing.error = error;
    atomic_store(&failing.first, atomic_load(&failing.calls[kind]) + 1);
    atomic_store(&failing.count, 1L << 40);
    atomic_store(&failing.kind, (int) kind);
}

static void put_many(const char *value)
{
    char key[32];

    slot++;
    for (int i = 0; i < 200; i++) {
        snprintf(key, sizeof key, "n/%03d", i);
        put(key, value);
    }
}

static bool turn_until_full(bool full)
{
    for (int i = 0; i < REQUEST_ORDER_MAX && state_full(s) != full; i++) {
        state_turn(s, slot);
        usleep(500);
    }
    return state_full(s) == full;
}

/* True if the state reported a full disk, stayed readable, and wrote once there was space. */
static bool waits_for_room(enum call_kind kind, int error)
{
    fresh();
    put_many("old");
    flush();
    put_many("new");
    fail_from_now_on(kind, error);
    state_flush(s, slot);
    bool right = turn_until_full(true) && holds("n/100", "new") && state_flushed(s) < slot;
    atomic_store(&failing.kind, CALL_NONE);
    flush();
    right = right && turn_until_full(false) && holds("n/100", "new");
    state_close(s);
    reopen();
    right = right && holds("n/199", "new");
    state_close(s);
    return right;
}

static void each_word_for_no_room_makes_a_write_wait(void)
{
    OK(waits_for_room(CALL_WRITE, ENOSPC));
    OK(waits_for_room(CALL_WRITE, EDQUOT));
    OK(waits_for_room(CALL_WRITE, EFBIG));
    OK(waits_for_room(CALL_SYNC, ENOSPC));
    OK(waits_for_room(CALL_RENAME, ENOSPC)); /* ingesting the files fails */
    OK(waits_for_room(CALL_OPEN, EDQUOT));
}

static void *make_room_soon(void *unused)
{
    usleep(100000);
    atomic_store(&failing.kind, CALL_NONE);
    return unused;
}

static void a_turn_does_not_wait_for_a_write_that_waits_for_room(void)
{
    static char value[100000];
    char key[32];

    memset(value, 'x', sizeof value - 1);
    fresh();
    put_many("old");
    fail_from_now_on(CALL_WRITE, ENOSPC);
    state_flush(s, slot);
    OK(turn_until_full(true));
    slot++;
    for (int i = 0; i < 700; i++) { /* more than any state holds while it writes */
        snprintf(key, sizeof key, "n/large%03d", i);
        put(key, value);
    }
    alarm(60); /* ends the test if the turn hangs */
    state_turn(s, slot);
    alarm(0);
    OK(state_spent(s) && holds("n/100", "old"));
    pthread_t thread;

    IS(pthread_create(&thread, NULL, make_room_soon, NULL), 0);
    state_turn_blocking(s, slot);
    OK(!state_spent(s));
    IS(pthread_join(thread, NULL), 0);
    flush();
    state_close(s);
}

/* Reopening is slow, and the writer must not use the database meanwhile. */
static void a_database_that_is_opened_anew_is_used_by_nobody(void)
{
    fresh();
    put_many("old");
    flush();
    put_many("new");
    fail_from_now_on(CALL_RENAME, ENOSPC);
    state_flush(s, slot);
    OK(turn_until_full(true));
    atomic_store(&failing.open_us,
                 50000); /* with about ten files, longer than the writer's pause */
    atomic_store(&failing.kind, CALL_NONE);
    flush();
    atomic_store(&failing.open_us, 0);
    OK(holds("n/100", "new"));
    state_close(s);
}

static void a_state_is_closed_and_opened_without_room(void)
{
    fresh();
    put_many("old");
    flush();
    for (int i = 0; i < 5; i++) {
        put_many("new");
        fail_from_now_on(CALL_WRITE, ENOSPC);
        state_close(s); /* the log still has the unwritten changes */
        reopen();
        OK(state_full(s));
        OK(holds("n/100", "old"));
        atomic_store(&failing.kind, CALL_NONE);
    }
    put_many("new");
    flush();
    OK(holds("n/100", "new"));
    state_close(s);
}

/* Runs in a child. The kernel's file size limit also sends a signal. */
static int child_meets_its_limit(void)
{
    struct rlimit limit = { 4096, RLIM_INFINITY };

    if (freopen("/dev/null", "w", stderr) == NULL) return 3;
    if (state_open(&config, &s, why, sizeof why) != 0) return 1;
    setrlimit(RLIMIT_FSIZE, &limit);
    put_many("a value that is not short, two hundred times");
    state_flush(s, slot);
    if (!turn_until_full(true)) return 2;
    limit.rlim_cur = RLIM_INFINITY;
    setrlimit(RLIMIT_FSIZE, &limit);
    flush();
    state_close(s);
    return 0;
}

static int child_fails_to_write(void)
{
    if (freopen("/dev/null", "w", stderr) == NULL) return 3;
    if (state_open(&config, &s, why, sizeof why) != 0) return 1;
    put_many("new");
    fail_from_now_on(CALL_WRITE, EIO);
    flush();
    return 2;
}

static int run_child(const char *role)
{
    int status = 0;

    scratch_wipe(dir);
    fflush(stdout);
    const pid_t child = fork();
    if (child == 0) {
        execl("/proc/self/exe", "t_state_full", role, dir, (char *) NULL);
        _exit(127);
    }
    waitpid(child, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void a_limit_on_the_size_of_files_is_a_full_disk(void)
{
    IS(run_child("limit"), 0);
}

static void a_write_that_fails_otherwise_ends_the_process(void)
{
    IS(run_child("fail"), 70);
}

int main(int argc, char **argv)
{
    if (argc == 3) {
        snprintf(dir, sizeof dir, "%s", argv[2]);
        configure();
        return strcmp(argv[1], "limit") == 0 ? child_meets_its_limit()
                                             : child_fails_to_write();
    }
    if (!rig_begin("t_state_full")) return 1;
    TEST(each_word_for_no_room_makes_a_write_wait);
    TEST(a_turn_does_not_wait_for_a_write_that_waits_for_room);
    TEST(a_database_that_is_opened_anew_is_used_by_nobody);
    TEST(a_state_is_closed_and_opened_without_room);
    TEST(a_limit_on_the_size_of_files_is_a_full_disk);
    TEST(a_write_that_fails_otherwise_ends_the_process);
    rig_end();
    return tap_done();
}
