/* slow_watchers.h -- keeps a client's backlog of events from stalling its requests for ever.
 *
 * While a connection is behind, its reads and responses wait, and the writes after those reads wait too.
 * That ends when the client catches up. A client that loses ground may never do so, whether it or the server
 * is too slow. If its backlog has grown during SLOW_WATCHER_SWEEPS sweeps and a request is waiting, the
 * watches with a backlog get `lagged`.
 *
 * Renewals and pings do not count as waiting: they take effect when they are read, and libraries renew on
 * a second connection if the response is late. */
#ifndef CORE_SERVER_CLIENTS_SLOW_WATCHERS_H
#define CORE_SERVER_CLIENTS_SLOW_WATCHERS_H

#include "core/server/clients/service_state.h"

enum { SLOW_WATCHER_SWEEPS = 5 }; /* a second each */

void slow_watcher_note_response(const struct job *j);
/* Call it once in each sweep. True: it has ended watches, and the connection's feed must run. */
bool slow_watcher_sweep(struct conn *c);

/* Libraries try to resume after `lagged`, and the replay would stall their writes again. */
static inline bool slow_watcher_may_resume(const struct conn *c, uint64_t since)
{
    return c->slow.given_up_zxid == 0 || since != c->slow.given_up_zxid;
}

#endif
