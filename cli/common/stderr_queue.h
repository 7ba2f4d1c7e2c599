/* stderr_queue.h -- lines on standard error that never hold up their writer.
 *
 * A terminal that is stopped, or a pipe that nobody reads, blocks write(2) for as long as
 * it likes. Whoever has a deadline to keep leaves his lines here: a thread writes them.
 * When too many wait, the next ones are dropped and counted. The thread begins with the
 * first line, and a process that forks begins anew. */
#ifndef CLI_COMMON_STDERR_QUEUE_H
#define CLI_COMMON_STDERR_QUEUE_H

/* The line `tidelock: <command>: <text>`, cut where it is too long. */
void stderr_queue_put(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Waits until all lines are written, for so long at most. */
void stderr_queue_flush(unsigned limit_ms);

#endif
