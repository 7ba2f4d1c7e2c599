#include "core/client/mirror.h"

#include "core/base/check.h"

enum {
    PAUSE_MS_MIN = 100, /* before a reload; it doubles until a copy is confirmed */
    PAUSE_MS_MAX = 60000,
    READABLE_MAX = 4096,
};

void mirror_discard(tl_mirror *m, int problem)
{
    struct client_core *core = m->object.client->core;
    const uint64_t now_ms = client_now_ms();

    if (m->confirmation != 0) client_core_cancel(core, m->confirmation);
    if (m->check != 0) client_core_cancel(core, m->check);
    if (m->watch != 0) (void) client_core_unwatch(core, now_ms, m->watch);
    m->watch = m->confirmation = m->check = m->since = m->refresh_ms = m->expires_ms = 0;
    m->loaded = m->sees_all = false;
    mirror_tree_clear(&m->nodes);
    mirror_tree_clear(&m->readable);
    m->problem = problem;
    if (problem == ERR_UNREACHABLE) return; /* reconnection has its own pauses */
    m->pause_ms = m->pause_ms == 0 ? PAUSE_MS_MIN : 2 * m->pause_ms;
    if (m->pause_ms > PAUSE_MS_MAX) m->pause_ms = PAUSE_MS_MAX;
    m->retry_ms = now_ms + m->pause_ms;
}

static void enforce_limit(tl_mirror *m)
{
    if (m->nodes.bytes + m->readable.bytes > m->max_bytes ||
        m->readable.table.count > READABLE_MAX) {
        mirror_tree_clear(&m->readable);
    }
    if (m->nodes.bytes > m->max_bytes) mirror_discard(m, ERR_TOO_LARGE);
}

/* Sends the request, and frees its buffers. */
static uint64_t send_take(tl_mirror *m, struct client_request request, struct buf *params,
                          struct buf *options)
{
    tl_client *c = m->object.client;

    request.params = buf_bytes(params);
    request.options = buf_bytes(options);
    request.args_count = 1;
    request.ctx = m;
    const uint64_t handle = client_core_request(c->core, client_now_ms(), &request);

    buf_fini(params);
    buf_fini(options);
    turn_wake(c);
    return handle;
}

/* --- confirmation --- */

static void confirm(tl_mirror *m);

/* The code for the only watch of a `watch.many`. If the server accepted it, the original is gone. */
static int refusal_in(const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "refused");

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY || list->via.array.size == 0) {
        return ERR_LAGGED;
    }
    const msgpack_object *entry = list->via.array.ptr;

    if (entry->type != MSGPACK_OBJECT_ARRAY || entry->via.array.size < 2)
        return ERR_BAD_MESSAGE;
    return (int) rpc_int(&entry->via.array.ptr[1], ERR_BAD_MESSAGE);
}

static void on_confirmation(void *ctx, int code, const char *message,
                            const msgpack_object *result)
{
    tl_mirror *m = ctx;
    const int refusal = code == 0 ? refusal_in(result) : code;

    (void) message;
    m->confirmation = 0;
    if (code == 0 && refusal == ERR_BAD_PARAMS) {
        m->sees_all |= m->since == 0;
        m->since = rpc_uint(rpc_member(result, "zxid"), 0);
        m->refresh_ms = m->sent_ms + m->max_staleness_ms / 3;
        m->expires_ms = m->sent_ms + m->max_staleness_ms;
        m->pause_ms = 0;
        m->problem = 0;
    } else if (refusal == ERR_LAGGED && m->since == 0 && m->armed_zxid != 0) {
        m->since =
            m->armed_zxid; /* the user has permissions, which were set at some time */
        confirm(m);
    } else {
        mirror_discard(m, refusal);
    }
}

/* Registers the mirror's watch again, which is a linearizable read. The server rejects it with
 * ERR_LAGGED if the user's permissions have changed after `since`, and otherwise with
 * ERR_BAD_PARAMS if the watch is still registered. All earlier events precede that response. */
static void confirm(tl_mirror *m)
{
    struct buf params = { 0 }, options = { 0 };

    pack_array(&params, 1);
    pack_array(&params, 2);
    pack_uint(&params, m->watch);
    pack_str(&params, buf_bytes(&m->root));
    pack_cstr(&options, "since");
    pack_uint(&options, m->since);
    m->sent_ms = client_now_ms();
    m->confirmation = send_take(m,
                                (struct client_request){ .method = METHOD_WATCH_MANY,
                                                         .options_count = 1,
                                                         .done = on_confirmation },
                                &params, &options);
}

static void on_lease(void *ctx, int code, const char *message, const msgpack_object *result)
{
    tl_mirror *m = ctx;

    (void) message;
    if (code != 0) {
        mirror_discard(m, code);
        return;
    }
    m->sees_all = rpc_is_true(rpc_member(result, "sees_all"));
    m->pause_ms = 0;
    m->problem = 0;
}

static void confirm_if_due(tl_mirror *m, uint64_t now_ms)
{
    tl_client *c = m->object.client;

    if (m->linearizable) {
        if (client_core_lease_renew(c->core, now_ms, m->watch)) turn_wake(c);
    } else if (m->confirmation == 0 && now_ms >= m->refresh_ms) {
        confirm(m);
    }
}

static bool is_current(const tl_mirror *m, uint64_t now_ms)
{
    if (m->linearizable)
        return client_core_lease_holds(m->object.client->core, now_ms, m->watch);
    return now_ms < m->expires_ms;
}

/* --- loading --- */

static void on_event(void *ctx, const struct client_event *e)
{
    tl_mirror *m = ctx;

    switch (e->kind) {
    case CLIENT_EVENT_ARMED:
        m->armed_zxid = e->zxid;
        break;
    case CLIENT_EVENT_NODE:
    case CLIENT_EVENT_CREATED:
    case CLIENT_EVENT_CHANGED:
        mirror_tree_put(&m->nodes, e->path, e->data, e->zxid);
        enforce_limit(m);
        break;
    case CLIENT_EVENT_DELETED:
        mirror_tree_remove(&m->nodes, e->path);
        break;
    case CLIENT_EVENT_READY:
        if (m->loaded) break;
        m->loaded = true;
        confirm_if_due(m, client_now_ms());
        break;
    case CLIENT_EVENT_LAGGED:
        mirror_discard(m, ERR_LAGGED);
        break;
    case CLIENT_EVENT_ENDED:
        m->watch = 0;
        mirror_discard(m, e->code);
        break;
    case CLIENT_EVENT_CHILDREN:
        break;
    }
}

static void load(tl_mirror *m, uint64_t now_ms)
{
    tl_client *c = m->object.client;

    m->watch = client_core_watch(
        c->core, now_ms,
        &(struct client_watch){ .path = buf_bytes(&m->root),
                                .recursive = true,
                                .value = true,
                                .snapshot = true,
                                .for_mirror = true,
                                .leased = m->linearizable ? on_lease : NULL,
                                .fn = on_event,
                                .ctx = m });
    if (m->watch == 0) mirror_discard(m, ERR_BUSY);
    turn_wake(c);
}

void mirror_maintain(tl_mirror *m, uint64_t now_ms)
{
    if (m->object.client->freeing) return;
    if (m->watch == 0 && now_ms >= m->retry_ms) load(m, now_ms);
    if (m->loaded) confirm_if_due(m, now_ms);
}

/* --- missing nodes --- */

static void on_check(void *ctx, int code, const char *message, const msgpack_object *result)
{
    tl_mirror *m = ctx;

    (void) message;
    (void) result;
    m->check = 0;
    if (code != ERR_NO_NODE) return;
    mirror_tree_put(&m->readable, buf_bytes(&m->checked), (struct bytes){ 0 }, 0);
    enforce_limit(m);
}

/* Finds out whether the path is valid and readable, for later reads. */
static void check(tl_mirror *m, struct bytes path)
{
    struct buf params = { 0 }, options = { 0 };

    buf_clear(&m->checked);
    buf_put_bytes_raw(&m->checked, path);
    pack_str(&params, path);
    m->check =
        send_take(m, (struct client_request){ .method = METHOD_STAT, .done = on_check },
                  &params, &options);
}

static bool is_within(struct bytes path, struct bytes top)
{
    return bytes_begin_with(path, top) &&
           (top.len == 1 || path.len == top.len || path.ptr[top.len] == '/');
}

/* True only for valid paths: printable ASCII, and no name that is empty or starts with a dot. */
static bool is_plain(struct bytes path)
{
    for (size_t i = 0; i < path.len; i++) {
        const uint8_t c = path.ptr[i], next = i + 1 < path.len ? path.ptr[i + 1] : '/';

        if (c < ' ' || c > '~' || (c == '/' && (next == '/' || next == '.'))) return false;
    }
    return path.len <= PATH_BYTES_MAX;
}

/* Here, a server lists the names of nodes that the user may not read. */
static bool lists_unreadable_names(struct bytes path)
{
    return path.len == 1 || is_within(path, BYTES_LIT("/tidelock"));
}

int mirror_find(tl_mirror *m, struct bytes path, bool lists, struct mirror_node **node)
{
    const uint64_t now_ms = client_now_ms();

    mirror_maintain(m, now_ms);
    if (!is_current(m, now_ms) || !is_within(path, buf_bytes(&m->root))) return ERR_STALE;
    if (lists && !m->sees_all && lists_unreadable_names(path)) return ERR_STALE;
    *node = mirror_tree_find(&m->nodes, path);
    if (*node != NULL) return 0;
    if (m->sees_all && is_plain(path)) return ERR_NO_NODE;
    if (mirror_tree_find(&m->readable, path) != NULL) return ERR_NO_NODE;
    if (m->check == 0 && path.len <= PATH_BYTES_MAX) check(m, path);
    return ERR_STALE;
}
