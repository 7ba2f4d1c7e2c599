/* supervisor.c -- the supervisor process, which starts the user's command and stops it in
 * time (see guardian.h). If one of the command's processes loses its parent, Linux makes
 * the supervisor its new parent (PR_SET_CHILD_SUBREAPER). */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/exec/descendants.h"
#include "cli/exec/guardian_shared.h"
#include "cli/common/stderr_queue.h"
#include "cli/common/report.h"
#include "cli/common/proctitle.h"
#include "core/base/check.h"

enum { STOP_MS_MAX = 5000, QUICK_ROUNDS = 50, REMIND_MS = 1000, REFUSED_LOOK_MS = 1000 };
enum { UNSEEN_ROUNDS = 50 };
/* A process that is being forked may be missing from /proc for this many clock ticks. */
enum { FORK_TICKS_MAX = 10 };
#define NEVER UINT64_MAX

struct supervisor {
    const struct guardian_config *config;
    struct guardian_shared *page;
    const struct guardian_ends *ends;
    int signals, timer;
    bool orphan;         /* the holder is dead */
    bool empty;          /* no descendant is left */
    bool stopping;       /* the lease is expiring, or the holder is dead */
    uint64_t kill_at_ms; /* The time of the next round of SIGKILL. */
    int told;            /* The last signal that was sent to all descendants, or 0. */
    /* When that signal was sent, in the clock ticks of process_started(). */
    uint64_t told_at;
    /* A child has exited since tell_orphans() last ran, so there may be new orphans. */
    bool adopted;
    /* When to report processes that still run after the command's first process has exited. */
    uint64_t remind_ms;
    unsigned unseen; /* the number of scans in which /proc showed no descendant */
    /* The last PID for which a "may not signal" message was printed. */
    pid_t refused;
};

/* --- messages, which never block --- */

static void say_refused(struct supervisor *s, const struct descendant *d)
{
    const struct guardian_config *c = s->config;

    if (d->pid == 0 || d->pid == s->refused) return;
    s->refused = d->pid;
    if (clock_now_ms() < s->page->deadline_ms) {
        stderr_queue_put(c->command,
                         "process %d (%s) belongs to another user and cannot be stopped "
                         "by tidelock. Stop it with `sudo kill %d`. Until the process "
                         "exits, %s",
                         (int) d->pid, d->name, (int) d->pid, c->meanwhile);
    } else {
        stderr_queue_put(c->command,
                         "process %d (%s) belongs to another user and cannot be stopped "
                         "by tidelock. Stop it now with `sudo kill %d`: the session has "
                         "expired, so another client may acquire %s",
                         (int) d->pid, d->name, (int) d->pid, c->what);
    }
}

/* Reports a descendant that is running but invisible. This happens if /proc is not mounted, or
 * hides other users' processes. */
static void say_unseen(const struct supervisor *s)
{
    stderr_queue_put(s->config->command,
                     "waiting for a process that the command started; the process is "
                     "still running but is not visible in /proc. Until it exits, %s",
                     s->config->meanwhile);
}

static void say_who_is_left(struct supervisor *s)
{
    const struct descendants left = descendants_signal(0, 0);
    const struct descendant *d = left.reached.pid != 0 ? &left.reached : &left.refused;

    s->remind_ms = NEVER;
    if (d->pid == 0) {
        if (!s->empty) say_unseen(s);
        return;
    }
    stderr_queue_put(s->config->command,
                     "the command has exited, but its process %d (%s) is still running; "
                     "waiting for that process to exit. During this wait, %s",
                     (int) d->pid, d->name, s->config->meanwhile);
}

static void say_stopped(const struct supervisor *s, int signo)
{
    stderr_queue_put(s->config->command,
                     "the command is suspended by SIG%s; waiting for it to resume and "
                     "exit. During this wait, %s",
                     sigabbrev_np(signo), s->config->meanwhile);
}

/* --- the command --- */

/* Puts the command in its own process group, and moves that group to the terminal's foreground.
 * This must precede exec, or the command could read the terminal from the background. SIGTTOU
 * is blocked here. */
static void take_terminal(const struct supervisor *s)
{
    setpgid(0, 0);
    if (!isatty(STDIN_FILENO) || tcgetpgrp(STDIN_FILENO) != s->ends->group) return;
    if (tcsetpgrp(STDIN_FILENO, getpid()) == 0) s->page->terminal = true;
}

_Noreturn static void run_command(const struct supervisor *s)
{
    const struct guardian_config *c = s->config;
    struct guardian_shared *page = s->page;

    /* The command is killed if the supervisor dies, because no other process may be left to
     * stop it. */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (c->job) {
        take_terminal(s);
    } else {
        setpgid(0, s->ends->group);
    }
    if (c->input >= 0) dup2(c->input, STDIN_FILENO);
    for (size_t at = 0; at < page->variables_len; at += strlen(page->variables + at) + 1) {
        putenv(page->variables + at);
    }
    signal(SIGPIPE, SIG_DFL); /* The command must not inherit SIG_IGN. */
    sigprocmask(SIG_SETMASK, &s->ends->mask, NULL);
    execvp(c->argv[0], c->argv);
    const int status = errno == ENOENT ? 127 : 126;
    page->exec_failed = true;
    report_note(c->command, "%s: %s", c->argv[0], strerror(errno));
    _exit(status);
}

static uint64_t before(uint64_t time_ms, uint64_t margin_ms)
{
    return time_ms > margin_ms ? time_ms - margin_ms : 0;
}

/* SIGTERM is sent early enough for the command to exit cleanly before the lease expires. */
static uint64_t stop_at_ms(const struct supervisor *s)
{
    const uint64_t deadline = s->page->deadline_ms;

    if (s->page->over) return 0;
    return deadline == NEVER
               ? NEVER
               : before(deadline, guardian_stop_margin_ms(s->page->period_ms));
}

/* Starts the command, and then closes the supervisor's copies of standard input and output.
 * Those copies would keep a pipe open after the command has closed it. */
static void start_command(struct supervisor *s)
{
    /* If the supervisor was paused after the lock was acquired, the lease may be about to
     * expire. */
    const bool late = clock_now_ms() >= stop_at_ms(s);
    const pid_t first = late ? -1 : fork();

    if (first == 0) run_command(s);
    if (first < 0) {
        s->page->stopped = late;
        s->page->status = CLI_FAILED;
        if (!late) s->page->error = errno;
    }
    s->page->first = first;
    guardian_null(STDIN_FILENO);
    guardian_null(STDOUT_FILENO);
    if (s->config->input > STDERR_FILENO) close(s->config->input);
}

/* Resumes the command after Ctrl-Z has suspended it. The user's shell cannot do that, because
 * the command is not one of its jobs. */
static void first_stands_still(const struct supervisor *s, int signo)
{
    if (!s->config->job) return;
    if (signo == SIGTSTP) {
        stderr_queue_put(s->config->command,
                         "Ctrl-Z was ignored: the command cannot be suspended while "
                         "tidelock holds %s",
                         s->config->what);
        kill(-s->page->first, SIGCONT);
    } else {
        say_stopped(s, signo);
    }
}

static void reap(struct supervisor *s)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
        s->adopted = true;
        if (pid != s->page->first) continue;
        if (WIFSTOPPED(status)) {
            first_stands_still(s, WSTOPSIG(status));
            continue;
        }
        s->page->ended_by = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
        s->page->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        s->remind_ms = clock_now_ms() + REMIND_MS;
        (void) send(s->ends->link, "", 1, MSG_NOSIGNAL); /* wakes the holder */
    }
    s->empty = pid < 0 && errno == ECHILD;
}

/* --- stopping the command --- */

/* Signals all descendants. If /proc shows none, signals the command's process group
 * instead, but only until the command's first process is reaped. After that, the group ID
 * may belong to an unrelated process. */
static struct descendants signal_all(struct supervisor *s, int signo)
{
    const struct descendants all = descendants_signal(signo, 0);

    if (all.count == 0 && s->config->job && s->page->status < 0)
        kill(-s->page->first, signo);
    return all;
}

static void tell_all(struct supervisor *s, int signo)
{
    s->told = signo;
    s->told_at = process_starts_now();
    const struct descendants all = signal_all(s, signo);

    signal_all(s, SIGCONT); /* a suspended process must resume to handle `signo` */
    say_refused(s, &all.refused);
}

/* Resends the last signal to newly adopted orphans, because a process can miss a signal
 * while it is being forked. Processes whose parent is alive are skipped: they may be a
 * shell's cleanup commands. */
static void tell_orphans(struct supervisor *s)
{
    const uint64_t since = s->told_at - FORK_TICKS_MAX;

    if (!s->adopted) return;
    s->adopted = false;
    if (s->told == 0) return;
    s->told_at = process_starts_now() + FORK_TICKS_MAX + 1;
    descendants_signal(s->told, since);
}

static void kill_by(struct supervisor *s, uint64_t time_ms)
{
    if (time_ms < s->kill_at_ms) s->kill_at_ms = time_ms;
}

/* Forwards the signals that the holder received. Signals with an application-defined
 * meaning go only to the command's first process, because its descendants may have no
 * handler and would die. */
static void pass_signals_on(struct supervisor *s)
{
    const uint64_t signals = atomic_exchange(&s->page->signals, 0);

    for (int signo = 1; signo < 64; signo++) {
        if ((signals >> signo & 1) == 0) continue;
        if (signo == SIGUSR1 || signo == SIGUSR2) {
            if (s->page->status < 0) kill(s->page->first, signo);
            continue;
        }
        tell_all(s, signo);
        if (signo != SIGHUP) kill_by(s, clock_now_ms() + s->config->stop_ms);
    }
}

static void stop(struct supervisor *s, const char *why)
{
    const uint64_t last =
        before(s->page->deadline_ms, guardian_kill_margin_ms(s->page->period_ms));

    s->stopping = true;
    s->page->stopped = true;
    kill_by(s, last);
    kill_by(s, clock_now_ms() + STOP_MS_MAX);
    tell_all(s, SIGTERM);
    stderr_queue_put(s->config->command, "%s: stopping the command", why);
}

static void kill_all(struct supervisor *s)
{
    if (!s->page->killing && !s->stopping) {
        stderr_queue_put(s->config->command,
                         "the command did not exit in time: killing it");
    }
    s->page->killing = true;
    for (int i = 0; i < QUICK_ROUNDS && children_kill() > 0; i++) reap(s);
    const struct descendants left = signal_all(s, SIGKILL);
    say_refused(s, &left.refused);
    reap(s);
    if (left.count == 0 && !s->empty && ++s->unseen == UNSEEN_ROUNDS) {
        /* Report only after several rounds, because the process may just be exiting. */
        say_unseen(s);
    }
    const bool in_vain = left.refused.pid != 0 || s->unseen >= UNSEEN_ROUNDS;
    s->kill_at_ms = clock_now_ms() +
                    (left.reached.pid == 0 && in_vain ? REFUSED_LOOK_MS : GUARDIAN_POLL_MS);
}

/* --- the loop --- */

static void set_timer(const struct supervisor *s, uint64_t time_ms)
{
    struct itimerspec at = { 0 }; /* A zero value disarms the timer. */

    if (time_ms != NEVER) {
        at.it_value.tv_sec = (time_t) (time_ms / 1000);
        at.it_value.tv_nsec = (long) (time_ms % 1000) * 1000000 + 1;
    }
    timerfd_settime(s->timer, TFD_TIMER_ABSTIME, &at, NULL);
}

static void read_link(struct supervisor *s)
{
    char words[64];
    ssize_t n;

    if (s->orphan) return;
    while ((n = read(s->ends->link, words, sizeof words)) > 0) continue;
    s->orphan = n == 0 || (errno != EAGAIN && errno != EINTR);
}

static void wait_until(struct supervisor *s, uint64_t time_ms)
{
    struct pollfd fds[] = { { .fd = s->orphan ? -1 : s->ends->link, .events = POLLIN },
                            { .fd = s->signals, .events = POLLIN },
                            { .fd = s->timer, .events = POLLIN } };
    struct signalfd_siginfo info;

    set_timer(s, time_ms);
    (void) poll(fds, 3, -1); /* after an error, check again at once */
    while (read(s->signals, &info, sizeof info) > 0) continue;
    read_link(s);
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static const char *why_lease_ends(const struct guardian_shared *page)
{
    if (page->deadline_ms == page->limit_ms)
        return "the lock has been held for the time allowed by --max-hold";
    if (page->revoked)
        return "another client revoked the lock or leadership by deleting its node";
    return page->over ? "the session has expired" : "the session could not be renewed";
}

/* Runs one supervision step, and returns the time at which the next step is due. */
static uint64_t supervise(struct supervisor *s)
{
    const uint64_t now = clock_now_ms();

    if (s->orphan && !s->stopping) {
        stop(s, "the process that started the command has exited");
    } else if (!s->stopping && now >= stop_at_ms(s)) {
        stop(s, why_lease_ends(s->page));
    }
    pass_signals_on(s);
    tell_orphans(s);
    if (now >= s->kill_at_ms) kill_all(s);
    if (now >= s->remind_ms) say_who_is_left(s);
    return earlier(s->stopping ? NEVER : stop_at_ms(s),
                   earlier(s->kill_at_ms, s->remind_ms));
}

static bool has_ended(const struct supervisor *s)
{
    return s->empty || (s->config->leaves_daemons && s->page->status >= 0 && s->told == 0);
}

static bool open_descriptors(struct supervisor *s)
{
    sigset_t child;

    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    s->signals = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    s->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (s->signals >= 0 && s->timer >= 0) return true;
    s->page->error = errno;
    return false;
}

_Noreturn void supervisor_main(const struct guardian_config *config,
                               struct guardian_shared *page,
                               const struct guardian_ends *ends)
{
    struct supervisor s = { .config = config,
                            .page = page,
                            .ends = ends,
                            .kill_at_ms = NEVER,
                            .remind_ms = NEVER };

    prctl(PR_SET_NAME, "tl-supervisor");
    proctitle_set("tl-supervisor");
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    const bool able = open_descriptors(&s);
    while (able && page->first == 0 && !s.orphan) {
        if (page->run) start_command(&s);
        if (page->first == 0) wait_until(&s, NEVER);
    }
    if (page->first != 0) reap(&s);
    while (page->first != 0 && !has_ended(&s)) {
        wait_until(&s, supervise(&s));
        reap(&s);
    }
    page->ended = true;
    shutdown(ends->link, SHUT_RDWR);
    stderr_queue_flush(500);
    _exit(0);
}
