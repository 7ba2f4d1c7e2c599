/* stderr_queue.h -- writes lines to standard error without blocking the caller.
 *
 * A stopped terminal or a full pipe can block write(2) indefinitely. Code with a
 * deadline therefore queues its lines here, and a thread writes them. If the queue is
 * full, further lines are dropped and counted. The thread starts with the first line,
 * and again in the child after a fork. */
#ifndef CLI_COMMON_STDERR_QUEUE_H
#define CLI_COMMON_STDERR_QUEUE_H

/* Queues the line `tidelock: <command>: <text>`, truncated if it is too long. */
void stderr_queue_put(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Waits until all lines are written, for at most `limit_ms`. */
void stderr_queue_flush(unsigned limit_ms);

#endif
