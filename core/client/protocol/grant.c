/* grant.c -- detects that a grant's node was deleted. See client_core_grant_watch().
 *
 * On each connection, `grant.watch` checks that the node still exists, and the server then
 * sends `ephemeral_deleted` when it goes. This needs no permission. Servers before 0.3.0 lack
 * the method, so with them the client sets an ordinary watch and reads the node's stat. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/client/protocol/inside.h"

struct client_grant {
    struct table_link by_token; /* in core->grants_by_token, while `member` is linked */
    struct list member;         /* of core->grants, until its end is reported */
    struct client_core *core;
    uint64_t token;
    uint64_t watch, check;     /* handles of the ordinary watch and of a request; 0: none */
    struct client_grant *twin; /* the same watch in the core's helper, or NULL */
    bool releasing;
    client_grant_fn fn;
    void *ctx;
    size_t path_len;
    uint8_t path[];
};

static struct bytes path_of(const struct client_grant *g)
{
    return bytes_of(g->path, g->path_len);
}

static void cancel_all(struct client_grant *g)
{
    client_core_cancel(g->core, g->check);
    (void) client_core_unwatch(g->core, g->core->now_ms, g->watch);
    g->watch = g->check = 0;
}

static void stop(struct client_grant *g)
{
    if (list_empty(&g->member)) return;
    list_remove(&g->member);
    table_remove(&g->core->grants_by_token, &g->by_token);
    client_grant_free(g->twin);
    g->twin = NULL;
    cancel_all(g);
}

/* The callback may free `g`. */
static void report(struct client_grant *g, int code)
{
    stop(g);
    g->fn(g->ctx, code);
}

static void ask(struct client_grant *g, struct client_request *request, struct buf *params)
{
    request->params = buf_bytes(params);
    request->ctx = g;
    client_core_cancel(g->core, g->check);
    g->check = client_core_request(g->core, g->core->now_ms, request);
    buf_fini(params);
}

/* --- with an older server --- */

static void on_stat(void *ctx, int code, const char *message, const msgpack_object *result)
{
    struct client_grant *g = ctx;
    const uint64_t czxid = rpc_uint(rpc_member(rpc_member(result, "stat"), "czxid"), 0);

    (void) message;
    g->check = 0;
    if (code == ERR_NO_NODE || (code == 0 && czxid != g->token)) report(g, ERR_NO_NODE);
}

/* The node may have been deleted or replaced before the watch was set. */
static void on_event(void *ctx, const struct client_event *e)
{
    struct client_grant *g = ctx;
    struct buf params = { 0 };

    if (e->kind == CLIENT_EVENT_ARMED || e->kind == CLIENT_EVENT_LAGGED) {
        pack_str(&params, path_of(g));
        ask(g,
            &(struct client_request){
                .method = METHOD_STAT, .args_count = 1, .done = on_stat },
            &params);
    } else if (e->kind == CLIENT_EVENT_CREATED || e->kind == CLIENT_EVENT_DELETED) {
        report(g, ERR_NO_NODE);
    } else if (e->kind == CLIENT_EVENT_ENDED) {
        g->watch = 0;
        report(g, e->code);
    }
}

/* --- with grant.watch --- */

/* After ERR_NOT_ATTACHED the client attaches the session again, which repeats the check. */
static void on_checked(void *ctx, int code, const char *message,
                       const msgpack_object *result)
{
    struct client_grant *g = ctx;

    (void) message;
    g->check = 0;
    if (code == ERR_NOT_ATTACHED) {
        g->core->wants_other = true;
    } else if (code != 0 || !rpc_is_true(rpc_member(result, "held"))) {
        report(g, code != 0 ? code : ERR_NO_NODE);
    }
}

static void arm(struct client_grant *g)
{
    struct client_core *c = g->core;
    const struct client_watch watch = {
        .path = path_of(g), .data = true, .fn = on_event, .ctx = g
    };
    struct buf params = { 0 };

    if (!c->can_watch_grants) {
        if (g->watch == 0) g->watch = client_core_watch(c, c->now_ms, &watch);
        return;
    }
    cancel_all(g);
    pack_uint(&params, c->session);
    pack_str(&params, path_of(g));
    pack_uint(&params, g->token);
    ask(g,
        &(struct client_request){
            .method = METHOD_GRANT_WATCH, .args_count = 3, .done = on_checked },
        &params);
}

void grants_connection_ready(struct client_core *c)
{
    LIST_EACH(at, &c->grants)
    {
        struct client_grant *g = CONTAINER_OF(at, struct client_grant, member);

        if (g->watch == 0) cancel_all(g); /* this server may not know grant.watch */
        if (session_lives(c)) arm(g);
    }
}

/* --- on the auxiliary connection --- */

/* This news can overtake the response to a release. Other errors say nothing about the grant. */
static void on_twin_end(void *ctx, int code)
{
    struct client_grant *g = ctx;

    if (code == 0 || (code == ERR_NO_NODE && !g->releasing)) report(g, code);
}

static void share(struct client_grant *g)
{
    g->twin = client_core_grant_watch(g->core->auxiliary.helper, g->core->now_ms,
                                      path_of(g), g->token, on_twin_end, g);
}

void grants_share(struct client_core *c)
{
    LIST_EACH(at, &c->grants) share(CONTAINER_OF(at, struct client_grant, member));
}

void grants_unshare(struct client_core *c)
{
    LIST_EACH(at, &c->grants)
    {
        struct client_grant *g = CONTAINER_OF(at, struct client_grant, member);

        client_grant_free(g->twin);
        g->twin = NULL;
    }
}

/* --- by token --- */

static struct client_grant *find(const struct client_core *c, struct bytes path,
                                 uint64_t token)
{
    if (c->grants_by_token.count == 0) return NULL;
    struct table_link *at = table_chain(&c->grants_by_token, hash_u64(token, 0));

    for (; at != NULL; at = at->next) {
        struct client_grant *g = CONTAINER_OF(at, struct client_grant, by_token);

        if (g->token == token && bytes_equal(path_of(g), path)) return g;
    }
    return NULL;
}

/* [session, path, token, by_owner]. A re-entrant lock has several watches. */
void grants_deleted_came(struct client_core *c, const msgpack_object *params)
{
    const msgpack_object *at = params->via.array.ptr;
    struct client_grant *g;

    if (params->via.array.size < 4 || rpc_uint(&at[0], 0) != c->session) return;
    while ((g = find(c, rpc_bytes(&at[1]), rpc_uint(&at[2], 0))) != NULL) {
        report(g, rpc_is_true(&at[3]) ? 0 : ERR_NO_NODE);
    }
}

void client_core_grant_releasing(struct client_core *c, struct bytes path, uint64_t token)
{
    if (c->grants_by_token.count == 0) return;
    struct table_link *at = table_chain(&c->grants_by_token, hash_u64(token, 0));

    for (; at != NULL; at = at->next) {
        struct client_grant *g = CONTAINER_OF(at, struct client_grant, by_token);

        if (g->token == token && bytes_equal(path_of(g), path)) g->releasing = true;
    }
}

bool client_grant_is_releasing(const struct client_grant *g)
{
    return g->releasing;
}

void grants_end_all(struct client_core *c, int code)
{
    while (!list_empty(&c->grants)) {
        report(LIST_FIRST(&c->grants, struct client_grant, member), code);
    }
}

struct client_grant *client_core_grant_watch(struct client_core *c, uint64_t now_ms,
                                             struct bytes path, uint64_t token,
                                             client_grant_fn fn, void *ctx)
{
    struct client_grant *g = mem_alloc(sizeof *g + path.len);

    *g = (struct client_grant){
        .core = c, .token = token, .fn = fn, .ctx = ctx, .path_len = path.len
    };
    memcpy(g->path, path.ptr, path.len);
    list_init(&g->member);
    list_push(&c->grants, &g->member);
    table_add(&c->grants_by_token, &g->by_token, hash_u64(token, 0));
    c->now_ms = now_ms;
    if (c->stage == CLIENT_READY && session_lives(c)) arm(g);
    if (c->auxiliary.helper != NULL) share(g);
    return g;
}

void client_grant_free(struct client_grant *g)
{
    if (g != NULL) stop(g);
    free(g);
}
