/* interrupt.h -- INT, TERM, HUP and QUIT end a command after it has given back what it
 * held.
 *
 * While signals are caught the first one only notes itself and wakes whoever waits in
 * interrupt_poll(). Another one after more than a moment, or two seconds without anybody
 * who takes notice, end the process as if nothing had been caught. Signals that our caller
 * ignores (nohup) stay ignored. */
#ifndef CLI_COMMON_INTERRUPT_H
#define CLI_COMMON_INTERRUPT_H

#include <poll.h>

void interrupt_catch(void);
void interrupt_release(void);

/* From now on a pipe behind standard output that nobody reads any more counts as SIGPIPE,
 * also before something is printed: `tidelock watch /a | head -1` ends. */
void interrupt_without_reader(void);

/* As poll(2), for up to 4; a signal that came before it wakes it, too. */
int interrupt_poll(struct pollfd *fds, unsigned count, int timeout_ms);
/* The signal that came, 0: none. */
int interrupt_came(void);
/* It came, and was taken in another way. */
void interrupt_note(int signo);
/* Ends the process by the signal that came, so that a shell sees how it ended. */
_Noreturn void interrupt_end(void);

#endif
