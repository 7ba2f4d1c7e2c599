#include "cli/common/stderr_queue.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/escape.h"
#include "core/base/os_file.h"
#include "core/base/os_time.h"

enum { LINES_MAX = 16, LINE_BYTES = 512 };

static struct notes {
    /* The process that started the writer thread. A forked child does not inherit the
     * thread. */
    pid_t owner;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    char lines[LINES_MAX][LINE_BYTES];
    unsigned first, count; /* a line stays queued until it is written */
    unsigned dropped;
} notes;

static void write_dropped(unsigned dropped)
{
    char line[96];

    if (dropped == 0) return;
    const int len = snprintf(line, sizeof line,
                             "tidelock: %u messages were dropped because standard "
                             "error was blocked\n",
                             dropped);
    (void) os_write_all(STDERR_FILENO, bytes_of(line, (size_t) len));
}

static void *write_lines(void *arg)
{
    struct notes *n = arg;

    pthread_mutex_lock(&n->lock);
    for (;;) {
        while (n->count == 0) pthread_cond_wait(&n->changed, &n->lock);
        const char *line = n->lines[n->first];
        const unsigned dropped = n->dropped;

        n->dropped = 0;
        pthread_mutex_unlock(&n->lock);
        (void) os_write_all(STDERR_FILENO, bytes_of(line, strlen(line)));
        write_dropped(dropped);
        pthread_mutex_lock(&n->lock);
        n->first = (n->first + 1) % LINES_MAX;
        n->count--;
        pthread_cond_broadcast(&n->changed);
    }
    return NULL;
}

/* The thread blocks all signals, so that they reach the other threads. */
static bool begin(void)
{
    sigset_t all, old;
    pthread_t thread;

    if (notes.owner == getpid()) return true;
    memset(&notes, 0, sizeof notes);
    pthread_mutex_init(&notes.lock, NULL);
    pthread_cond_init(&notes.changed, NULL);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    if (pthread_create(&thread, NULL, write_lines, &notes) == 0) {
        pthread_detach(thread);
        notes.owner = getpid();
    }
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    return notes.owner == getpid();
}

/* The line ends with a newline even if it was truncated. */
static void format_line(char *line, const char *command, const char *format,
                        va_list arguments)
{
    char text[LINE_BYTES];
    const size_t len = (size_t) snprintf(text, sizeof text, "tidelock: %.64s: ", command);

    vsnprintf(text + len, sizeof text - len, format, arguments);
    (void) escape_copy(bytes_str(text), line, LINE_BYTES - 1);
    strcpy(line + strlen(line), "\n");
}

/* Used if no thread can be started. Writes the line only if that does not block. A line is
 * short enough to be written to a pipe atomically. */
static void write_now(const char *command, const char *format, va_list arguments)
{
    struct pollfd fd = { .fd = STDERR_FILENO, .events = POLLOUT };
    char line[LINE_BYTES];

    format_line(line, command, format, arguments);
    if (poll(&fd, 1, 0) == 1 && (fd.revents & POLLOUT) != 0)
        (void) os_write_all(STDERR_FILENO, bytes_of(line, strlen(line)));
}

void stderr_queue_put(const char *command, const char *format, ...)
{
    va_list arguments;

    if (!begin()) {
        va_start(arguments, format);
        write_now(command, format, arguments);
        va_end(arguments);
        return;
    }
    pthread_mutex_lock(&notes.lock);
    if (notes.count == LINES_MAX) {
        notes.dropped++;
    } else {
        va_start(arguments, format);
        format_line(notes.lines[(notes.first + notes.count) % LINES_MAX], command, format,
                    arguments);
        va_end(arguments);
        notes.count++;
        pthread_cond_broadcast(&notes.changed);
    }
    pthread_mutex_unlock(&notes.lock);
}

void stderr_queue_flush(unsigned limit_ms)
{
    const struct timespec until = os_after_ms(CLOCK_REALTIME, limit_ms);
    int code = 0;

    if (notes.owner != getpid()) return;
    pthread_mutex_lock(&notes.lock);
    while (notes.count > 0 && code == 0) {
        code = pthread_cond_timedwait(&notes.changed, &notes.lock, &until);
    }
    pthread_mutex_unlock(&notes.lock);
}
