#include "cli/common/configured_servers.h"

#include <stdio.h>
#include <stdlib.h>

enum { VALUE_MAX = 4096, CLIENT_PORT = 7400, PEER_PORT = 7401, HOST_MAX = 256 };

struct server_entry {
    unsigned id; /* 0: the entry has none */
    char host[HOST_MAX];
    int port;
};

struct places {
    struct server_entry at[SERVERS_MAX];
    size_t count;
};

static void read_place(char *word, int default_port, struct server_entry *p)
{
    char *colon = strrchr(word, ':');

    p->port = default_port;
    if (colon != NULL && strchr(colon, ']') == NULL) {
        p->port = (int) strtol(colon + 1, NULL, 10);
        *colon = '\0';
    }
    snprintf(p->host, sizeof p->host, "%s", word);
}

/* Skips Unix sockets. A word of digits is the ID of the next address. */
static void read_places(setting_find_fn find, const char *key, int default_port,
                        struct places *out)
{
    char value[VALUE_MAX], *rest = NULL;
    unsigned id = 0;

    out->count = 0;
    if (!find(key, value, sizeof value)) return;
    for (char *word = strtok_r(value, ",= \t", &rest);
         word != NULL && out->count < SERVERS_MAX; word = strtok_r(NULL, ",= \t", &rest)) {
        if (word[strspn(word, "0123456789")] == '\0') {
            id = (unsigned) strtoul(word, NULL, 10);
        } else if (strncmp(word, "unix:", strlen("unix:")) != 0) {
            out->at[out->count].id = id;
            read_place(word, default_port, &out->at[out->count++]);
        }
    }
}

static void add(struct servers *out, const char *host, int port)
{
    const bool is_wildcard = strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0;
    char text[HOST_MAX + 16];
    struct server s;

    snprintf(text, sizeof text, "%.255s:%d", is_wildcard ? "127.0.0.1" : host, port);
    if (out->count == SERVERS_MAX || !server_parse(bytes_str(text), &s)) return;
    if (servers_find(out, &s) == out->count) out->at[out->count++] = s;
}

static void add_members(setting_find_fn find, int client_port, struct servers *out)
{
    struct places members, peer;
    char text[16] = "0";

    (void) find("id", text, sizeof text);
    read_places(find, "members", PEER_PORT, &members);
    read_places(find, "peer", PEER_PORT, &peer);
    const unsigned own_id = (unsigned) strtoul(text, NULL, 10);
    int peer_port = peer.count > 0 ? peer.at[0].port : PEER_PORT;

    for (size_t i = 0; i < members.count; i++) {
        if (members.at[i].id == own_id) peer_port = members.at[i].port;
    }
    for (size_t i = 0; i < members.count; i++) {
        const struct server_entry *m = &members.at[i];

        if (m->id != own_id) add(out, m->host, m->port + client_port - peer_port);
    }
}

bool configured_servers_guess(setting_find_fn find, struct servers *out)
{
    struct places own, join;

    *out = (struct servers){ 0 };
    read_places(find, "advertise", CLIENT_PORT, &own);
    if (own.count == 0) read_places(find, "client", CLIENT_PORT, &own);
    if (own.count == 0) return false;
    add(out, own.at[0].host, own.at[0].port);
    add_members(find, own.at[0].port, out);
    read_places(find, "join", CLIENT_PORT, &join);
    for (size_t i = 0; i < join.count; i++) add(out, join.at[i].host, join.at[i].port);
    return out->count > 0;
}
