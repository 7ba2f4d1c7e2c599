#include "cli/exec/guardian.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/exec/descendants.h"
#include "cli/exec/guardian_shared.h"
#include "core/base/errors.h"

enum { LAST_WORDS_MS = 500, OVER_MS = 100 };

uint64_t guardian_stop_margin_ms(uint32_t lease_ms)
{
    return lease_ms / 4;
}

uint64_t guardian_kill_margin_ms(uint32_t lease_ms)
{
    return lease_ms / 10;
}

/* Where /proc shows nothing, only the absence of children is proof. */
bool guardian_kill_all(uint64_t since)
{
    siginfo_t info;

    if (descendants_signal(SIGKILL, since).count > 0) return true;
    return process_started(getpid()) == 0 &&
           waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

void guardian_null(int fd)
{
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    if (null >= 0) dup2(null, fd);
    if (null > STDERR_FILENO) close(null);
}

/* When the session is over the supervisor gets a moment to notice. */
bool guardian_is_late(const struct guardian_shared *page, uint64_t now_ms)
{
    if (page->period_ms == 0 || page->first == 0 || page->killing) return false;
    if (page->over) return now_ms >= page->deadline_ms + OVER_MS;
    return now_ms + page->period_ms / 20 >= page->deadline_ms;
}

/* --- start --- */

/* What is done to the terminal or to the holder's process group is not done to them. They
 * stay in its session, or the command could not have the terminal. */
_Noreturn static void run_guardians(const struct guardian *g, struct guardian_ends *ends)
{
    struct guardian_shared *page = g->page;
    sigset_t all;

    setpgid(0, 0);
    signal(SIGCHLD, SIG_DFL);
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    const pid_t supervisor = fork();
    if (supervisor == 0) {
        page->supervisor = getpid();
        supervisor_main(&g->config, page, ends);
    }
    if (supervisor < 0) page->error = errno;
    page->supervisor = supervisor;
    close(ends->link);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) guardian_null(fd);
    standby_main(&g->config, page, ends);
}

static struct guardian_shared *page_new(void)
{
    struct guardian_shared *page =
        mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (page == MAP_FAILED) return NULL;
    page->deadline_ms = UINT64_MAX;
    page->limit_ms = UINT64_MAX;
    page->status = -1;
    return page;
}

int guardian_start(struct guardian *g, const struct guardian_config *config)
{
    struct guardian_ends ends = { .holder = getpid(), .group = getpgrp() };
    int links[2];

    *g = (struct guardian){ .config = *config, .page = page_new() };
    if (g->page == NULL) return ERR_IO;
    g->page->period_ms = config->lease_ms;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, links) != 0) {
        return ERR_IO;
    }
    signal(SIGCHLD, SIG_DFL); /* where it is ignored, no status can be had */
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    sigprocmask(SIG_SETMASK, NULL, &ends.mask);
    g->link = links[0];
    ends.link = links[1];
    g->standby = fork();
    if (g->standby == 0) {
        close(g->link);
        run_guardians(g, &ends);
    }
    close(ends.link);
    if (g->standby < 0) return ERR_IO;
    g->started = process_started(g->standby);
    return 0;
}

/* --- what they are told --- */

static void wake(const struct guardian *g)
{
    if (g->link >= 0) (void) send(g->link, "", 1, MSG_NOSIGNAL); /* full: it looks anyway */
}

void guardian_session(struct guardian *g, const struct client_session *session)
{
    struct guardian_shared *page = g->page;

    if (page->session != 0 || session->id == 0) return;
    if (session->secret.len > sizeof page->secret) return; /* then it expires */
    page->secret_len = session->secret.len;
    memcpy(page->secret, session->secret.ptr, session->secret.len);
    page->session = session->id;
}

void guardian_deadline(struct guardian *g, uint64_t deadline_ms)
{
    if (!g->page->over) g->page->deadline_ms = guardian_limited(g->page, deadline_ms);
}

void guardian_shorten_margins(struct guardian *g, uint64_t period_ms)
{
    if (period_ms < SESSION_TIMEOUT_MIN_MS) period_ms = SESSION_TIMEOUT_MIN_MS;
    if (period_ms < g->page->period_ms) g->page->period_ms = (uint32_t) period_ms;
}

void guardian_limit(struct guardian *g, uint64_t limit_ms)
{
    g->page->limit_ms = limit_ms;
    guardian_deadline(g, g->page->deadline_ms);
}

uint64_t guardian_limited(const struct guardian_shared *page, uint64_t deadline_ms)
{
    return deadline_ms < page->limit_ms ? deadline_ms : page->limit_ms;
}

void guardian_over(struct guardian *g)
{
    if (g->page->over) return;
    g->page->deadline_ms = clock_now_ms();
    g->page->over = true;
    wake(g);
}

void guardian_revoked(struct guardian *g)
{
    if (!g->page->over) g->page->revoked = true;
    guardian_over(g);
}

bool guardian_variable(struct guardian *g, const char *name, const char *value)
{
    struct guardian_shared *page = g->page;
    const size_t room = sizeof page->variables - page->variables_len;
    const int len =
        snprintf(page->variables + page->variables_len, room, "%s=%s", name, value);

    if (len < 0 || (size_t) len >= room) return false;
    page->variables_len += (size_t) len + 1;
    return true;
}

void guardian_run(struct guardian *g)
{
    g->page->run = true;
    wake(g);
}

void guardian_signal(struct guardian *g, int signo)
{
    atomic_fetch_or(&g->page->signals, UINT64_C(1) << signo);
    wake(g);
}

void guardian_give_terminal(struct guardian *g)
{
    const pid_t first = g->page->first;

    if (first <= 0 || g->page->terminal || g->page->status >= 0) return;
    if (!isatty(STDIN_FILENO) || tcgetpgrp(STDIN_FILENO) != getpgrp()) return;
    if (tcsetpgrp(STDIN_FILENO, first) != 0) return;
    g->page->terminal = true;
    kill(-first, SIGCONT); /* it may have asked the terminal for something already */
}

void guardian_take_terminal(const struct guardian *g)
{
    const pid_t first = g->page->first;

    if (g->page->terminal && tcgetpgrp(STDIN_FILENO) == first)
        tcsetpgrp(STDIN_FILENO, getpgrp());
}

/* --- what became of the command --- */

static void reap(struct guardian *g)
{
    pid_t pid;

    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
        if (pid == g->standby) g->standby = 0;
    }
}

static void look_at_link(struct guardian *g)
{
    char word;

    if (g->link < 0) return;
    const ssize_t n = recv(g->link, &word, 1, 0);
    if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR))) return;
    close(g->link);
    g->link = -1;
}

bool guardian_ended(struct guardian *g, uint64_t now_ms)
{
    reap(g);
    look_at_link(g);
    if (g->page->ended) return true;
    /* One more death, and nobody might be left to stop it. */
    if (g->standby == 0 && g->link >= 0) guardian_over(g);
    if ((g->standby == 0 && g->link < 0) ||
        guardian_is_late(g->page, now_ms)) {
        g->page->stopped = true;
        g->page->ended = !guardian_kill_all(g->started);
        reap(g);
    }
    return g->page->ended;
}

uint64_t guardian_timeout_ms(const struct guardian *g)
{
    if (g->link < 0) return GUARDIAN_POLL_MS;
    return g->page->period_ms > 0 ? g->page->period_ms / 10 : 1000;
}

int guardian_status(const struct guardian *g)
{
    return g->page->status;
}

int guardian_ended_by(const struct guardian *g)
{
    return g->page->ended_by;
}

int guardian_error(const struct guardian *g)
{
    return g->page->error;
}

bool guardian_exec_failed(const struct guardian *g)
{
    return g->page->exec_failed;
}

bool guardian_had_terminal(const struct guardian *g)
{
    return g->page->terminal;
}

bool guardian_stopped(const struct guardian *g)
{
    return g->page->stopped;
}

/* The supervisor is our child once the standby is dead. It may have a last line to write.
 */
static void end_supervisor(const struct guardian *g)
{
    const pid_t pid = g->page->supervisor;

    if (pid <= 0 || waitpid(pid, NULL, WNOHANG) != 0) return;
    struct pollfd fd = { .fd = pidfd_open(pid, 0), .events = POLLIN };
    if (fd.fd >= 0) {
        if (g->page->ended) (void) poll(&fd, 1, LAST_WORDS_MS);
        close(fd.fd);
    }
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

void guardian_finish(struct guardian *g)
{
    if (g->standby > 0) {
        kill(g->standby, SIGKILL);
        waitpid(g->standby, NULL, 0);
    }
    end_supervisor(g);
    if (g->page->terminal) tcsetpgrp(STDIN_FILENO, getpgrp());
    if (g->link >= 0) close(g->link);
    munmap(g->page, sizeof *g->page);
}
