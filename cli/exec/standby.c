/* standby.c -- the standby process, one of the three processes that supervise a command
 * (see guardian.h). If the holder (the original tidelock process) dies, the standby keeps
 * the session alive. If the supervisor dies, the standby kills the command. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/exec/descendants.h"
#include "cli/exec/guardian_shared.h"
#include "cli/common/proctitle.h"
#include "core/base/check.h"

enum { HOLDER_DIED = SIGUSR1, WAIT_MS_MAX = 1000 };

struct guardian_standby {
    const struct guardian_config *config;
    struct guardian_shared *page;
    int signals;
    bool alone; /* the supervisor and all of the command's processes are dead */
};

static void reap(struct guardian_standby *s)
{
    struct signalfd_siginfo info;
    pid_t pid;

    while (read(s->signals, &info, sizeof info) > 0) continue;
    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
        if (pid == s->page->supervisor) s->page->supervisor = -1;
    }
    s->alone = pid < 0 && errno == ECHILD;
}

/* Returns the time until the next check is due. */
static int look_after_command(struct guardian_standby *s)
{
    const uint64_t now = clock_now_ms(), deadline = s->page->deadline_ms;

    reap(s);
    if (s->page->ended) return WAIT_MS_MAX;
    if (s->page->supervisor == -1 || guardian_is_late(s->page, now)) {
        s->page->stopped = true;
        guardian_kill_all(0);
        reap(s);
        if (s->alone) s->page->ended = true;
        return GUARDIAN_POLL_MS;
    }
    if (s->page->first == 0 || s->page->period_ms == 0 || s->page->killing)
        return WAIT_MS_MAX;
    const uint64_t late = deadline - s->page->period_ms / 20;
    return late > now && late - now < WAIT_MS_MAX ? (int) (late - now) + 1 : WAIT_MS_MAX;
}

bool guardian_stand_by(struct guardian_standby *s, uint64_t deadline_ms)
{
    s->page->deadline_ms = guardian_limited(s->page, deadline_ms);
    look_after_command(s);
    return !s->page->ended;
}

static void take_over(struct guardian_standby *s)
{
    const struct guardian_config *c = s->config;
    const struct guardian_shared *page = s->page;
    const struct client_session session = {
        .id = page->session,
        .secret = bytes_of(page->secret, page->secret_len),
    };

    if (c->take_over != NULL && session.id != 0 && clock_now_ms() < page->deadline_ms) {
        c->take_over(c->ctx, &session, page->deadline_ms, s, s->signals);
    }
    while (!page->ended) {
        struct pollfd fd = { .fd = s->signals, .events = POLLIN };
        (void) poll(&fd, 1, look_after_command(s));
    }
    _exit(0);
}

_Noreturn void standby_main(const struct guardian_config *config,
                            struct guardian_shared *page, const struct guardian_ends *ends)
{
    struct guardian_standby s = { .config = config, .page = page };
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, HOLDER_DIED);
    s.signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(s.signals >= 0);
    prctl(PR_SET_NAME, "tl-standby");
    proctitle_set("tl-standby");
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    /* This signal only wakes the loop. getppid() tells whether the holder has died. */
    prctl(PR_SET_PDEATHSIG, HOLDER_DIED);
    while (getppid() == ends->holder) {
        struct pollfd fd = { .fd = s.signals, .events = POLLIN };
        (void) poll(&fd, 1, look_after_command(&s));
    }
    take_over(&s);
    _exit(0);
}
