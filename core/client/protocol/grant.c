/* grant.c -- detects that a grant's node was deleted. See client_core_grant_watch().
 *
 * On each connection, `grant.watch` checks that the node still exists, and the server then
 * sends `ephemeral_deleted` when it goes. This needs no permission.
 *
 * One successful `grant.watch` subscribes the connection to all deletions in the session. A later
 * check only finds a node that was gone already, so it waits, and a brief hold needs none. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/client/protocol/grant_stop.h"
#include "core/client/protocol/inside.h"

enum { CHECK_DELAY_MS = 10 };

struct client_grant {
    struct table_link by_token; /* in core->grants_by_token, while `member` is linked */
    struct list member;         /* of core->grants, until its end is reported */
    struct list unchecked;      /* of core->grants_unchecked, while its check waits */
    struct client_core *core;
    uint64_t token;
    uint64_t check;            /* the handle of its `grant.watch` request; 0: none */
    struct client_grant *twin; /* the same watch in the core's helper, or NULL */
    bool releasing;
    client_grant_fn fn;
    void (*on_stop)(void *ctx); /* NULL once it was called */
    void *ctx;
    size_t path_len;
    uint8_t path[];
};

static struct bytes path_of(const struct client_grant *g)
{
    return bytes_of(g->path, g->path_len);
}

static void cancel_check(struct client_grant *g)
{
    list_remove(&g->unchecked);
    client_core_cancel(g->core, g->check);
    g->check = 0;
}

static void stop(struct client_grant *g)
{
    if (list_empty(&g->member)) return;
    list_remove(&g->member);
    table_remove(&g->core->grants_by_token, &g->by_token);
    client_grant_free(g->twin);
    g->twin = NULL;
    cancel_check(g);
}

/* The callback may free `g`. */
static void report(struct client_grant *g, int code)
{
    stop(g);
    g->fn(g->ctx, code);
}

static void report_stop(void *grant)
{
    struct client_grant *g = grant;
    void (*fn)(void *ctx) = g->on_stop;

    g->on_stop = NULL;
    if (fn != NULL) fn(g->ctx);
}

void client_grant_on_stop(struct client_grant *g, void (*fn)(void *ctx))
{
    g->on_stop = fn;
}

/* After ERR_NOT_ATTACHED the client attaches the session again, which repeats the check. */
static void on_checked(void *ctx, int code, const char *message,
                       const msgpack_object *result)
{
    struct client_grant *g = ctx;

    (void) message;
    g->check = 0;
    if (g->core->session_over)
        return; /* that is the cause of the loss, and not a deletion */
    if (code == ERR_NOT_ATTACHED) {
        g->core->wants_other = true;
    } else if (code != 0 || !rpc_is_true(rpc_member(result, "held"))) {
        report(g, code != 0 ? code : ERR_NO_NODE);
    } else {
        g->core->subscribed_session = g->core->session;
    }
}

/* Without a grant, the request only subscribes the connection. */
static uint64_t send_watch(struct client_core *c, struct client_grant *g)
{
    struct buf params = { 0 };

    pack_uint(&params, c->session);
    pack_str(&params, g != NULL ? path_of(g) : BYTES_LIT("/"));
    pack_uint(&params, g != NULL ? g->token : 0);
    const uint64_t handle =
        client_core_request(c, c->now_ms,
                            &(struct client_request){ .method = METHOD_GRANT_WATCH,
                                                      .params = buf_bytes(&params),
                                                      .args_count = 3,
                                                      .done = g != NULL ? on_checked : NULL,
                                                      .ctx = g });

    buf_fini(&params);
    return handle;
}

static void arm(struct client_grant *g)
{
    g->check = send_watch(g->core, g);
}

static void subscribe(struct client_core *c)
{
    const bool is_subscribed =
        c->subscribed_session == c->session || !list_empty(&c->grants);

    if (!is_subscribed && c->stage == CLIENT_READY && session_lives(c))
        (void) send_watch(c, NULL);
}

void client_core_report_deletions(struct client_core *c)
{
    if (c->reporting_session == c->session) return;
    c->reporting_session = c->session;
    subscribe(c);
}

void client_core_on_deleted(struct client_core *c, client_deleted_fn fn, void *ctx)
{
    c->on_deleted = fn;
    c->deleted_ctx = ctx;
}

static void arm_soon(struct client_grant *g)
{
    struct client_core *c = g->core;

    if (c->subscribed_session != c->session) {
        arm(g);
        return;
    }
    if (list_empty(&c->grants_unchecked)) c->grants_check_ms = c->now_ms + CHECK_DELAY_MS;
    list_push(&c->grants_unchecked, &g->unchecked);
}

uint64_t grants_tick(struct client_core *c, uint64_t now_ms)
{
    while (!list_empty(&c->grants_unchecked)) {
        struct client_grant *g =
            LIST_FIRST(&c->grants_unchecked, struct client_grant, unchecked);

        if (now_ms < c->grants_check_ms) return c->grants_check_ms;
        list_remove(&g->unchecked);
        if (c->stage == CLIENT_READY && session_lives(c)) arm(g);
    }
    return NEVER;
}

void grants_connection_ready(struct client_core *c)
{
    c->subscribed_session = 0;
    if (c->reporting_session == c->session) subscribe(c);
    LIST_EACH(at, &c->grants)
    {
        struct client_grant *g = CONTAINER_OF(at, struct client_grant, member);

        cancel_check(g);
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
    g->twin->on_stop = report_stop;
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
                                 uint64_t token, bool with_on_stop)
{
    if (c->grants_by_token.count == 0) return NULL;
    struct table_link *at = table_chain(&c->grants_by_token, hash_u64(token, 0));

    for (; at != NULL; at = at->next) {
        struct client_grant *g = CONTAINER_OF(at, struct client_grant, by_token);

        if (with_on_stop && g->on_stop == NULL) continue;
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
    if (c->on_deleted != NULL)
        c->on_deleted(c->deleted_ctx, rpc_bytes(&at[1]), rpc_uint(&at[2], 0),
                      rpc_is_true(&at[3]));
    while ((g = find(c, rpc_bytes(&at[1]), rpc_uint(&at[2], 0), false)) != NULL) {
        report(g, rpc_is_true(&at[3]) ? 0 : ERR_NO_NODE);
    }
}

/* [session, path, token] */
void grants_stopping_came(struct client_core *c, const msgpack_object *params)
{
    const msgpack_object *at = params->via.array.ptr;
    struct client_grant *g;

    if (params->via.array.size < 3 || rpc_uint(&at[0], 0) != c->session) return;
    while ((g = find(c, rpc_bytes(&at[1]), rpc_uint(&at[2], 0), true)) != NULL)
        report_stop(g);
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
    list_init(&g->unchecked);
    list_push(&c->grants, &g->member);
    table_add(&c->grants_by_token, &g->by_token, hash_u64(token, 0));
    c->now_ms = now_ms;
    if (c->stage == CLIENT_READY && session_lives(c)) arm_soon(g);
    if (c->auxiliary.helper != NULL) share(g);
    return g;
}

void client_grant_free(struct client_grant *g)
{
    if (g != NULL) stop(g);
    free(g);
}
