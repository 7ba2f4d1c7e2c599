#include "cli/common/session_owners.h"

#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"

enum { ASK_MS = 2000 };

struct owner {
    uint64_t session, key;
    char user[72], name[64], address[SERVER_TEXT_MAX];
};

static void take_sessions(void *ctx, const msgpack_object *result)
{
    struct session_owners *w = ctx;

    w->next = field_uint(result, "next");
    for (struct items each = field_items(result, "sessions"); items_next(&each);) {
        struct owner owner = { .session = field_uint(each.item, "id"),
                               .key = field_uint(each.item, "key") };

        field_copy(owner.user, sizeof owner.user, each.item, "user");
        field_copy(owner.name, sizeof owner.name, each.item, "name");
        field_copy(owner.address, sizeof owner.address, each.item, "address");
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

/* Fetches the users of disconnected sessions, because those sessions can still hold locks. */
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
