/* binding.h -- what a language with blocks needs beyond tidelock.h. The Lua module uses it. */
#ifndef CORE_CLIENT_BINDING_H
#define CORE_CLIENT_BINDING_H

#include "core/client/tidelock.h"

/* The grants that enclose a call, together with its explicit guard. */
struct guard_context {
    tl_guard guard;    /* private */
    const char *lines; /* as in protocol/guard_lines.h */
    bool is_own; /* one is of this client, so its other grants do not fence the call */
    const tl_guard *given; /* may be NULL */
};

/* The result borrows `context`. It can be a call's guard, or `held` of an acquisition. */
const tl_guard *guard_of_context(struct guard_context *context);
uint64_t client_cluster_id(tl_client *c);
uint32_t client_lease_ms(tl_client *c);
/* The session has become a lease, so nothing more is sent in it. The client must be closed next. */
void client_leave_session(tl_client *c);

enum hold_state { HOLD_RELEASED, HOLD_ENDED, HOLD_FENCES };

/* HOLD_ENDED: it has no release yet, but the client itself has deleted its node. */
enum hold_state hold_state(tl_client *c, uint64_t token);
/* A block runs under this grant until its release, so only that release lifts its fence. */
void hold_mark_block(tl_client *c, uint64_t token);
/* The release of a grant whose session has expired, for which nothing is sent. */
void hold_release_expired(tl_client *c, uint64_t token);

enum acknowledged { ACKNOWLEDGE_NOTHING, ACKNOWLEDGE_NODES, ACKNOWLEDGE_NODES_AND_GRANTS };

/* tl_reopen_session(), with the losses that stop fencing. */
int session_reopen_acknowledging(tl_client *c, enum acknowledged what);

#endif
