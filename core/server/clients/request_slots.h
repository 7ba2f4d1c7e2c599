/* request_slots.h -- how users share a server's limit on requests in flight and their bytes.
 *
 * The limits of several users (user_load.h) can together exceed the server's. A nearly full
 * server therefore rejects requests with `busy`, first those of the users who hold the most.
 * Connections without per-user limits always pass these checks. */
#ifndef CORE_SERVER_CLIENTS_REQUEST_SLOTS_H
#define CORE_SERVER_CLIENTS_REQUEST_SLOTS_H

#include "core/server/clients/service_state.h"

/* False: the server's remaining request slots are reserved for administrators. */
bool slots_are_free(const struct conn *c);
/* Once the request is known and counted. False: it takes too much of a nearly full server. */
bool slots_may_keep(const struct job *j);
/* False: the user's calls in flight exceed what may wait plus what may be in transit. */
bool slots_have_call_room(const struct job *j);
/* False: `to` may not take over the connection's requests after a second login. Otherwise the
 * previous user could take its part of a full server again and again. */
bool slots_allow_move(const struct conn *c, const struct user_load *to);

#endif
