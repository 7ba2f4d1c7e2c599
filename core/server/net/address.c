#include "core/server/net/address.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/errors.h"

static bool port_parse(const char *text, uint16_t *port)
{
    char *end;

    if (*text < '0' || *text > '9' || strlen(text) > 5) return false;
    unsigned long v = strtoul(text, &end, 10);
    if (*end != '\0' || v > UINT16_MAX) return false;
    *port = (uint16_t)v;
    return true;
}

static bool host_is_sound(const char *host, size_t len)
{
    if (len == 0 || len >= ADDRESS_HOST_MAX) return false;
    for (size_t i = 0; i < len; i++) {
        if (host[i] <= ' ' || host[i] > '~' || host[i] == ',' || host[i] == '=')
            return false;
    }
    return true;
}

int address_parse(const char *text, struct address *a)
{
    struct address parsed = { 0 };
    const char *colon = strrchr(text, ':'), *host = text;

    if (colon == NULL || !port_parse(colon + 1, &parsed.port)) return ERR_CONFIG;
    size_t len = (size_t)(colon - text);
    if (text[0] == '[') {
        if (len < 3 || colon[-1] != ']') return ERR_CONFIG;
        host = text + 1;
        len -= 2;
    } else if (memchr(text, ':', len) != NULL) {
        return ERR_CONFIG; /* an IPv6 number without brackets: which part is the port? */
    }
    if (!host_is_sound(host, len)) return ERR_CONFIG;
    memcpy(parsed.host, host, len);
    *a = parsed;
    return 0;
}

int address_parse_or(const char *text, uint16_t port, struct address *a)
{
    char whole[ADDRESS_TEXT_MAX];
    const size_t len = strlen(text);

    if (address_parse(text, a) == 0) return 0;
    const bool bracketed = len > 0 && text[len - 1] == ']';

    if ((strchr(text, ':') != NULL && !bracketed) || strspn(text, "0123456789") == len) {
        return ERR_CONFIG;
    }
    if (snprintf(whole, sizeof whole, "%s:%u", text, (unsigned)port) >= (int)sizeof whole) {
        return ERR_CONFIG;
    }
    return address_parse(whole, a);
}

void address_format(const struct address *a, char out[ADDRESS_TEXT_MAX])
{
    const char *format = strchr(a->host, ':') != NULL ? "[%s]:%u" : "%s:%u";

    out[0] = '\0';
    if (!address_given(a)) return;
    snprintf(out, ADDRESS_TEXT_MAX, format, a->host, (unsigned)a->port);
}

bool address_given(const struct address *a)
{
    return a->host[0] != '\0';
}

bool address_is_everywhere(const struct address *a)
{
    return strcmp(a->host, "0.0.0.0") == 0 || strcmp(a->host, "::") == 0;
}

bool address_equal(const struct address *a, const struct address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

bool address_number(const struct address *a, struct sockaddr_storage *out)
{
    memset(out, 0, sizeof *out);
    return uv_ip4_addr(a->host, a->port, (struct sockaddr_in *)out) == 0 ||
           uv_ip6_addr(a->host, a->port, (struct sockaddr_in6 *)out) == 0;
}

int address_resolve(uv_loop_t *loop, const struct address *a, struct sockaddr_storage *out)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    uv_getaddrinfo_t request;
    char port[8];

    if (address_number(a, out)) return 0;
    snprintf(port, sizeof port, "%u", (unsigned)a->port);
    if (uv_getaddrinfo(loop, &request, NULL, a->host, port, &hints) != 0) return ERR_CONFIG;
    memcpy(out, request.addrinfo->ai_addr, request.addrinfo->ai_addrlen);
    uv_freeaddrinfo(request.addrinfo);
    return 0;
}

void address_of_caller(const uv_stream_t *stream, char out[ADDRESS_TEXT_MAX])
{
    struct sockaddr_storage name = { 0 };
    char host[INET6_ADDRSTRLEN] = "";
    int len = sizeof name;

    snprintf(out, ADDRESS_TEXT_MAX, "unix");
    if (stream->type != UV_TCP || uv_tcp_getpeername((const uv_tcp_t *) stream,
                                                     (struct sockaddr *) &name, &len) != 0)
        return;
    const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *) &name;
    const struct sockaddr_in *in = (const struct sockaddr_in *) &name;
    /* An IPv4 client of a listener on [::] keeps its IPv4 form. */
    const bool mapped = name.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr);
    const bool six = name.ss_family == AF_INET6 && !mapped;
    const void *number = six ? (const void *) &in6->sin6_addr : &in->sin_addr;
    if (mapped) number = &in6->sin6_addr.s6_addr[12];
    (void) inet_ntop(six ? AF_INET6 : AF_INET, number, host, sizeof host);
    snprintf(out, ADDRESS_TEXT_MAX, six ? "[%s]:%u" : "%s:%u", host,
             (unsigned) ntohs(six ? in6->sin6_port : in->sin_port));
}
