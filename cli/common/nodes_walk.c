#include "cli/common/nodes_walk.h"

#include "cli/common/ask.h"

#define SERVERS_OWN BYTES_LIT("/tidelock")

int nodes_walk_cmp(struct bytes a, struct bytes b)
{
    const size_t len = a.len < b.len ? a.len : b.len;
    size_t i = 0;

    while (i < len && a.ptr[i] == b.ptr[i]) i++;
    if (i == len) return (a.len > b.len) - (a.len < b.len);
    /* A slash ends a name, and the shorter name comes first. */
    if (a.ptr[i] == '/') return -1;
    if (b.ptr[i] == '/') return 1;
    return a.ptr[i] < b.ptr[i] ? -1 : 1;
}

bool nodes_walk_is_below(struct bytes path, struct bytes top)
{
    if (top.len == 1) return true; /* the root */
    if (!bytes_begin_with(path, top)) return false;
    return path.len == top.len || path.ptr[top.len] == '/';
}

/* cversion is 2 * sequence - children, in 32 bits. */
static uint64_t sequence_of(const msgpack_object *node, const msgpack_object *stat)
{
    const msgpack_object *cversion = rpc_member(stat, "cversion");
    const uint32_t twice = (uint32_t) (cversion == NULL ? 0 : cversion->via.u64) +
                           (uint32_t) rpc_uint(rpc_member(stat, "numChildren"), 0);

    return rpc_uint(rpc_member(node, "sequence"), twice / 2);
}

static void take_node(struct nodes_walk *w, const msgpack_object *one)
{
    const msgpack_object *stat = rpc_member(one, "stat"), *data = rpc_member(one, "data");
    const struct walked_node node = {
        .path = rpc_bytes(rpc_member(one, "path")),
        .data = data == NULL ? bytes_of(NULL, 0) : rpc_bytes(data),
        .version = rpc_uint(rpc_member(stat, "version"), 0),
        .mzxid = rpc_uint(rpc_member(stat, "mzxid"), 0),
        .owner = rpc_uint(rpc_member(stat, "ephemeralOwner"), 0),
        .ttl_ms = rpc_uint(rpc_member(stat, "ttl"), 0),
        .children = rpc_uint(rpc_member(stat, "numChildren"), 0),
        .sequence = sequence_of(one, stat),
        .container = rpc_uint(rpc_member(stat, "container"), 0) != 0,
    };

    buf_clear(&w->last);
    buf_put_bytes_raw(&w->last, node.path);
    if (strcmp(w->path, "/") == 0 && nodes_walk_is_below(node.path, SERVERS_OWN)) return;
    w->fn(w->ctx, &node);
}

static void on_page(void *ctx, const msgpack_object *result)
{
    const msgpack_object *nodes = rpc_member(result, "nodes"),
                         *more = rpc_member(result, "more");
    struct nodes_walk *w = ctx;

    if (w->zxid == 0) w->zxid = rpc_uint(rpc_member(result, "zxid"), 0);
    /* A walk of the whole tree does not miss the nodes below /tidelock. */
    w->partial |= rpc_is_true(
        rpc_member(result, strcmp(w->path, "/") == 0 ? "partial_data" : "partial"));
    if (nodes == NULL || nodes->type != MSGPACK_OBJECT_ARRAY) return;
    /* An empty page ends a listing, whatever it says. */
    w->more = nodes->via.array.size > 0 && rpc_is_true(more);
    for (uint32_t i = 0; i < nodes->via.array.size; i++)
        take_node(w, &nodes->via.array.ptr[i]);
}

int nodes_walk_page(struct nodes_walk *w, struct remote *remote)
{
    struct ask a;

    ask_init(&a, w->o, METHOD_TREE, false);
    pack_cstr(&a.params, w->path);
    a.args_count = 1;
    ask_level(&a);
    ask_option(&a, "data");
    pack_bool(&a.options, true);
    if (w->last.len > 0) {
        ask_option(&a, "after");
        pack_str(&a.options, buf_bytes(&w->last));
    }
    w->more = false;
    const int code = ask_send(&a, remote, on_page, w);

    ask_fini(&a);
    return code;
}

void nodes_walk_fini(struct nodes_walk *w)
{
    buf_fini(&w->last);
}
