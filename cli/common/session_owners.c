#include "cli/common/session_owners.h"

#include <stdio.h>

#include "cli/common/broadcast.h"
#include "cli/common/report.h"

struct owner {
    uint64_t session;
    char name[64], address[SERVER_TEXT_MAX];
};

static void take_sessions(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "sessions");
    struct session_owners *w = ctx;

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const msgpack_object *from = &list->via.array.ptr[i];
        const struct bytes name = rpc_bytes(rpc_member(from, "name"));
        const struct bytes address = rpc_bytes(rpc_member(from, "address"));
        struct owner owner = { .session = rpc_uint(rpc_member(from, "id"), 0) };
        snprintf(owner.name, sizeof owner.name, "%.*s", (int) name.len,
                 (const char *) name.ptr);
        snprintf(owner.address, sizeof owner.address, "%.*s", (int) address.len,
                 (const char *) address.ptr);
        buf_put(&w->list, &owner, sizeof owner);
    }
}

void session_owners_fetch(struct session_owners *w, const struct options *o)
{
    (void) broadcast_receive(o, METHOD_SESSION_LIST, take_sessions, w);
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
        buf_printf(out, " (%s%s%s)", at[i].name, at[i].name[0] != '\0' ? " at " : "",
                   at[i].address);
        return;
    }
}
