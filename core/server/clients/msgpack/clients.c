#include "core/server/clients/msgpack/clients.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/protocol.h"
#include "core/server/clients/watches.h"
#include "core/server/net/address.h"
#include "core/session/session.h"

enum { PAGE_CLIENTS = 1000, PAGE_SESSIONS = 1000 };

/* --- names --- */

void clients_name(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out)
{
    const struct bytes name = values->CLIENT_NAME.name.bytes;

    for (size_t i = 0; i < name.len; i++) {
        if (name.ptr[i] > ' ' && name.ptr[i] < 0x7f && name.len < sizeof c->name) continue;
        rpc_error(
            out, msgid, ERR_BAD_PARAMS,
            "a client name must have at most 63 printable ASCII characters and no spaces");
        return;
    }
    memcpy(c->name, name.ptr, name.len);
    c->name[name.len] = '\0';
    rpc_response_begin(out, msgid);
    pack_nil(out);
}

/* --- lists --- */

static void put_who(struct conn *c, struct buf *out)
{
    char address[ADDRESS_TEXT_MAX];

    address_of_caller(&c->stream, address);
    put_str(out, "name", c->name);
    put_str(out, "address", address);
}

/* Returns the connection's key number, or 0 if it did not authenticate with a key or a
 * user's certificate. */
static uint64_t key_of(const struct conn *c)
{
    return c->who.key >= PRINCIPAL_KEYS_FIRST ? c->who.key : 0;
}

static void put_client(struct conn *c, struct buf *out)
{
    const uint64_t now_ms = uv_now(c->service->loop);

    pack_map(out, 13);
    put_uint(out, "number", c->number);
    put_who(c, out);
    put_str(out, "user", c->who.key == PRINCIPAL_UNCHECKED ? "" : c->who.name);
    put_uint(out, "key", key_of(c));
    put_str(out, "wire", c->wire->name);
    put_uint(out, "connected_ms", now_ms - c->opened_ms);
    put_uint(out, "requests", c->asked_count);
    put_uint(out, "pending", c->jobs);
    put_uint(out, "work", conn_spent_us(c));
    put_uint(out, "sent_bytes", c->out.written);
    put_uint(out, "unread_bytes", out_queued(&c->out));
    put_uint(out, "watches", watches_count(c));
}

static struct conn *following(struct conn *c)
{
    struct list *next = c->member.next;

    return next == &c->service->conns ? NULL : CONTAINER_OF(next, struct conn, member);
}

/* Connections are listed in the order in which they were accepted. */
static struct conn *next_of(struct service *s, uint64_t after)
{
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->number > after && !c->closing) return c;
    }
    return NULL;
}

static void put_page(struct buf *out, uint32_t msgid, uint32_t node, const char *name,
                     struct list_out *list, uint64_t more)
{
    rpc_response_begin(out, msgid);
    pack_map(out, 2 + (more != 0));
    put_uint(out, "node", node);
    put_list(out, name, list);
    if (more != 0) put_uint(out, "next", more);
}

void clients_list(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out)
{
    struct service *s = c->service;
    struct conn *at = next_of(s, values->CLIENT_LIST.after.number);
    struct list_out list = { 0 };
    uint64_t last = 0;

    for (; at != NULL && list.count < PAGE_CLIENTS; at = following(at)) {
        if (at->closing) continue;
        put_client(at, &list.items);
        last = at->number;
        list.count++;
    }
    put_page(out, msgid, s->config->id, "clients", &list, at == NULL ? 0 : last);
}

static void put_session(struct service *s, uint64_t id, struct buf *out)
{
    put_uint(out, "id", id);
    pack_cstr(out, "user");
    pack_str(out, session_user(driver_view(s->driver), id));
}

/* Lists the sessions in the applied state, including sessions that are attached to no
 * connection. */
static void put_all_sessions(struct service *s, uint32_t msgid, uint64_t after,
                             struct buf *out)
{
    struct kv_view *view = driver_view(s->driver);
    struct list_out list = { 0 };
    struct session session;
    enum kv_step step = KV_FOUND;

    for (uint32_t seen = 0; seen < PAGE_SESSIONS && step == KV_FOUND; seen++) {
        step = session_next_step(view, &after);
        if (step != KV_FOUND || !session_read(view, after, &session)) continue;
        pack_map(&list.items, 3);
        put_uint(&list.items, "key", session_key(view, after));
        put_session(s, after, &list.items);
        list.count++;
    }
    put_page(out, msgid, s->config->id, "sessions", &list, step == KV_NONE ? 0 : after);
}

/* All sessions of a connection go on the same page. A connection has at most CONN_SESSIONS_MAX
 * sessions. */
static void put_attached_sessions(struct service *s, uint32_t msgid, uint64_t after,
                                  struct buf *out)
{
    struct conn *at = next_of(s, after);
    struct list_out list = { 0 };
    uint64_t last = 0;

    for (uint32_t seen = 0; at != NULL && seen < PAGE_SESSIONS; at = following(at)) {
        last = at->number;
        LIST_EACH(link, &at->sessions)
        {
            const uint64_t id = CONTAINER_OF(link, struct attachment, by_conn)->session;
            struct session session;

            seen++;
            /* Skip sessions that have ended. They stay attached until the client notices. */
            if (id <= driver_zxid(s->driver) &&
                !session_read(driver_view(s->driver), id, &session))
                continue;
            pack_map(&list.items, 5);
            put_uint(&list.items, "key", key_of(at));
            put_session(s, id, &list.items);
            put_who(at, &list.items);
            list.count++;
        }
    }
    put_page(out, msgid, s->config->id, "sessions", &list, at == NULL ? 0 : last);
}

void clients_sessions(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                      struct buf *out)
{
    const uint64_t after = values->SESSION_LIST.after.number;

    if (values->SESSION_LIST.all.number != 0)
        put_all_sessions(c->service, msgid, after, out);
    else put_attached_sessions(c->service, msgid, after, out);
}
