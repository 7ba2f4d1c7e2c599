/* t_guardian.c -- what the guardians of `tidelock lock` promise, with real processes.
 *
 * Method: shell scripts that leave their process group and session behind in the ways of
 * every day are run under a lease of two seconds. Each process of a script writes its
 * number to descriptor 9. Then the lease ends, or guardians and holder are killed, alone
 * and in pairs; what counts is that none of the processes is there afterwards. Times are
 * compared with generous bounds in the one direction that a slow machine can push them; the
 * other is what safety rests on. To end a session is here to write its secret to a pipe. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/exec/descendants.h"
#include "cli/exec/guardian_shared.h"
#include "cli/common/stderr_queue.h"
#include "tests/lib/tap.h"

enum { LEASE_MS = 2000, SLOW_MS = 8000, PIDS_MAX = 8, SAID = 9 };

/* A shell, a job in its background, a daemon in a session of its own, and what timeout(1)
 * and nohup(1) make. */
#define FAMILY                                                                             \
    "echo $$ >&9; sh -c 'echo $$ >&9; exec sleep 60' & "                                   \
    "(setsid sh -c 'echo $$ >&9; exec sleep 60' &); "                                      \
    "timeout 60 sh -c 'echo $$ >&9; exec sleep 60' & "                                     \
    "nohup sh -c 'echo $$ >&9; exec sleep 60' >/dev/null 2>&1 & wait"
enum { FAMILY_PIDS = 5 };

static struct guardian guardian;
static int said[2];   /* numbers of processes */
static int closed[2]; /* the standby writes the secret of the session that it ends */

/* --- a system that refuses; in place of libc's --- */

static bool no_pidfds;
static int forks_left = -1; /* and then none; -1: any number */

int pidfd_open(pid_t pid, unsigned flags)
{
    if (!no_pidfds) return (int) syscall(SYS_pidfd_open, pid, flags);
    errno = EPERM;
    return -1;
}

pid_t fork(void)
{
    pid_t (*real)(void);

    if (forks_left == 0) {
        errno = EAGAIN;
        return -1;
    }
    if (forks_left > 0) forks_left--;
    *(void **) &real = dlsym(RTLD_NEXT, "fork");
    return real();
}

/* --- a command --- */

static void take_over(const void *ctx, const struct client_session *session,
                      uint64_t deadline_ms, struct guardian_standby *standby, int fd)
{
    if (ctx != &guardian || session->id != 7 || fd < 0) return;
    while (guardian_stand_by(standby, deadline_ms)) usleep(2000);
    (void) !write(closed[1], session->secret.ptr, session->secret.len);
}

/* Whether a session was ended, within so many milliseconds. */
static bool was_closed(int within_ms)
{
    struct pollfd fd = { .fd = closed[0], .events = POLLIN };
    char secret[8];

    return poll(&fd, 1, within_ms) == 1 && read(closed[0], secret, sizeof secret) == 6 &&
           memcmp(secret, "secret", 6) == 0;
}

static void start(const char *script, uint32_t stop_ms)
{
    static const char *argv[] = { "sh", "-c", NULL, NULL };
    const struct client_session session = { .id = 7, .secret = BYTES_LIT("secret") };
    const struct guardian_config config = {
        .command = "test",
        .what = "the test",
        .meanwhile = "the test goes on",
        .argv = (char *const *) argv,
        .input = -1,
        .job = true,
        .lease_ms = LEASE_MS,
        .stop_ms = stop_ms,
        .take_over = take_over,
        .ctx = &guardian,
    };

    argv[2] = script;
    IS(guardian_start(&guardian, &config), 0);
    guardian_session(&guardian, &session);
}

static void run(const char *script, uint64_t deadline_ms)
{
    start(script, SLOW_MS);
    guardian_deadline(&guardian, deadline_ms);
    guardian_run(&guardian);
}

/* --- the processes of a script --- */

struct pids {
    pid_t at[PIDS_MAX];
    int count;
};

static struct pids await_pids(int count)
{
    struct pids pids = { .count = count };
    char line[16], c = 0;

    for (int i = 0; i < count; i++) {
        size_t len = 0;
        while (read(said[0], &c, 1) == 1 && c != '\n' && len < sizeof line - 1)
            line[len++] = c;
        line[len] = '\0';
        pids.at[i] = (pid_t) atoi(line);
    }
    return pids;
}

static int living(const struct pids *pids)
{
    int count = 0;

    for (int i = 0; i < pids->count; i++) count += process_started(pids->at[i]) != 0;
    return count;
}

/* Until none of them is there; we adopt the orphans of holders that died. */
static bool all_end(const struct pids *pids)
{
    const uint64_t until = clock_now_ms() + SLOW_MS;

    while (living(pids) > 0 && clock_now_ms() < until) {
        while (waitpid(-1, NULL, WNOHANG) > 0) continue;
        usleep(2000);
    }
    const int left = living(pids);
    for (int i = 0; left > 0 && i < pids->count; i++) kill(pids->at[i], SIGKILL);
    return left == 0;
}

/* As its holder does. Returns when that was. */
static uint64_t await_end(void)
{
    const uint64_t until = clock_now_ms() + SLOW_MS;

    while (!guardian_ended(&guardian, clock_now_ms()) && clock_now_ms() < until)
        usleep(2000);
    OK(guardian_ended(&guardian, clock_now_ms()));
    return clock_now_ms();
}

/* --- a command that ends --- */

static void a_command_has_ended_when_nothing_that_it_started_runs(void)
{
    run("(setsid sh -c 'echo $$ >&9; sleep 0.5' &); exit 7", clock_now_ms() + SLOW_MS);
    const struct pids pids = await_pids(1);

    while (guardian_status(&guardian) < 0) usleep(2000);
    OK(living(&pids) == 1 || guardian_ended(&guardian, clock_now_ms()));
    await_end();
    IS(living(&pids), 0);
    IS(guardian_status(&guardian), 7);
    OK(!guardian_stopped(&guardian));
    guardian_finish(&guardian);
    OK(!was_closed(0)); /* a session whose holder lives is left to it */
}

static void a_command_that_was_not_wanted_never_runs(void)
{
    start("echo $$ >&9", 0);
    guardian_finish(&guardian);
    OK(waitpid(-1, NULL, WNOHANG) < 0); /* no guardian is left either */
    IS(poll(&(struct pollfd){ .fd = said[0], .events = POLLIN }, 1, 50), 0);
}

static void a_command_whose_lease_has_ended_before_never_runs(void)
{
    run("echo $$ >&9", clock_now_ms());
    await_end();
    OK(guardian_stopped(&guardian));
    guardian_finish(&guardian);
    IS(poll(&(struct pollfd){ .fd = said[0], .events = POLLIN }, 1, 0), 0);
}

static void a_command_that_cannot_be_started_is_told(void)
{
    for (int forks = 1; forks <= 2; forks++) { /* the standby; the supervisor, too */
        forks_left = forks;
        run("echo $$ >&9", clock_now_ms() + SLOW_MS);
        await_end();
        IS(guardian_error(&guardian), EAGAIN);
        guardian_finish(&guardian);
        forks_left = -1;
    }
}

/* --- a command that is stopped --- */

static void nothing_of_a_command_lives_at_the_deadline(void)
{
    const uint64_t deadline = clock_now_ms() + LEASE_MS;

    run("trap '' TERM; " FAMILY, deadline);
    const struct pids pids = await_pids(FAMILY_PIDS);
    OK(await_end() < deadline);
    IS(living(&pids), 0);
    OK(guardian_stopped(&guardian));
    guardian_finish(&guardian);
}

static void a_later_deadline_is_waited_for(void)
{
    const uint64_t first = clock_now_ms() + LEASE_MS;

    run(FAMILY, first);
    guardian_deadline(&guardian, first + LEASE_MS);
    await_pids(FAMILY_PIDS);
    OK(await_end() > first);
    guardian_finish(&guardian);
}

static void a_session_that_is_over_ends_the_command_at_once(void)
{
    const uint64_t now = clock_now_ms();

    run("trap '' TERM; " FAMILY, now + 10 * SLOW_MS);
    const struct pids pids = await_pids(FAMILY_PIDS);
    guardian_over(&guardian);
    OK(await_end() < now + SLOW_MS);
    IS(living(&pids), 0);
    guardian_finish(&guardian);
}

/* As a job that asks its terminal for something from the background. */
static void a_signal_reaches_what_stands_still(void)
{
    run("echo $$ >&9; kill -STOP $$", clock_now_ms() + 10 * SLOW_MS);
    await_pids(1);
    usleep(50000);
    guardian_signal(&guardian, SIGTERM);
    await_end();
    IS(guardian_status(&guardian), 128 + SIGTERM);
    OK(!guardian_stopped(&guardian));
    guardian_finish(&guardian);
}

/* As some containers do. */
static void a_system_without_pidfds_tells_all_the_same(void)
{
    no_pidfds = true;
    run(FAMILY, clock_now_ms() + 10 * SLOW_MS);
    const struct pids pids = await_pids(FAMILY_PIDS);
    guardian_signal(&guardian, SIGTERM);
    await_end();
    IS(living(&pids), 0);
    IS(guardian_status(&guardian), 128 + SIGTERM);
    guardian_finish(&guardian);
    no_pidfds = false;
}

/* `kill -USR1` to have logs opened anew, say: a child that knows nothing of it would die. */
static void a_signal_with_a_meaning_of_its_own_is_for_the_first_process(void)
{
    run("trap told=1 USR1; sh -c 'echo $$ >&9; sleep 0.3; exit 4'; exit $(($? + told))",
        clock_now_ms() + 10 * SLOW_MS);
    await_pids(1);
    guardian_signal(&guardian, SIGUSR1);
    await_end();
    IS(guardian_status(&guardian), 5);
    guardian_finish(&guardian);
}

static void a_command_that_does_not_end_when_told_is_killed_in_time(void)
{
    start("trap '' TERM; " FAMILY, 300);
    guardian_deadline(&guardian, clock_now_ms() + 10 * SLOW_MS);
    guardian_run(&guardian);
    const struct pids pids = await_pids(FAMILY_PIDS);
    const uint64_t told = clock_now_ms();
    guardian_signal(&guardian, SIGTERM);
    OK(await_end() >= told + 300);
    IS(living(&pids), 0);
    IS(guardian_status(&guardian), 128 + SIGKILL);
    guardian_finish(&guardian);
}

/* Each process lives for a moment only: no list of processes is true when it has been read.
 */
static void a_command_that_forks_and_exits_all_the_time_is_stopped(void)
{
    run("trap '' TERM; f() { f & }; echo $$ >&9; f", clock_now_ms() + 10 * SLOW_MS);
    await_pids(1);
    while (guardian_status(&guardian) < 0) usleep(2000);
    OK(!guardian_ended(&guardian, clock_now_ms()));
    guardian_over(&guardian);
    await_end();
    guardian_finish(&guardian);
}

/* A terminal that is stopped, or a pipe whose reader does something else. */
static void nobody_has_to_read_what_is_said_of_it(void)
{
    const int old = dup(STDERR_FILENO);
    const uint64_t deadline = clock_now_ms() + LEASE_MS;
    int full[2];

    IS(pipe(full), 0);
    fcntl(full[1], F_SETFL, O_NONBLOCK);
    while (write(full[1], "x", 1) == 1) continue;
    fcntl(full[1], F_SETFL, 0);
    dup2(full[1], STDERR_FILENO);
    run("trap '' TERM; " FAMILY, deadline);
    const struct pids pids = await_pids(FAMILY_PIDS);
    stderr_queue_put("test", "a line of ours");
    OK(await_end() < deadline);
    IS(living(&pids), 0);
    guardian_finish(&guardian);
    dup2(old, STDERR_FILENO);
    close(old);
    close(full[0]);
    close(full[1]);
}

/* --- deaths --- */

static void a_killed_guardian_takes_the_command_along(void)
{
    for (int victim = 0; victim < 3; victim++) { /* one, the other, both */
        run(FAMILY, clock_now_ms() + 10 * SLOW_MS);
        const struct pids pids = await_pids(FAMILY_PIDS);
        if (victim != 0) kill(guardian.page->supervisor, SIGKILL);
        if (victim != 1) kill(guardian.standby, SIGKILL);
        await_end();
        IS(living(&pids), 0);
        OK(guardian_stopped(&guardian));
        guardian_finish(&guardian);
    }
}

/* In a process of its own. Returns the three that look after the command. */
static struct pids run_in_holder(const char *script)
{
    struct pids three = { .count = 3 };
    int told[2];

    IS(pipe(told), 0);
    const pid_t holder = fork();
    if (holder == 0) {
        run(script, clock_now_ms() + 10 * SLOW_MS);
        while (guardian.page->supervisor == 0) usleep(1000);
        three.at[0] = getpid();
        three.at[1] = guardian.standby;
        three.at[2] = guardian.page->supervisor;
        (void) !write(told[1], &three, sizeof three);
        for (;;) pause();
    }
    IS(read(told[0], &three, sizeof three), sizeof three);
    close(told[0]);
    close(told[1]);
    return three;
}

static void a_dead_holders_session_ends_after_the_last_of_its_command(void)
{
    const struct pids three = run_in_holder(FAMILY);
    const struct pids pids = await_pids(FAMILY_PIDS);

    kill(three.at[0], SIGKILL);
    OK(was_closed(SLOW_MS));
    IS(living(&pids), 0);
    OK(all_end(&three));
}

static void a_dead_holder_and_a_dead_guardian_leave_nothing_behind(void)
{
    for (int guard = 1; guard <= 2; guard++) {
        const struct pids three = run_in_holder(FAMILY);
        const struct pids pids = await_pids(FAMILY_PIDS);

        kill(three.at[guard], SIGKILL);
        kill(three.at[0], SIGKILL);
        OK(all_end(&pids));
        OK(all_end(&three));
        IS(was_closed(0), guard == 2); /* without the standby it expires */
    }
}

static void a_holder_that_dies_without_a_command_leaves_no_session(void)
{
    const pid_t holder = fork();

    if (holder == 0) {
        start("echo $$ >&9", 0);
        guardian_deadline(&guardian, clock_now_ms() + SLOW_MS);
        _exit(0);
    }
    OK(was_closed(SLOW_MS));
    OK(all_end(&(struct pids){ .at = { holder }, .count = 1 }));
}

/* Runs FAMILY in a holder that renews its lease until `cut` becomes readable. */
static struct pids run_in_renewing_holder(int cut)
{
    struct pids three = { .count = 3 };
    int report[2];

    IS(pipe(report), 0);
    if (fork() == 0) {
        run(FAMILY, clock_now_ms() + SLOW_MS);
        while (guardian.page->supervisor == 0) usleep(1000);
        three.at[0] = getpid();
        three.at[1] = guardian.standby;
        three.at[2] = guardian.page->supervisor;
        (void) !write(report[1], &three, sizeof three);
        while (poll(&(struct pollfd){ .fd = cut, .events = POLLIN }, 1, 10) != 1)
            guardian_deadline(&guardian, clock_now_ms() + LEASE_MS);
        for (;; usleep(2000)) (void) guardian_ended(&guardian, clock_now_ms());
    }
    IS(read(report[0], &three, sizeof three), sizeof three);
    close(report[0]);
    close(report[1]);
    return three;
}

static void check_one_dead_and_one_stopped(int dead, int stopped)
{
    int cut[2];

    printf("# process %d is dead, and process %d is stopped\n", dead, stopped);
    fflush(stdout);
    IS(pipe(cut), 0);
    const struct pids three = run_in_renewing_holder(cut[0]);
    const struct pids pids = await_pids(FAMILY_PIDS);

    kill(three.at[stopped], SIGSTOP);
    kill(three.at[dead], SIGKILL);
    IS(write(cut[1], "x", 1), 1);
    OK(all_end(&pids));
    for (int i = 0; i < three.count; i++) {
        if (process_started(three.at[i]) != 0) kill(three.at[i], SIGKILL);
    }
    OK(all_end(&three));
    (void) was_closed(0);
    close(cut[0]);
    close(cut[1]);
}

static void each_process_stops_the_command_while_one_is_dead_and_one_is_stopped(void)
{
    for (int dead = 0; dead < 3; dead++) {
        check_one_dead_and_one_stopped(dead, (dead + 1) % 3);
        check_one_dead_and_one_stopped(dead, (dead + 2) % 3);
    }
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    if (pipe(said) != 0 || pipe(closed) != 0 || dup2(said[1], SAID) != SAID) return 1;
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    TEST(a_command_has_ended_when_nothing_that_it_started_runs);
    TEST(a_command_that_was_not_wanted_never_runs);
    TEST(a_command_whose_lease_has_ended_before_never_runs);
    TEST(a_command_that_cannot_be_started_is_told);
    TEST(nothing_of_a_command_lives_at_the_deadline);
    TEST(a_later_deadline_is_waited_for);
    TEST(a_session_that_is_over_ends_the_command_at_once);
    TEST(a_signal_reaches_what_stands_still);
    TEST(a_system_without_pidfds_tells_all_the_same);
    TEST(a_signal_with_a_meaning_of_its_own_is_for_the_first_process);
    TEST(a_command_that_does_not_end_when_told_is_killed_in_time);
    TEST(a_command_that_forks_and_exits_all_the_time_is_stopped);
    TEST(nobody_has_to_read_what_is_said_of_it);
    TEST(a_killed_guardian_takes_the_command_along);
    TEST(a_dead_holders_session_ends_after_the_last_of_its_command);
    TEST(a_dead_holder_and_a_dead_guardian_leave_nothing_behind);
    TEST(a_holder_that_dies_without_a_command_leaves_no_session);
    TEST(each_process_stops_the_command_while_one_is_dead_and_one_is_stopped);
    return tap_done();
}
