#include "cli/common/interrupt.h"

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "core/base/check.h"

enum { TIMEOUT_S = 2, ECHO_MS = 100, FDS_MAX = 4 };

static const int ends_us[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };
enum { COUNT = sizeof ends_us / sizeof ends_us[0] };

static volatile sig_atomic_t came;
static bool needs_reader;
/* True once the command has noticed the signal. It may then take its time to clean up. */
static bool noticed;
static volatile uint64_t came_ms; /* handlers run one at a time */

static const char *volatile partial_file;

static void end_by(int signo)
{
    sigset_t one;

    if (partial_file != NULL) unlink(partial_file);
    signal(signo, SIG_DFL);
    sigemptyset(&one);
    sigaddset(&one, signo);
    raise(signo);
    sigprocmask(SIG_UNBLOCK, &one, NULL);
}

/* True if a signal came so soon after the first that it counts as a duplicate. Duplicates are
 * common. For example, timeout(1) signals both the process and its group, and a service manager
 * sends HUP after TERM. */
static bool is_echo(void)
{
    return clock_now_ms() < came_ms + ECHO_MS;
}

static void on_signal(int signo)
{
    if (came != 0 && signo == SIGALRM) end_by(came);
    if (came != 0 && is_echo()) return;
    if (came != 0) end_by(signo);
    came_ms = clock_now_ms();
    came = signo;
    alarm(TIMEOUT_S);
}

static void set_handlers(void (*from)(int), void (*to)(int))
{
    struct sigaction action;

    for (size_t i = 0; i < COUNT; i++) {
        sigaction(ends_us[i], NULL, &action);
        if (action.sa_handler != from) continue;
        action = (struct sigaction){ .sa_handler = to };
        sigfillset(&action.sa_mask);
        sigaction(ends_us[i], &action, NULL);
    }
}

void interrupt_catch(void)
{
    struct sigaction late = { .sa_handler = on_signal };

    sigfillset(&late.sa_mask);
    set_handlers(SIG_DFL, on_signal);
    sigaction(SIGALRM, &late, NULL);
}

void interrupt_release(void)
{
    if (came != 0) return; /* interrupt_end() will be called soon */
    if (partial_file != NULL) return;
    set_handlers(on_signal, SIG_DFL);
}

void interrupt_unlinks(const char *path)
{
    partial_file = path;
}

void interrupt_without_reader(void)
{
    needs_reader = true;
}

/* Signals are blocked between the check and the wait, so that none is missed. */
int interrupt_poll(struct pollfd *fds, unsigned count, int timeout_ms)
{
    struct timespec timeout = { .tv_sec = timeout_ms / 1000,
                                .tv_nsec = (long) (timeout_ms % 1000) * 1000000 };
    struct pollfd all[FDS_MAX + 1];
    sigset_t blocked, old;

    sigemptyset(&blocked);
    for (size_t i = 0; i < COUNT; i++) sigaddset(&blocked, ends_us[i]);
    CHECK(count <= FDS_MAX);
    memcpy(all, fds, count * sizeof *fds);
    all[count] = (struct pollfd){ .fd = needs_reader && came == 0 ? STDOUT_FILENO : -1 };
    sigprocmask(SIG_BLOCK, &blocked, &old);
    if (came != 0 && !noticed) timeout = (struct timespec){ 0 };
    const int n = ppoll(all, count + 1, &timeout, &old);
    sigprocmask(SIG_SETMASK, &old, NULL);
    memcpy(fds, all, count * sizeof *fds);
    if (n > 0 && (all[count].revents & POLLERR) != 0) came = SIGPIPE;
    return n;
}

int interrupt_came(void)
{
    noticed = came != 0;
    return came;
}

void interrupt_note(int signo)
{
    came = signo;
}

_Noreturn void interrupt_end(void)
{
    end_by(came);
    _exit(128 + came);
}
