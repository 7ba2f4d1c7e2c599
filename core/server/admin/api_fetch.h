/* api_fetch.h -- gathers the response to one /api/... request from the servers that have its data.
 *
 * A route that needs the leader runs there, whichever server got the request. The leader applies
 * the user's permissions itself. The server that got the request then adds the field "clients_of",
 * which describes the client of each session that the route named (session_lookup.h).
 *
 * Invariant F1: a follower never answers such a route from its own data. If the leader does not
 * respond, the status is 503. A request can name another server instead (api_named_server()). */
#ifndef CORE_SERVER_ADMIN_API_FETCH_H
#define CORE_SERVER_ADMIN_API_FETCH_H

#include "core/server/admin/admin.h"
#include "core/server/clients/http/message.h"
#include "core/server/admin/session_lookup.h"

struct api_history;
struct login;

/* Zeroed, it has not started. */
struct api_fetch {
    uint64_t number; /* identifies the leader's response */
    uint32_t asked;  /* the leader whose response is awaited, or 0 */
    int status;      /* 0 until `body` and `sessions` are filled in */
    struct buf body, sessions;
    struct session_lookup lookup;
    struct api_history *history; /* only for that route, which needs no other server */
};

/* Takes the next step for an authenticated user. Returns true once the response is complete. */
bool api_fetch_advance(struct api_fetch *f, struct admin *a, const struct http_request *r,
                       const struct login *login);
/* Appends the response, with what has arrived so far, and returns its HTTP status. */
int api_fetch_answer(struct api_fetch *f, const struct admin *a,
                     const struct http_request *r, const struct login *login,
                     struct buf *body);
void api_fetch_fini(struct api_fetch *f); /* it can be started again */

/* The two notes, without their first byte. The response to another fetch is ignored. */
void api_fetch_respond(struct admin *a, uint32_t from, struct bytes request);
void api_fetch_receive(struct api_fetch *f, uint32_t from, struct bytes response);

#endif
