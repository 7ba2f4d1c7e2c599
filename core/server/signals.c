#include "core/server/signals.h"

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/server/net/clock.h"
#include "core/server/net/keyring.h"
#include "core/server/server.h"

enum {
    HEARD_S = 5, /* until the loop has taken the signal up */
    ECHO_US = 300000,
};

static uint64_t
    told_us; /* when it was told to stop, 0 = not; of the thread that waits for signals */

static sigset_t ours(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);
    sigaddset(&set, SIGALRM); /* the limit: see alarm() */
    return set;
}

/* Others read their configuration anew; who sends this one the same hears that it does not.
 */
static void hung_up(void)
{
    if (keyring_hang_up()) {
        log_line(LOG_INFO, "server", "msg=\"SIGHUP: reloading the tls files\"");
        return;
    }
    log_line(LOG_WARN, "server",
             "msg=\"SIGHUP changes nothing: restart the server to load a changed "
             "configuration\"");
}

static _Noreturn void limit_is_over(void)
{
    log_line(LOG_ERROR, "server",
             "msg=\"shutdown timed out, possibly because a disk is not responding; "
             "exiting. No acknowledged write is lost\"");
    /* One that was not told to stop may be started again: cli/tidelockd/tidelockd.service.in */
    log_exit(told_us != 0 ? EXIT_FAILURE : SERVER_EXIT_BROKEN);
}

/* timeout(1) and service managers tell the process and then its group, at once: that is one
 * signal, and no hurry. */
static bool is_echo(void)
{
    const uint64_t now_us = clock_us();

    if (told_us == 0) told_us = now_us;
    return now_us != told_us && now_us - told_us < ECHO_US;
}

static void stop(struct stopper *s, int number)
{
    if (is_echo()) return;
    signals_limit(HEARD_S);                           /* first: the loop sets its own */
    if (!stopper_ask(s, number)) _exit(EXIT_FAILURE); /* asked twice: in a hurry */
}

static void *run(void *arg)
{
    const sigset_t set = ours();

    while (true) {
        const int number = sigwaitinfo(&set, NULL);
        if (number == SIGHUP) hung_up();
        if (number == SIGALRM) limit_is_over();
        if (number == SIGTERM || number == SIGINT) stop(arg, number);
    }
    return arg;
}

/* One that is ignored, as a shell does for what it runs in the background, would not come.
 */
void signals_begin(struct stopper *s)
{
    const sigset_t set = ours();
    pthread_t thread;

    signal(SIGTERM, SIG_DFL);
    signal(SIGINT, SIG_DFL);
    signal(SIGHUP, SIG_DFL);
    signal(SIGALRM, SIG_DFL);
    CHECK(pthread_sigmask(SIG_BLOCK, &set, NULL) == 0);
    CHECK(pthread_create(&thread, NULL, run, s) == 0);
    CHECK(pthread_detach(thread) == 0);
}

void signals_limit(unsigned seconds)
{
    (void) alarm(seconds);
}
