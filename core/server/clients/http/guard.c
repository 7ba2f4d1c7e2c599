#include "core/server/clients/http/guard.h"

#include <netinet/in.h>
#include <strings.h>

#include "core/server/clients/authenticate.h"
#include "core/server/clients/http/exchange.h"

/* Host names ignore case, and may end with the dot of the DNS root. */
static bool is_name(struct bytes name, const char *own)
{
    size_t len = strlen(own);

    if (name.len > 0 && name.ptr[name.len - 1] == '.') name.len--;
    if (len > 0 && own[len - 1] == '.') len--;
    return name.len == len && strncasecmp((const char *) name.ptr, own, len) == 0;
}

static bool is_host(struct bytes name, const struct address *a)
{
    return address_given(a) && is_name(name, a->host);
}

bool http_is_own_host(const struct config *c, struct bytes name)
{
    char text[ADDRESS_HOST_MAX];
    struct sockaddr_storage number;
    struct address a = { .port = 1 };

    if (name.len == 0 || is_name(name, "localhost")) return true;
    if (name.len >= sizeof text) return false;
    memcpy(a.host, name.ptr, name.len);
    if (address_number(&a, &number)) return true;
    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (is_host(name, &c->members[i])) return true;
    }
    return is_host(name, &c->admin) || is_host(name, &c->client) ||
           is_host(name, &c->peer) || is_host(name, &c->advertise) ||
           is_host(name, &c->advertise_peer);
}

static bool is_on_this_machine(const struct conn *c)
{
    struct in6_addr a;

    memcpy(&a, c->address, sizeof a);
    return IN6_IS_ADDR_LOOPBACK(&a) || (IN6_IS_ADDR_V4MAPPED(&a) && a.s6_addr[12] == 127);
}

/* G2. The mode of a Unix socket may be all that protects a server without a client port. */
static const char *why_needs_user(const struct config *config, bool is_tcp, bool is_near)
{
    if (config->http_api == HTTP_API_ALL || !is_tcp) return NULL;
    if (!address_given(&config->client))
        return "this server takes clients only on a Unix socket: set http-api = all";
    return is_near ? NULL
                   : "without authentication, the HTTP API serves only the server's own "
                     "machine: use a key and access = closed, or set http-api = all";
}

const char *guard_why_unavailable(const struct config *config, bool is_tcp, bool is_near)
{
    if (config->http_api == HTTP_API_OFF) return "this server has http-api = off";
    return config->access == ACCESS_CLOSED ? NULL : why_needs_user(config, is_tcp, is_near);
}

/* Browsers send Origin with every write, and Sec-Fetch-Site also for images and scripts. */
static bool is_cross_origin(struct bytes fields)
{
    struct bytes name, value, host = { 0 }, origin = { 0 };

    while (http_field_next(&fields, &name, &value)) {
        if (http_is_word(name, "host")) host = value;
        if (http_is_word(name, "origin")) origin = value;
        if (http_is_word(name, "sec-fetch-site") && !http_is_word(value, "none") &&
            !http_is_word(value, "same-origin"))
            return true;
    }
    if (origin.ptr == NULL) return false;
    (void) bytes_cut(&origin, '/');
    (void) bytes_cut(&origin, '/');
    return origin.len == 0 || !bytes_equal(origin, host);
}

static bool reject(struct exchange *x, int status, int code, const char *why)
{
    problem_send(x, status, code, why);
    return false;
}

/* G3 */
static bool authenticate(struct exchange *x, const struct http_request *r)
{
    const struct conn *c = x->conn;
    uint8_t decoded[HTTP_SECRET_BYTES_MAX];
    const char *why;
    const int code = auth_hello(x->conn, http_secret(r, decoded), &why);

    explicit_bzero(decoded, sizeof decoded);
    if (code == ERR_PENDING || x->state == EXCHANGE_IDLE) return false;
    if (code == ERR_TLS_REQUIRED && why == NULL) why = "this server requires https://";
    if (code != 0) return reject(x, problem_status(code), code, why);
    if (!auth_is_unauthenticated(c)) {
        why = c->who.key != PRINCIPAL_ANYBODY
                  ? NULL
                  : why_needs_user(c->service->config, c->stream.type == UV_TCP,
                                   is_on_this_machine(c));
        return why == NULL || reject(x, 401, ERR_NOT_PERMITTED, why);
    }
    return reject(x, 401, ERR_NOT_PERMITTED,
                  tls_accept_has_certificate(&x->conn->tls_accept)
                      ? auth_why_unauthenticated(x->conn)
                      : "this server requires authentication: send the key from your "
                        "access file as `Authorization: Bearer KEY`");
}

/* A request with a key may name any host, such as a load balancer: a web page has no valid key. */
bool guard_admits(struct exchange *x, const struct http_request *r)
{
    const char *why =
        guard_why_unavailable(x->conn->service->config, x->conn->stream.type == UV_TCP,
                              is_on_this_machine(x->conn));

    if (why != NULL) return reject(x, 403, ERR_NOT_PERMITTED, why);
    if (r->authorization.ptr == NULL &&
        !http_is_own_host(x->conn->service->config, r->host))
        return reject(x, 421, ERR_NOT_PERMITTED, HTTP_WRONG_HOST);
    if (is_cross_origin(r->fields))
        return reject(x, 403, ERR_NOT_PERMITTED, "web pages may not use this API");
    return authenticate(x, r);
}
