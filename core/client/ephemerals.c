/* ephemerals.c -- remembers the program's ephemeral nodes. Those that end with their session fence
 * the client, until the program creates them again or acknowledges the loss. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/client/call.h"

struct ephemeral {
    struct table_link by_path;
    struct list link; /* of the set's `all` */
    size_t len;
    size_t requested_len; /* without a sequence number; a lost node is known by that path */
    uint8_t path[];
};

static void add(struct ephemeral_set *set, struct ephemeral *e)
{
    table_add(&set->by_path, &e->by_path, hash_bytes(bytes_of(e->path, e->len), 0));
    list_push(&set->all, &e->link);
}

static struct ephemeral *take(struct ephemeral_set *set, struct ephemeral *e)
{
    table_remove(&set->by_path, &e->by_path);
    list_remove(&e->link);
    return e;
}

static struct ephemeral *find(const struct ephemeral_set *set, struct bytes path)
{
    if (set->by_path.count == 0) return NULL;
    for (struct table_link *at = table_chain(&set->by_path, hash_bytes(path, 0));
         at != NULL; at = at->next) {
        struct ephemeral *e = CONTAINER_OF(at, struct ephemeral, by_path);

        if (bytes_equal(bytes_of(e->path, e->len), path)) return e;
    }
    return NULL;
}

static void forget(struct ephemeral_set *set, struct bytes path)
{
    struct ephemeral *e = find(set, path);

    if (e != NULL) free(take(set, e));
}

static void remember(tl_client *c, struct bytes requested, const msgpack_object *result)
{
    const struct bytes path = rpc_bytes(rpc_member(result, "path"));

    if (path.len == 0 || path.len < requested.len) return;
    struct ephemeral *e = mem_alloc(sizeof *e + path.len);

    *e = (struct ephemeral){ .len = path.len, .requested_len = requested.len };
    memcpy(e->path, path.ptr, path.len);
    forget(&c->lost_ephemerals, requested);
    forget(&c->ephemerals, path);
    add(&c->ephemerals, e);
}

void ephemerals_created(tl_client *c, enum method method, struct bytes params,
                        const msgpack_object *result)
{
    const msgpack_object *op;
    struct call_params p;

    call_params_read(&p, method, params);
    if (method == METHOD_CREATE) remember(c, p.path, result);
    for (uint32_t i = 0; (op = call_element(&p.function.data, i)) != NULL; i++) {
        if (!rpc_is_true(rpc_member(call_element(op, 3), "ephemeral"))) continue;
        remember(c, rpc_bytes(call_element(op, 1)),
                 call_element(rpc_member(result, "results"), i));
    }
    call_params_fini(&p);
    client_core_report_deletions(c->core);
}

void ephemerals_forget(tl_client *c, struct bytes path)
{
    forget(&c->ephemerals, path);
}

void ephemerals_expire(tl_client *c)
{
    while (!list_empty(&c->ephemerals.all)) {
        struct ephemeral *e =
            take(&c->ephemerals, LIST_FIRST(&c->ephemerals.all, struct ephemeral, link));

        e->len = e->requested_len;
        forget(&c->lost_ephemerals, bytes_of(e->path, e->len));
        add(&c->lost_ephemerals, e);
    }
}

struct bytes ephemerals_first_lost(tl_client *c)
{
    if (list_empty(&c->lost_ephemerals.all)) return BYTES_LIT("");
    const struct ephemeral *e = LIST_FIRST(&c->lost_ephemerals.all, struct ephemeral, link);

    return bytes_of(e->path, e->len);
}

void ephemerals_clear(struct ephemeral_set *set)
{
    while (!list_empty(&set->all))
        free(take(set, LIST_FIRST(&set->all, struct ephemeral, link)));
}
