#include "core/tls/names.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#include "core/base/escape.h"

bool tls_names_next(const char **list, struct bytes *entry)
{
    const char *at = *list + strspn(*list, ", \t");

    *entry = bytes_of(at, strcspn(at, ", \t"));
    *list = at + entry->len;
    return entry->len > 0;
}

size_t tls_name_address(struct bytes entry, uint8_t address[16])
{
    char text[INET6_ADDRSTRLEN];

    if (entry.len > 2 && entry.ptr[0] == '[' && entry.ptr[entry.len - 1] == ']') {
        entry = bytes_of(entry.ptr + 1, entry.len - 2);
    }
    if (entry.len == 0 || entry.len >= sizeof text) return 0;
    memcpy(text, entry.ptr, entry.len);
    text[entry.len] = '\0';
    if (inet_pton(AF_INET, text, address) == 1) return 4;
    return inet_pton(AF_INET6, text, address) == 1 ? 16 : 0;
}

static bool is_wildcard(struct bytes entry)
{
    return bytes_begin_with(entry, BYTES_LIT("*."));
}

static bool is_dns_name(struct bytes entry)
{
    size_t label_len = 0;

    for (size_t i = is_wildcard(entry) ? 2 : 0; i < entry.len; i++) {
        const uint8_t c = entry.ptr[i];

        if (c == '.' ? label_len == 0 : c > '~' || (!isalnum(c) && c != '-' && c != '_')) {
            return false;
        }
        label_len = c == '.' ? 0 : label_len + 1;
    }
    return label_len > 0;
}

/* HOST:PORT and OpenSSL's notation, such as DNS:HOST, have the form of a URI but are meant
 * as something else. URIs are compared exactly, so a star in one is a mistake as well. */
static bool is_uri(struct bytes entry)
{
    const struct bytes scheme = bytes_cut(&entry, ':');
    bool is_port = true;

    for (size_t i = 0; i < entry.len; i++) {
        if (entry.ptr[i] == '*' || entry.ptr[i] > '~') return false;
        is_port = is_port && isdigit(entry.ptr[i]);
    }
    return !is_port && is_dns_name(scheme) && islower(scheme.ptr[0]);
}

enum tls_name_kind tls_name_kind_of(struct bytes entry)
{
    uint8_t address[16];

    if (tls_name_address(entry, address) > 0) return TLS_NAME_IP;
    if (is_dns_name(entry)) return TLS_NAME_DNS;
    return is_uri(entry) ? TLS_NAME_URI : TLS_NAME_INVALID;
}

bool tls_names_check(const char *list, char *why, size_t why_size)
{
    struct bytes entry;

    while (tls_names_next(&list, &entry)) {
        if (tls_name_kind_of(entry) != TLS_NAME_INVALID) continue;
        snprintf(why, why_size,
                 "tls-peers: '%s' can never match a certificate: list DNS names, IP "
                 "addresses or URIs, without a port or a netmask. A wildcard (*) is "
                 "allowed only as the first label of a DNS name",
                 escape_text(entry).text);
        return false;
    }
    return true;
}

static bool address_matches(struct bytes entry, struct bytes name)
{
    uint8_t a[16], b[16];
    const size_t len = tls_name_address(entry, a);

    return len > 0 && tls_name_address(name, b) == len && memcmp(a, b, len) == 0;
}

/* "*.a.b" also matches a certificate that has the same wildcard. */
static bool dns_name_matches(struct bytes entry, struct bytes name)
{
    if (entry.len > 2 && is_wildcard(entry)) {
        const uint8_t *dot = name.len == 0 ? NULL : memchr(name.ptr, '.', name.len);

        if (dot == NULL || dot == name.ptr) return false;
        entry = bytes_of(entry.ptr + 1, entry.len - 1);
        name = bytes_of(dot, name.len - (size_t) (dot - name.ptr));
    }
    return entry.len == name.len &&
           strncasecmp((const char *) entry.ptr, (const char *) name.ptr, name.len) == 0;
}

bool tls_names_match(const char *list, enum tls_name_kind kind, struct bytes name)
{
    struct bytes entry;

    while (tls_names_next(&list, &entry)) {
        if (kind == TLS_NAME_URI && bytes_equal(entry, name)) return true;
        if (kind == TLS_NAME_IP && address_matches(entry, name)) return true;
        if (kind == TLS_NAME_DNS && dns_name_matches(entry, name)) return true;
    }
    return false;
}
