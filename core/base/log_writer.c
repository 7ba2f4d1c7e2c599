#include "core/base/log_writer.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/log.h"
#include "core/base/os_time.h"

enum { FINISH_MS = 500, RETRY_MS = 1000, WRITE_BYTES = 4096 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t filled, written; /* both use CLOCK_MONOTONIC */
/* `lock` protects these two variables and all variables below. */
static bool started, failing;
static char waiting[LOG_WAITING_BYTES];
/* The ring buffer holds `len` bytes, starting at index `first`. */
static size_t first, len;
static unsigned long lost;

/* --- the ring --- */

static void ring_put(const char *bytes, size_t count)
{
    const size_t at = (first + len) % LOG_WAITING_BYTES;
    const size_t to_end = LOG_WAITING_BYTES - at;
    const size_t front = count < to_end ? count : to_end;

    memcpy(waiting + at, bytes, front);
    memcpy(waiting, bytes + front, count - front);
    len += count;
}

static void tell_lost(void)
{
    char text[128], line[LOG_LINE_BYTES];

    if (lost == 0 || len > LOG_WAITING_BYTES / 2) return;
    snprintf(text, sizeof text,
             "msg=\"log lines were dropped because the process that reads this log "
             "output was blocked\" lines=%lu",
             lost);
    ring_put(line, log_format(line, "warn", "log", text));
    lost = 0;
}

/* --- the thread --- */

/* Writes to stderr, and returns the number of bytes written, or 0 on failure. Waits on EAGAIN,
 * because another process may have made stderr non-blocking. */
static size_t write_some(const char *bytes, size_t count)
{
    while (true) {
        const ssize_t done = write(STDERR_FILENO, bytes, count);
        if (done >= 0) return (size_t) done;
        if (errno == EAGAIN) {
            (void) poll(&(struct pollfd){ .fd = STDERR_FILENO, .events = POLLOUT }, 1, -1);
        } else if (errno != EINTR) {
            return 0;
        }
    }
}

/* Writes the oldest buffered bytes. The caller holds `lock`, which is released during the
 * write. */
static void write_front(void)
{
    char bytes[WRITE_BYTES];
    const size_t to_end = LOG_WAITING_BYTES - first;
    size_t count = len < to_end ? len : to_end;

    if (count > sizeof bytes) count = sizeof bytes;
    memcpy(bytes, waiting + first, count);
    pthread_mutex_unlock(&lock);
    const size_t done = write_some(bytes, count);
    pthread_mutex_lock(&lock);
    first = (first + done) % LOG_WAITING_BYTES;
    len -= done;
    failing = done == 0;
}

static void *run(void *arg)
{
    pthread_mutex_lock(&lock);
    while (true) {
        while (len == 0) pthread_cond_wait(&filled, &lock);
        write_front();
        tell_lost();
        if (len == 0 || failing) pthread_cond_broadcast(&written);
        if (!failing) continue;
        const struct timespec again = os_after_ms(CLOCK_MONOTONIC, RETRY_MS);
        while (pthread_cond_timedwait(&filled, &lock, &again) == 0) continue;
    }
    return arg;
}

void log_start(void)
{
    pthread_t thread;
    sigset_t all, before;

    os_cond_init(&filled);
    os_cond_init(&written);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* the new thread blocks all signals */
    started = pthread_create(&thread, NULL, run, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started) pthread_detach(thread);
}

void log_put(const char *line, size_t count)
{
    if (!started) {
        fwrite(line, 1, count, stderr);
        return;
    }
    pthread_mutex_lock(&lock);
    if (lost > 0 || len + count > LOG_WAITING_BYTES) {
        lost++;
    } else {
        ring_put(line, count);
        pthread_cond_signal(&filled);
    }
    pthread_mutex_unlock(&lock);
}

void log_finish(void)
{
    const struct timespec end = os_after_ms(CLOCK_MONOTONIC, FINISH_MS);

    if (!started) return;
    pthread_mutex_lock(&lock);
    while (len > 0 && !failing && pthread_cond_timedwait(&written, &lock, &end) == 0)
        continue;
    pthread_mutex_unlock(&lock);
}

static void (*end_of_process)(int status) = _exit;

void log_on_exit(void (*end)(int status))
{
    end_of_process = end;
}

void log_exit(int status)
{
    log_finish();
    end_of_process(status);
    abort(); /* end_of_process() does not return */
}
