/* guard.h -- decides whether an HTTP request may be served, and as which user.
 *
 * Invariants: G1 a web page of another origin can neither read nor write, also not after DNS
 * rebinding. G2 by default, another machine is served only as an authenticated user, because the admin
 * port may be open to more machines than the native port.
 * G3 each request has its own credentials, because a proxy shares connections. */
#ifndef CORE_SERVER_CLIENTS_HTTP_GUARD_H
#define CORE_SERVER_CLIENTS_HTTP_GUARD_H

#include "core/server/clients/http/message.h"

#define HTTP_WRONG_HOST                                                                    \
    "the Host header does not match this server: in the URL, use the server's IP "         \
    "address, or a host name that appears in its configuration (such as in `admin` or "    \
    "`advertise`)"

struct config;
struct exchange;

/* Accepts only IP addresses and configured names, which defeats DNS rebinding. */
bool http_is_own_host(const struct config *c, struct bytes name);
/* NULL if the API serves such a client. `is_near`: it is on this machine. */
const char *guard_why_unavailable(const struct config *config, bool is_tcp, bool is_near);
/* False: the exchange has failed, or the request must be offered again (authenticate.h). */
bool guard_admits(struct exchange *x, const struct http_request *r);

#endif
