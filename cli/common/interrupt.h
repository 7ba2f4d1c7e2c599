/* interrupt.h -- lets a command release its resources before it exits on INT, TERM, HUP or
 * QUIT.
 *
 * After interrupt_catch(), the first signal is only recorded and wakes interrupt_poll(). If the
 * command does not notice it within two seconds, the signal terminates the process. A second
 * signal also terminates the process, unless it follows the first immediately. Signals that the
 * parent process ignores (nohup) stay ignored. */
#ifndef CLI_COMMON_INTERRUPT_H
#define CLI_COMMON_INTERRUPT_H

#include <poll.h>

void interrupt_catch(void);
void interrupt_release(void);
/* Registers a file to delete if a signal terminates the process. `path` is borrowed. Until
 * a call with NULL unregisters the file, interrupt_release() leaves the signal handlers
 * installed. */
void interrupt_unlinks(const char *path);

/* Acts as if SIGPIPE had arrived as soon as the reader of standard output exits, without
 * waiting for the next write. This lets `tidelock watch /a | head -1` exit. */
void interrupt_without_reader(void);

/* Like poll(2), for up to 4 descriptors. Also returns if a signal arrived earlier. */
int interrupt_poll(struct pollfd *fds, unsigned count, int timeout_ms);
/* Returns the signal that arrived, or 0. */
int interrupt_came(void);
/* Records a signal that the caller received by other means. */
void interrupt_note(int signo);
/* Terminates the process with the signal that arrived, so that a shell sees the cause. */
_Noreturn void interrupt_end(void);

#endif
