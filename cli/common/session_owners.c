#include "cli/common/session_owners.h"

#include <stdio.h>

#include "cli/common/broadcast.h"
#include "cli/common/report.h"

enum { ASK_MS = 2000 };

struct owner {
    uint64_t session, key;
    char user[72], name[64], address[SERVER_TEXT_MAX];
};

static void take_sessions(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "sessions");
    struct session_owners *w = ctx;

    w->next = rpc_uint(rpc_member(result, "next"), 0);
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const msgpack_object *from = &list->via.array.ptr[i];
        const struct bytes name = rpc_bytes(rpc_member(from, "name"));
        const struct bytes address = rpc_bytes(rpc_member(from, "address"));
        const struct bytes user = rpc_bytes(rpc_member(from, "user"));
        struct owner owner = { .session = rpc_uint(rpc_member(from, "id"), 0),
                               .key = rpc_uint(rpc_member(from, "key"), 0) };
        snprintf(owner.user, sizeof owner.user, "%.*s", (int) user.len,
                 user.len > 0 ? (const char *) user.ptr : "");
        snprintf(owner.name, sizeof owner.name, "%.*s", (int) name.len,
                 (const char *) name.ptr);
        snprintf(owner.address, sizeof owner.address, "%.*s", (int) address.len,
                 (const char *) address.ptr);
        buf_put(&w->list, &owner, sizeof owner);
    }
}

static int ask_page(struct session_owners *w, struct remote *remote)
{
    struct client_request request = { .method = METHOD_SESSION_LIST, .options_count = 3 };
    struct buf options = { 0 };

    pack_cstr(&options, "all");
    pack_bool(&options, true);
    pack_cstr(&options, "optional");
    pack_bool(&options, true);
    pack_cstr(&options, "after");
    pack_uint(&options, w->next);
    request.options = buf_bytes(&options);
    const int code = remote_ask(remote, &request, ASK_MS, take_sessions, w);

    buf_fini(&options);
    return code;
}

/* A holder whose client has disappeared still has a user. */
static void fetch_detached(struct session_owners *w, const struct options *o)
{
    struct remote remote;

    if (remote_open(&remote, o, 0) != 0) return;
    w->next = 0;
    while (ask_page(w, &remote) == 0 && w->next != 0) continue;
    remote_close(&remote);
}

void session_owners_fetch(struct session_owners *w, const struct options *o)
{
    if (broadcast_receive(o, METHOD_SESSION_LIST, take_sessions, w) > 0)
        fetch_detached(w, o);
}

void session_owners_fini(struct session_owners *w)
{
    buf_fini(&w->list);
}

void session_owners_put(const struct session_owners *w, uint64_t session, struct buf *out)
{
    const struct owner *at = (const struct owner *) (const void *) w->list.ptr;

    for (size_t i = 0; i < w->list.len / sizeof *at; i++) {
        if (at[i].session != session) continue;
        buf_printf(out, " (%s%s%s", at[i].name, at[i].name[0] != '\0' ? " at " : "",
                   at[i].address[0] != '\0' ? at[i].address : "not connected");
        if (at[i].user[0] != '\0') buf_printf(out, ", user %s", at[i].user);
        if (at[i].key != 0) buf_printf(out, ", key %llu", (unsigned long long) at[i].key);
        buf_put_u8(out, ')');
        return;
    }
}
