#include "core/client/protocol/servers.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "core/base/errors.h"
#include "core/base/escape.h"

static bool port_is_good(const char *port, size_t len)
{
    unsigned number = 0;

    if (len == 0 || len > 5) return false;
    for (size_t i = 0; i < len; i++) {
        if (port[i] < '0' || port[i] > '9') return false;
        number = number * 10 + (unsigned) (port[i] - '0');
    }
    return number > 0 && number <= 65535;
}

static bool path_parse(struct bytes text, struct server *s)
{
    const size_t scheme = strlen("unix:");

    if (text.len < scheme + 2 || text.len - scheme >= SERVER_PATH_SIZE) return false;
    if (text.ptr[scheme] != '/' || memchr(text.ptr, '\0', text.len) != NULL) return false;
    *s = (struct server){ 0 };
    memcpy(s->host, text.ptr, text.len);
    return true;
}

static bool has_control(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] <= ' ' || text.ptr[i] == 0x7f) return true;
    }
    return false;
}

bool server_parse(struct bytes text, struct server *s)
{
    if (text.len >= 5 && memcmp(text.ptr, "unix:", 5) == 0) return path_parse(text, s);

    const char *host = (const char *) text.ptr;
    const char *colon = text.len == 0 ? NULL : memrchr(host, ':', text.len);

    if (colon == NULL || has_control(text)) return false;

    size_t host_len = (size_t) (colon - host);
    const size_t port_len = text.len - host_len - 1;
    const bool bracketed = host_len > 2 && host[0] == '[' && host[host_len - 1] == ']';

    if (bracketed) {
        host++;
        host_len -= 2;
    }
    if (host_len == 0 || host_len >= sizeof s->host) return false;
    if (!bracketed && memchr(host, ':', host_len) != NULL) return false;
    if (memchr(host, '[', host_len) != NULL || memchr(host, ']', host_len) != NULL) {
        return false;
    }
    if (!port_is_good(colon + 1, port_len)) return false;
    *s = (struct server){ 0 };
    memcpy(s->host, host, host_len);
    memcpy(s->port, colon + 1, port_len);
    return true;
}

bool server_is_path(const struct server *s)
{
    return s->port[0] == '\0';
}

bool server_equal(const struct server *a, const struct server *b)
{
    return strcmp(a->host, b->host) == 0 && strcmp(a->port, b->port) == 0;
}

const char *server_text(const struct server *s, char text[SERVER_TEXT_MAX])
{
    const bool is_ipv6 = strchr(s->host, ':') != NULL;

    if (server_is_path(s)) {
        snprintf(text, SERVER_TEXT_MAX, "%s", s->host);
    } else {
        snprintf(text, SERVER_TEXT_MAX, is_ipv6 ? "[%s]:%s" : "%s:%s", s->host, s->port);
    }
    return text;
}

/* --- lists --- */

/* Quotes too: what puts a list into an environment variable may leave those around it. */
static const char separators[] = ",; \t\r\n\"'";

static bool is_number(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9') return false;
    }
    return text.len > 0;
}

static size_t count_of(struct bytes text, char c)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++) count += text.ptr[i] == (uint8_t) c;
    return count;
}

/* "host" and "[::1]"; what has a colon behind that names its port. */
static bool host_parse(struct bytes text, struct server *s)
{
    char with_port[sizeof s->host + sizeof s->port + 2];
    const bool bracketed = text.len > 0 && text.ptr[text.len - 1] == ']';

    if (text.len == 0 || text.len >= sizeof s->host || is_number(text)) return false;
    if (!bracketed && count_of(text, ':') > 0) return false;
    const int len = snprintf(with_port, sizeof with_port, "%.*s:%s", (int) text.len,
                             (const char *) text.ptr, SERVER_PORT_DEFAULT);

    return server_parse(bytes_of(with_port, (size_t) len), s);
}

/* What is wrong with a server that is none, for a person. */
static const char *mistake_of(struct bytes text)
{
    if (text.len >= 5 && memcmp(text.ptr, "unix:", 5) == 0) {
        return "a Unix socket address must be unix:/path, with at most 107 characters";
    }
    if (text.len >= 6 && memcmp(text.ptr, "local:", 6) == 0) {
        return "`local:` cannot be used in a list of addresses or outside the C and Lua "
               "libraries. Start a server with `tidelockd --dev --data DIR` and use its "
               "address instead";
    }
    if (memmem(text.ptr, text.len, "://", 3) != NULL) {
        return "remove the scheme (the part up to ://)";
    }
    if (is_number(text)) return "the host is missing: use host:port";
    if (memchr(text.ptr, '[', text.len) == NULL && count_of(text, ':') > 1) {
        return "put an IPv6 address in brackets: [::1]:7400";
    }
    return "use host:port, with a port from 1 to 65535";
}

static int refuse(char *why, struct bytes item, const char *mistake)
{
    snprintf(why, SERVERS_WHY_MAX, "'%s' is not a valid server address: %s",
             escape_text(item).text, mistake);
    return ERR_CONFIG;
}

/* "not an address": words behind each other, without a port or a comma, are a sentence. */
static bool is_in_sentence(const char *after)
{
    const char *next = after + strspn(after, " ");

    return next > after && strchr(separators, *next) == NULL;
}

int servers_parse_why(const char *text, struct servers *s, char why[SERVERS_WHY_MAX])
{
    static const char mark[] = "\xef\xbb\xbf"; /* of a file that says that it is UTF-8 */

    s->count = 0;
    if (text != NULL && strncmp(text, mark, sizeof mark - 1) == 0) text += sizeof mark - 1;
    for (; text != NULL && *(text += strspn(text, separators)) != '\0';) {
        const struct bytes item = bytes_of(text, strcspn(text, separators));

        if (s->count == SERVERS_MAX) {
            return refuse(why, item,
                          "the list has more than 64 servers: shorten it; the client "
                          "discovers the other servers");
        }
        if (!server_parse(item, &s->at[s->count]) &&
            (is_in_sentence(text + item.len) || !host_parse(item, &s->at[s->count]))) {
            return refuse(why, item, mistake_of(item));
        }
        s->count++;
        text += item.len;
    }
    if (s->count > 0) return 0;
    snprintf(why, SERVERS_WHY_MAX, "no server specified: pass at least one, as host:port");
    return ERR_CONFIG;
}

int servers_parse(const char *text, struct servers *s)
{
    char why[SERVERS_WHY_MAX];

    return servers_parse_why(text, s, why);
}

void servers_shuffle(struct servers *s, struct rng *r)
{
    for (size_t i = s->count; i > 1; i--) {
        const size_t other = rng_below(r, i);
        const struct server kept = s->at[i - 1];

        s->at[i - 1] = s->at[other];
        s->at[other] = kept;
    }
}

size_t servers_find(const struct servers *s, const struct server *wanted)
{
    size_t i = 0;

    while (i < s->count && !server_equal(&s->at[i], wanted)) i++;
    return i;
}

/* --- members --- */

/* The address "any" tells a server where to listen, and a client nothing. */
static bool is_wildcard(const char *host)
{
    struct in_addr four;
    struct in6_addr six;

    if (inet_pton(AF_INET, host, &four) == 1) return four.s_addr == INADDR_ANY;
    return inet_pton(AF_INET6, host, &six) == 1 && IN6_IS_ADDR_UNSPECIFIED(&six);
}

static bool has_address(const struct learnt_server *m)
{
    return m->server.host[0] != '\0';
}

void learnt_add(struct learnt *m, uint64_t id, struct bytes address)
{
    struct learnt_server *new = &m->at[m->count];

    if (m->count == NODES_MAX) return;
    m->count++;
    *new = (struct learnt_server){ .id = id };
    if (!server_parse(address, &new->server) || server_is_path(&new->server) ||
        is_wildcard(new->server.host)) {
        new->server = (struct server){ 0 };
    }
}

static const struct learnt_server *member_of_id(const struct learnt *m, uint64_t id)
{
    for (size_t i = 0; i < m->count; i++) {
        if (m->at[i].id == id) return &m->at[i];
    }
    return NULL;
}

static bool learnt_has_address(const struct learnt *m)
{
    bool any = false;

    for (size_t i = 0; i < m->count; i++) any |= has_address(&m->at[i]);
    return any;
}

/* By id: the order in which a map comes means nothing. */
static bool learnt_equal(const struct learnt *a, const struct learnt *b)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct learnt_server *other = member_of_id(b, a->at[i].id);

        if (other == NULL || !server_equal(&a->at[i].server, &other->server)) return false;
    }
    return a->count == b->count;
}

bool learnt_merge(struct learnt *known, const struct learnt *named)
{
    struct learnt after = *named;

    if (!learnt_has_address(named)) return false;
    for (size_t i = 0; i < after.count; i++) {
        const struct learnt_server *before = member_of_id(known, after.at[i].id);

        if (!has_address(&after.at[i]) && before != NULL) after.at[i] = *before;
    }
    if (learnt_equal(known, &after)) return false;
    *known = after;
    return true;
}

void servers_add_learnt(struct servers *s, const struct learnt *m)
{
    for (size_t i = 0; i < m->count && s->count < SERVERS_MAX; i++) {
        const struct server *server = &m->at[i].server;

        if (!has_address(&m->at[i])) continue;
        if (servers_find(s, server) == s->count) s->at[s->count++] = *server;
    }
}
