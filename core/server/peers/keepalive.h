/* keepalive.h -- tells the other servers that this one is alive while its event loop computes.
 *
 * An election does not help against a long iteration: the client resends its request, which then
 * holds up the next leader too. So the watchdog's thread sends empty notes (notes.h) on the loop's
 * links, and the receivers postpone their timeouts. A note confirms no read and extends no lease.
 *
 * Notes are sent only while the loop uses CPU time, and for at most KEEPALIVE_CPU_MS_MAX of one
 * iteration. A server that is frozen, waits for its disk or never returns is still replaced.
 *
 * The state is process-wide, like that thread. */
#ifndef CORE_SERVER_PEERS_KEEPALIVE_H
#define CORE_SERVER_PEERS_KEEPALIVE_H

#include "core/tls/tls.h"

enum { KEEPALIVE_CPU_MS_MAX = 1000 };

/* On the watchdog's thread, regularly. The loop has used `cpu_ms` since the previous call. */
void keepalive_poll(uint32_t cpu_ms);

/* The other functions are for the event loop. */
void keepalive_next_iteration(void);
/* True once after an iteration was so long that the silence of peers during it means nothing. */
bool keepalive_take_long_iteration(void);

/* The loop holds this lock while it writes to a link's socket, or uses its TLS state. */
void keepalive_lock(void);
void keepalive_unlock(void);
/* With the lock held. Both are borrowed until the next call for `node`. `fd` is negative if no
 * note may be written, and `tls` is NULL on a plain connection. */
void keepalive_set_link(uint32_t node, int fd, struct tls_conn *tls);

#endif
