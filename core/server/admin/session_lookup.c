#include "core/server/admin/session_lookup.h"

#include <stdlib.h>

#include "core/base/level.h"
#include "core/server/admin/note_kinds.h"
#include "core/server/clients/attached.h"
#include "core/server/peers/notes.h"

static bool find_here(const struct service *s, uint64_t session, struct session_client *out)
{
    struct conn *c = attached_conn(s, session);

    if (c == NULL || c->closing) return false;
    *out = (struct session_client){ .session = session, .server = s->config->id };
    static_assert(sizeof out->name == sizeof c->name, "a client's name fits");
    memcpy(out->name, c->name, sizeof out->name);
    address_of_caller(&c->stream, out->address);
    return true;
}

void session_lookup_start(struct session_lookup *l, const struct service *s,
                          uint64_t number, struct bytes sessions, nodes_set servers)
{
    struct buf note = { 0 };

    l->number = number;
    if (sessions.len == 0) return;
    l->pending = servers & ~node_bit(s->config->id);
    buf_put_u8(&note, NOTE_FIND_SESSIONS);
    buf_put_uint(&note, number);
    buf_put_bytes_raw(&note, sessions);
    peer_notes_send(driver_peers(s->driver), l->pending, buf_bytes(&note));
    buf_fini(&note);
}

void session_lookup_fini(struct session_lookup *l)
{
    buf_fini(&l->found);
    *l = (struct session_lookup){ 0 };
}

void session_lookup_respond(const struct service *s, uint32_t from, struct bytes request)
{
    struct reader r = reader_of(request);
    struct session_client client;
    struct buf note = { 0 };

    buf_put_u8(&note, NOTE_FOUND_SESSIONS);
    buf_put_uint(&note, read_uint(&r));
    for (int i = 0; i < LOOKUP_SESSIONS_MAX && reader_left(&r) > 0; i++) {
        if (!find_here(s, read_uint(&r), &client)) continue;
        buf_put_uint(&note, client.session);
        buf_put_bytes(&note, bytes_str(client.name));
        buf_put_bytes(&note, bytes_str(client.address));
    }
    peer_notes_send(driver_peers(s->driver), node_bit(from), buf_bytes(&note));
    buf_fini(&note);
}

static int by_session(const void *a, const void *b)
{
    const struct session_client *x = a, *y = b;

    return (x->session > y->session) - (x->session < y->session);
}

static size_t found_count(const struct session_lookup *l)
{
    return l->found.len / sizeof(struct session_client);
}

/* `out` is zeroed. */
static void read_text(struct reader *r, char *out, size_t size)
{
    const struct bytes text = read_bytes(r, size - 1);

    if (text.len > 0) memcpy(out, text.ptr, text.len);
}

void session_lookup_receive(struct session_lookup *l, uint32_t from, struct bytes response)
{
    struct reader r = reader_of(response);

    if (read_uint(&r) != l->number || (l->pending & node_bit(from)) == 0) return;
    l->pending &= ~node_bit(from);
    while (reader_left(&r) > 0 && found_count(l) < LOOKUP_SESSIONS_MAX) {
        struct session_client client = { .session = read_uint(&r), .server = from };

        read_text(&r, client.name, sizeof client.name);
        read_text(&r, client.address, sizeof client.address);
        if (!r.bad) buf_put(&l->found, &client, sizeof client);
    }
    if (l->found.len > 0)
        qsort(l->found.ptr, found_count(l), sizeof(struct session_client), by_session);
}

bool session_lookup_find(const struct session_lookup *l, const struct service *s,
                         uint64_t session, struct session_client *client)
{
    const struct session_client key = { .session = session };

    if (find_here(s, session, client)) return true;
    if (l->found.len == 0) return false;
    const struct session_client *found =
        bsearch(&key, l->found.ptr, found_count(l), sizeof key, by_session);

    if (found != NULL) *client = *found;
    return found != NULL;
}
