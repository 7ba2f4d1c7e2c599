#include "cli/common/session_owners.h"

#include <stdlib.h>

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

static size_t count_of(const struct session_owners *w)
{
    return w->list.len / sizeof(struct owner);
}

static const struct owner *owner_at(const struct session_owners *w, size_t i)
{
    return (const struct owner *) (const void *) w->list.ptr + i;
}

static int by_session(const void *a, const void *b)
{
    const struct owner *x = a, *y = b;

    if (x->session != y->session) return x->session < y->session ? -1 : 1;
    return (x->address[0] == '\0') - (y->address[0] == '\0');
}

void session_owners_fetch(struct session_owners *w, const struct options *o)
{
    if (broadcast_receive(o, METHOD_SESSION_LIST, take_sessions, w) > 0)
        fetch_detached(w, o);
    if (count_of(w) > 0) qsort(w->list.ptr, count_of(w), sizeof(struct owner), by_session);
}

void session_owners_fini(struct session_owners *w)
{
    buf_fini(&w->list);
}

static const struct owner *owner_of(const struct session_owners *w, uint64_t session)
{
    size_t low = 0, high = count_of(w);

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (owner_at(w, middle)->session < session) low = middle + 1;
        else high = middle;
    }
    return low < count_of(w) && owner_at(w, low)->session == session ? owner_at(w, low)
                                                                     : NULL;
}

void session_owners_put(const struct session_owners *w, uint64_t session, struct buf *out)
{
    const struct owner *at = owner_of(w, session);

    if (at == NULL) return;
    buf_printf(out, " (%s%s%s", at->name, at->name[0] != '\0' ? " at " : "",
               at->address[0] != '\0' ? at->address : "not connected");
    if (at->user[0] != '\0') buf_printf(out, ", user %s", at->user);
    if (at->key != 0) buf_printf(out, ", key %llu", (unsigned long long) at->key);
    buf_put_u8(out, ')');
}

const char *session_owners_user(const struct session_owners *w, uint64_t session)
{
    const struct owner *at = owner_of(w, session);

    return at == NULL ? "" : at->user;
}

void session_owners_pack(const struct session_owners *w, uint64_t session, struct buf *out)
{
    const struct owner *at = owner_of(w, session);

    pack_cstr(out, "client");
    pack_cstr(out, at == NULL ? "" : at->name);
    pack_cstr(out, "user");
    pack_cstr(out, session_owners_user(w, session));
}

uint64_t session_owners_find(const struct session_owners *w, const char *name, size_t *at)
{
    while (*at < count_of(w)) {
        const struct owner *o = owner_at(w, (*at)++);

        if (o == owner_of(w, o->session) &&
            bytes_begin_with(bytes_str(o->name), bytes_str(name)))
            return o->session;
    }
    return 0;
}
