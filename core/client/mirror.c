#include "core/client/mirror.h"

#include "core/base/check.h"
#include "core/base/hash.h"

enum { READABLE_MAX = 4096 };

static void stop_serving(tl_mirror *m, int problem)
{
    struct client_core *core = m->object.client->core;

    if (m->confirmation != 0) client_core_cancel(core, m->confirmation);
    if (m->check != 0) client_core_cancel(core, m->check);
    m->confirmation = m->check = m->since = m->refresh_ms = m->expires_ms = 0;
    m->loaded = false;
    m->loop.state = LOOP_WAITING;
    mirror_tree_clear(&m->readable);
    m->problem = problem;
}

static void drop_copy(tl_mirror *m)
{
    m->sees_all = m->confirmed = m->resumed = false;
    m->position = 0;
    mirror_tree_clear(&m->nodes);
}

void mirror_discard(tl_mirror *m, int problem)
{
    tl_client *c = m->object.client;

    stop_serving(m, problem);
    drop_copy(m);
    if (m->watch != 0) (void) client_core_unwatch(c->core, client_now_ms(), m->watch);
    m->watch = 0;
    /* Reconnection has its own pauses. */
    if (problem == ERR_UNREACHABLE || problem == ERR_CLOSED || c->ending) return;
    m->retry_ms = client_now_ms() + loop_failed(&m->loop, c, "watch", problem, NULL);
}

/* False: the user's permissions are not those with which the copy was loaded. */
static bool note_confirmed(tl_mirror *m, bool sees_all)
{
    if (m->resumed && sees_all != m->sees_all) {
        mirror_discard(m, ERR_LAGGED);
        return false;
    }
    m->sees_all = sees_all;
    m->confirmed = true;
    m->resumed = false;
    m->problem = 0;
    m->loop.failures = 0;
    loop_activate(&m->loop);
    return true;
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
        const bool was_active = m->confirmed && !m->resumed;

        if (!note_confirmed(m, m->since == 0 || (was_active && m->sees_all))) return;
        m->since = rpc_uint(rpc_member(result, "zxid"), 0);
        m->refresh_ms = m->sent_ms + m->max_staleness_ms / 3;
        m->expires_ms = m->sent_ms + m->max_staleness_ms;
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
    (void) note_confirmed(m, rpc_is_true(rpc_member(result, "sees_all")));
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

/* Changes when the cluster has another history, or the connection has another user. */
static uint64_t view_of(const tl_client *c)
{
    const struct client_server server = client_core_server(c->core);

    return hash_u64(server.founding, hash_u64(server.recoveries, c->connection.user_hash));
}

static void on_armed(tl_mirror *m, uint64_t zxid)
{
    const uint64_t view = view_of(m->object.client);

    if (!m->resumed) {
        m->armed_zxid = zxid;
        m->view = view;
    } else if (view != m->view) {
        mirror_discard(m, ERR_UNREACHABLE);
    } else {
        m->loaded = true;
        confirm_if_due(m, client_now_ms());
    }
}

/* A watch that ends before it has resumed may have received events of another cluster's history. */
static void on_ended(tl_mirror *m, const struct client_event *e)
{
    const bool is_sound = m->view == view_of(m->object.client);

    m->watch = 0;
    if (e->code != ERR_UNREACHABLE || !m->confirmed || !is_sound || e->zxid == 0) {
        mirror_discard(m, e->code);
        return;
    }
    if (m->since != 0 && !m->resumed) m->armed_zxid = m->since;
    stop_serving(m, e->code);
    m->position = e->zxid;
    m->resumed = true;
}

static void on_event(void *ctx, const struct client_event *e)
{
    tl_mirror *m = ctx;

    switch (e->kind) {
    case CLIENT_EVENT_ARMED:
        on_armed(m, e->zxid);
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
    case CLIENT_EVENT_LAGGED: /* the watch could not resume, and a snapshot follows */
        drop_copy(m);
        on_armed(m, e->zxid);
        break;
    case CLIENT_EVENT_ENDED:
        on_ended(m, e);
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
                                .since = m->position,
                                .leased = m->linearizable ? on_lease : NULL,
                                .fn = on_event,
                                .ctx = m });
    if (m->watch == 0) mirror_discard(m, ERR_BUSY);
    turn_wake(c);
}

void mirror_maintain(tl_mirror *m, uint64_t now_ms)
{
    if (m->object.client->freeing || m->object.closed) return;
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

/* Whether other characters are valid in a path is left to a server. */
static bool is_plain(struct bytes path)
{
    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] > '~') return false;
    }
    return path.len <= PATH_BYTES_MAX && path_is_well_formed(path);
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
