#include "core/server/setup/config_values.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/escape.h"
#include "core/base/text.h"

enum { CONFIG_WORD_MAX = ADDRESS_TEXT_MAX + 8 }; /* "16=host:port" */

/* --- values --- */

char *config_trim(char *text)
{
    const struct bytes trimmed = text_trim(bytes_str(text));

    text += trimmed.ptr - (const uint8_t *) text;
    text[trimmed.len] = '\0';
    return text;
}

bool config_number_parse(const char *value, uint64_t min, uint64_t max, uint64_t *out)
{
    char *end;

    if (*value < '0' || *value > '9') return false;
    errno = 0;
    unsigned long long v = strtoull(value, &end, 10);
    if (errno != 0 || *end != '\0' || v < min || v > max) return false;
    *out = v;
    return true;
}

static bool set_text(const char *value, char *out, size_t size)
{
    if (*value == '\0' || strlen(value) >= size) return false;
    strcpy(out, value);
    return true;
}

/* True if the path has a ~ or $ that a shell would expand, and no such path exists. */
static bool is_unexpanded(const char *value)
{
    struct stat folder;

    return (value[0] == '~' || strchr(value, '$') != NULL) && stat(value, &folder) != 0;
}

/* True if the path ends with a semicolon, as in other servers' files, and does not exist. */
static bool is_ended(const char *value)
{
    struct stat folder;

    return value[0] != '\0' && value[strlen(value) - 1] == ';' && stat(value, &folder) != 0;
}

bool config_set_data(struct config *c, const char *value)
{
    return !is_unexpanded(value) && !is_ended(value) &&
           set_text(value, c->data, sizeof c->data);
}

bool config_set_archive(struct config *c, const char *value)
{
    return !is_unexpanded(value) && set_text(value, c->archive, sizeof c->archive);
}

void config_explain_path(const char *value, char text[CONFIG_EXPECTED_MAX])
{
    if (!is_unexpanded(value)) return;
    snprintf(text, CONFIG_EXPECTED_MAX,
             "cannot be %.100s, because ~ and $ are not expanded: write the full path",
             value);
}

void config_explain_data(const char *value, char text[CONFIG_EXPECTED_MAX])
{
    if (is_ended(value)) {
        snprintf(text, CONFIG_EXPECTED_MAX,
                 "cannot be %.100s: remove the semicolon at "
                 "the end of the line",
                 value);
    }
    config_explain_path(value, text);
}

bool config_set_zone(struct config *c, const char *value)
{
    return zone_is_valid(bytes_str(value)) &&
           set_text(value, c->placement.zone, sizeof c->placement.zone);
}

bool config_set_cluster(struct config *c, const char *value)
{
    for (const char *at = value; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') return false;
    }
    c->cluster_given = true;
    return set_text(value, c->cluster, sizeof c->cluster);
}

/* Parses "unix:/path". Spaces are rejected, so that the path fits into a server list. */
static bool path_parse(const char *text, char path[LISTENER_PATH_MAX])
{
    if (strncmp(text, "unix:/", 6) != 0 || strpbrk(text, " \t") != NULL) return false;
    return set_text(text + 5, path, LISTENER_PATH_MAX);
}

/* One address, one Unix socket, or both. */
static bool set_places(const char *value, struct address *address,
                       char path[LISTENER_PATH_MAX])
{
    char text[ADDRESS_TEXT_MAX + LISTENER_PATH_MAX + 8];

    memset(address, 0, sizeof *address);
    path[0] = '\0';
    if (!set_text(value, text, sizeof text)) return false;
    for (char *at = text, *comma; at != NULL; at = comma) {
        comma = strchr(at, ',');
        if (comma != NULL) *comma++ = '\0';
        at = config_trim(at);
        if (*at == '\0') continue;
        const bool is_path = strncmp(at, "unix:", 5) == 0;
        const bool given = is_path ? path[0] != '\0' : address_given(address);

        if (given) return false;
        if (is_path ? !path_parse(at, path) : address_parse(at, address) != 0) return false;
    }
    return path[0] != '\0' || address_given(address);
}

bool config_set_client(struct config *c, const char *value)
{
    return set_places(value, &c->client, c->client_path);
}

bool config_set_admin(struct config *c, const char *value)
{
    c->admin_given = true;
    if (strcmp(value, "off") != 0) return set_places(value, &c->admin, c->admin_path);
    c->admin = (struct address){ 0 };
    c->admin_path[0] = '\0';
    return true;
}

bool config_set_admin_inside(struct config *c, const char *value)
{
    c->admin_inside_all = strcmp(value, "all") == 0;
    return c->admin_inside_all || strcmp(value, "loopback") == 0;
}

bool config_set_http_api(struct config *c, const char *value)
{
    if (strcmp(value, "all") == 0) c->http_api = HTTP_API_ALL;
    else c->http_api = strcmp(value, "off") == 0 ? HTTP_API_OFF : HTTP_API_AUTO;
    return c->http_api != HTTP_API_AUTO || strcmp(value, "auto") == 0;
}

bool config_set_zookeeper(struct config *c, const char *value)
{
    return address_parse(value, &c->zookeeper) == 0;
}

bool config_set_sasl_users(struct config *c, const char *value)
{
    return !is_unexpanded(value) &&
           set_text(value, c->zookeeper_sasl_users, sizeof c->zookeeper_sasl_users);
}

bool config_set_client_mode(struct config *c, const char *value)
{
    char *end;
    const unsigned long mode = strtoul(value, &end, 8);

    if (*value < '0' || *value > '7' || *end != '\0' || mode > 0777) return false;
    c->client_mode = (uint32_t) mode;
    return true;
}

bool config_set_advertise(struct config *c, const char *value)
{
    return address_parse_or(value, ADDRESS_CLIENT_PORT, &c->advertise) == 0 &&
           c->advertise.port != 0;
}

bool config_set_peer(struct config *c, const char *value)
{
    return address_parse_or(value, ADDRESS_PEER_PORT, &c->peer) == 0 && c->peer.port != 0;
}

bool config_set_advertise_peer(struct config *c, const char *value)
{
    return address_parse_or(value, ADDRESS_PEER_PORT, &c->advertise_peer) == 0 &&
           c->advertise_peer.port != 0 && !address_is_everywhere(&c->advertise_peer);
}

/* --- lists --- */

/* Copies the next word of a list, or "" at its end. Returns false if it is too long. */
static bool word_next(const char **at, char word[CONFIG_WORD_MAX])
{
    static const char between[] = ", \t\r\n";
    size_t len;

    *at += strspn(*at, between);
    len = strcspn(*at, between);
    if (len >= CONFIG_WORD_MAX) return false;
    memcpy(word, *at, len);
    word[len] = '\0';
    *at += len;
    return true;
}

/* Copies the next member as "id=host:port", without any spaces around the equals sign. */
static bool member_next(const char **at, char entry[CONFIG_WORD_MAX])
{
    char rest[CONFIG_WORD_MAX];

    if (!word_next(at, entry)) return false;
    while (entry[0] != '\0' && entry[strlen(entry) - 1] == '=') {
        if (!word_next(at, rest) || rest[0] == '\0') return false;
        if (strlen(entry) + strlen(rest) >= CONFIG_WORD_MAX) return false;
        strcat(entry, rest);
    }
    const char *next = *at + strspn(*at, " \t");

    if (strchr(entry, '=') != NULL || *next != '=') return true;
    *at = next + 1;
    if (!word_next(at, rest) || strlen(entry) + strlen(rest) + 1 >= CONFIG_WORD_MAX) {
        return false;
    }
    strcat(strcat(entry, "="), rest);
    return true;
}

/* Parses one "id=host:port". A repeated ID or address is rejected, because it could cost the
 * quorum. */
static bool member_set(struct config *c, char *entry)
{
    struct address address;
    char *equals = strchr(entry, '=');
    uint64_t id;

    if (equals == NULL) return false;
    *equals = '\0';
    const bool sound = config_number_parse(entry, 1, NODES_MAX, &id) &&
                       !address_given(&c->members[id - 1]) &&
                       address_parse_or(equals + 1, ADDRESS_PEER_PORT, &address) == 0 &&
                       address.port != 0;

    *equals = '=';
    for (uint32_t i = 0; sound && i < NODES_MAX; i++) {
        if (address_equal(&c->members[i], &address)) return false;
    }
    if (!sound) return false;
    c->members[id - 1] = address;
    c->members_count++;
    return true;
}

/* On failure, `entry` holds the invalid entry. */
static bool members_read(struct config *c, const char *value, char entry[CONFIG_WORD_MAX])
{
    memset(c->members, 0, sizeof c->members);
    c->members_count = 0;
    c->members_given = true;
    for (;;) {
        if (!member_next(&value, entry)) return false;
        if (entry[0] == '\0') return c->members_count > 0;
        if (!member_set(c, entry)) return false;
    }
}

bool config_members_parse(struct config *c, const char *value)
{
    char entry[CONFIG_WORD_MAX];

    return members_read(c, value, entry);
}

void config_explain_members(const char *value, char text[CONFIG_EXPECTED_MAX])
{
    char entry[CONFIG_WORD_MAX];
    struct config *c = mem_zalloc(sizeof *c);
    uint32_t count = 0;

    const bool sound = members_read(c, value, entry);
    const struct escaped_text wrong = escape_text(bytes_str(entry));

    free(c);
    for (const char *at = value; (at = strchr(at, '=')) != NULL; at++) count++;
    if (!sound && count > NODES_MAX) {
        snprintf(
            text, CONFIG_EXPECTED_MAX,
            "has too many entries (%u; the limit is %u): list only the servers (usually "
            "three or five), not the clients",
            (unsigned) count, (unsigned) NODES_MAX);
    } else if (!sound && entry[0] != '\0') {
        snprintf(text + strlen(text), CONFIG_EXPECTED_MAX - strlen(text), ", not '%.100s'",
                 wrong.text);
    }
}

bool config_set_join(struct config *c, const char *value)
{
    char word[CONFIG_WORD_MAX], text[ADDRESS_TEXT_MAX];
    struct address address;
    size_t len = 0;

    c->join[0] = '\0';
    while (word_next(&value, word)) {
        if (word[0] == '\0') return len > 0;
        if (address_parse_or(word, ADDRESS_CLIENT_PORT, &address) != 0) return false;
        if (address.port == 0) return false;
        address_format(&address, text);
        if (len + strlen(text) + 1 >= sizeof c->join) return false;
        len += (size_t) snprintf(c->join + len, sizeof c->join - len, "%s%s",
                                 len > 0 ? "," : "", text);
    }
    return false;
}

bool config_set_bootstrap(struct config *c, const char *value)
{
    c->found_or_join = strcasecmp(value, "auto") == 0;
    return c->found_or_join || strcasecmp(value, "new") == 0;
}

bool config_set_tls(struct config *c, const char *value)
{
    return !is_unexpanded(value) && set_text(value, c->tls, sizeof c->tls);
}

bool config_set_tls_peers(struct config *c, const char *value)
{
    return set_text(value, c->tls_peers, sizeof c->tls_peers);
}

bool config_set_access(struct config *c, const char *value)
{
    static const char *const names[] = { "open", "permissive", "closed" };

    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcasecmp(value, names[i]) != 0) continue;
        c->access = (enum access_mode) i;
        c->access_given = true;
        c->is_watching = c->access == ACCESS_WATCH;
        return true;
    }
    return false;
}

bool config_set_audit(struct config *c, const char *value)
{
    c->audit_writes = strcasecmp(value, "writes") == 0;
    return c->audit_writes || strcasecmp(value, "admin") == 0;
}

bool config_set_log_level(struct config *c, const char *value)
{
    static const char *const names[] = { "error", "warn", "info", "debug" };

    for (unsigned i = 0; i < 4; i++) {
        if (strcasecmp(value, names[i]) != 0) continue;
        c->log_level = (enum log_level) i;
        return true;
    }
    return false;
}
