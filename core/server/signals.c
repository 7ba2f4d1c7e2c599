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
    HEARD_S = 5, /* the time limit for the event loop to start handling a signal */
    ECHO_US = 300000,
};

/* When the signal thread received the first signal, or 0 if none has arrived. */
static uint64_t told_us;

static sigset_t ours(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);
    sigaddset(&set, SIGALRM); /* signals_limit() uses alarm() */
    return set;
}

/* SIGHUP reloads only the TLS files. A server without TLS files logs a warning, because
 * operators may expect SIGHUP to reload the configuration. */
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
    /* If no shutdown was requested, exits with a status that makes systemd restart the server
     * (cli/tidelockd/tidelockd.service.in). */
    log_exit(told_us != 0 ? EXIT_FAILURE : SERVER_EXIT_BROKEN);
}

/* Returns true if this signal closely follows the first signal. Such a duplicate must not
 * force an exit: timeout(1) and service managers send one request as two signals, to the
 * process and to its process group. */
static bool is_echo(void)
{
    const uint64_t now_us = clock_us();

    if (told_us == 0) told_us = now_us;
    return now_us != told_us && now_us - told_us < ECHO_US;
}

static void stop(struct stopper *s, int number)
{
    if (is_echo()) return;
    /* Set the time limit before requesting the shutdown. Otherwise this call could
     * overwrite the limit that the event loop sets once it begins to shut down. */
    signals_limit(HEARD_S);
    if (!stopper_ask(s, number)) _exit(EXIT_FAILURE); /* a second signal forces the exit */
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

/* Restores the default action of the signals. A shell starts background jobs with SIGINT
 * ignored, and an ignored signal would never arrive. */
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
