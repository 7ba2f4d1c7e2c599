#include "cli/import_export/zookeeper_address.h"

#include <ctype.h>
#include <stdio.h>

#include "cli/common/options.h"

static struct bytes trim(struct bytes s)
{
    while (s.len > 0 && isspace(s.ptr[0])) s = bytes_of(s.ptr + 1, s.len - 1);
    while (s.len > 0 && isspace(s.ptr[s.len - 1])) s.len--;
    return s;
}

static const char *parse_server(struct bytes text, struct zookeeper_server *server)
{
    size_t host_len = text.len;
    uint64_t port;

    while (host_len > 0 && text.ptr[host_len - 1] != ':' && text.ptr[host_len - 1] != ']') {
        host_len--;
    }
    const bool has_port = host_len > 0 && text.ptr[host_len - 1] == ':';
    const struct bytes digits =
        has_port ? bytes_of(text.ptr + host_len, text.len - host_len) : BYTES_LIT("2181");
    struct bytes host = bytes_of(text.ptr, has_port ? host_len - 1 : text.len);

    if (host.len >= 2 && host.ptr[0] == '[' && host.ptr[host.len - 1] == ']') {
        host = bytes_of(host.ptr + 1, host.len - 2);
    }
    if (host.len == 0 || host.len >= sizeof server->host) {
        return "a host name must have 1 to 255 bytes";
    }
    memcpy(server->host, host.ptr, host.len);
    if (digits.len < sizeof server->port) memcpy(server->port, digits.ptr, digits.len);
    return options_read_number(server->port, 1, UINT16_MAX, &port)
               ? NULL
               : "a port must be a number from 1 to 65535";
}

const char *zookeeper_address_parse(const char *text, struct zookeeper_address *a)
{
    const size_t servers_len = strcspn(text, "/");

    memset(a, 0, sizeof *a);
    a->chroot = trim(bytes_str(text + servers_len));
    if (a->chroot.len > 0 && a->chroot.ptr[a->chroot.len - 1] == '/') a->chroot.len--;
    if (strchr(text + servers_len, ',') != NULL &&
        strchr(text + servers_len, ':') != NULL) {
        return "the path prefix (chroot) must appear only once, after the last server";
    }
    for (struct bytes rest = bytes_of(text, servers_len); rest.len > 0;) {
        const struct bytes server = trim(bytes_cut(&rest, ','));

        if (server.len == 0) continue;
        if (a->count == ZOOKEEPER_SERVERS_MAX) return "more than 64 servers are listed";
        const char *why = parse_server(server, &a->servers[a->count++]);

        if (why != NULL) return why;
    }
    return a->count == 0 ? "no server address is listed" : NULL;
}
