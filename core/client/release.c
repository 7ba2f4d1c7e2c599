/* release.c -- gives grants back. See grants.h. */
#include "core/client/asking.h"

const struct grant_function DECLARED_RELEASE = { .name = "release",
                                                 .role = GRANT_RELEASE,
                                                 .outcome = "released" };

static const char LOST[] =
    "the grant had been lost before its release, so another client may "
    "have held it at the same time";

void grant_pack(struct buf *out, const msgpack_object *grant, uint32_t more)
{
    const bool has_paths = grant_paths(grant).size > 0;

    pack_map(out, 2u + has_paths + more);
    pack_cstr(out, "path");
    pack_str(out, rpc_bytes(rpc_member(grant, "path")));
    pack_cstr(out, "token");
    pack_uint(out, rpc_uint(rpc_member(grant, "token"), 0));
    if (!has_paths) return;
    pack_cstr(out, "paths");
    pack_object(out, rpc_member(grant, "paths"));
}

/* --- the request --- */

/* A release in a later session would skip the lock delay that follows the expiry. */
static void expect_outcome(struct client_call *call, const struct grant_function *f,
                           uint64_t token)
{
    tl_client *c = call->client;

    call_grant(call, f);
    call->grant.is_typed = true;
    client_lock(c);
    if (c->zxid_expired != 0 && token <= c->zxid_expired)
        call_fail(call, ERR_SESSION_EXPIRED,
                  "the session that acquired this lock has expired");
    client_unlock(c);
}

void call_give_back(struct client_call *call, tl_client *c, const struct grant_function *f,
                    const tl_lock *grant, uint32_t more)
{
    call_recipe(call, c, METHOD_CALL, f->name, grant->path, 1 + more);
    pack_uint(call_member(call, "token"), grant->token);
    expect_outcome(call, f, grant->token);
}

int grant_release(tl_client *c, const struct grant_function *f, const tl_lock *grant)
{
    struct client_call call;

    call_give_back(&call, c, f, grant, 0);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t grant_release_async(tl_client *c, const struct grant_function *f,
                             const tl_lock *grant, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_give_back(&call, c, f, grant, 0);
    return call_ask(&call, done, ctx);
}

/* Without a hold, the grant was released before, so nothing is sent. */
void call_release(struct client_call *call, tl_client *c, const tl_lock *grant)
{
    client_lock(c);
    const struct hold *h = c->inherited ? NULL : hold_find(c, grant->token);

    if (h != NULL) {
        call_function(call, c, METHOD_CALL, h->release_name);
        buf_put_bytes_raw(call_arg(call), buf_bytes(&h->release_args));
        expect_outcome(call, h->release, grant->token);
    } else {
        call_give_back(call, c, &DECLARED_RELEASE, grant, 0);
    }
    client_unlock(c);
    if (h != NULL || call->code != 0) return;
    call->grant = (struct call_grant){ 0 };
    call->is_pause = true;
    call->stop_after_ms = 0;
}

int tl_release(tl_client *c, const tl_lock *grant)
{
    struct client_call call;

    call_release(&call, c, grant);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_release_async(tl_client *c, const tl_lock *grant, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_release(&call, c, grant);
    return call_ask(&call, done, ctx);
}

const struct grant_function *release_of_held(tl_client *c, const char *function,
                                             struct bytes args)
{
    const struct hold *h = NULL;
    int64_t token;

    if (c->inherited || function == NULL) return NULL;
    client_lock(c);
    if (c->holds.count > 0 && tl_value_number(args.ptr, args.len, "token", &token))
        h = hold_find(c, (uint64_t) token);
    const struct grant_function *f =
        h != NULL && strcmp(h->release_name, function) == 0 ? h->release : NULL;

    client_unlock(c);
    return f;
}

/* The paths are used as the server sent them, because they may be outside the prefix. */
void grant_return_late(tl_client *c, const struct grant_function *f, struct bytes function,
                       const msgpack_object *grant)
{
    struct client_call call;

    if (c->inherited || function.len == 0 || rpc_member(grant, "token") == NULL ||
        !rpc_is_text(rpc_member(grant, "path"))) {
        return;
    }
    call_begin(&call, c, METHOD_CALL);
    pack_str(call_arg(&call), function);
    grant_pack(call_arg(&call), grant, f->late_flag != NULL);
    if (f->late_flag != NULL) pack_bool(call_member(&call, f->late_flag), true);
    call_grant(&call, f);
    call.grant.is_late = true;
    call.persists = true;
    (void) call_ask(&call, NULL, NULL);
}

/* --- the hold --- */

void grant_mark_releasing(tl_client *c, const tl_lock *grant)
{
    struct buf path = { 0 };

    prefix_put(c, &path, grant->path);
    client_lock(c);
    if (!c->inherited && !c->freeing)
        client_core_grant_releasing(c->core, buf_bytes(&path), grant->token);
    client_unlock(c);
    buf_fini(&path);
}

/* Another client may get the grant before this one receives the response to its release. */
static void mark_nodes(tl_client *c, const struct call_params *p, uint64_t token)
{
    const msgpack_object_array paths = grant_paths(&p->args.data);

    client_core_grant_releasing(c->core, p->path, token);
    for (uint32_t i = 0; i < paths.size; i++)
        client_core_grant_releasing(c->core, rpc_bytes(&paths.ptr[i]), token);
}

/* A repeated release is no error, nor is that of a loss that the application knows. A late grant
 * may be a re-entry, whose token belongs to another caller's hold. */
void release_begin(struct asking *a)
{
    struct call_params p;

    if (a->grant.is_late) return;
    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    const uint64_t token = rpc_uint(call_argument(&p, "token"), 0);
    const struct hold *h = hold_find(a->client, token);
    const bool is_known_lost = h != NULL && h->loss_returned;

    if (a->grant.is_typed && (h == NULL || h->count == 1)) mark_nodes(a->client, &p, token);
    a->had_hold = hold_release(a->client, &p.args.data);
    a->was_held = a->had_hold && !is_known_lost;
    call_params_fini(&p);
}

/* --- a release that fails --- */

static void pack_own_guard(struct buf *out, struct bytes path, uint64_t token)
{
    pack_array(out, 1);
    pack_array(out, 2);
    pack_str(out, path);
    pack_uint(out, token);
}

static void delete_node(tl_client *c, struct bytes path, uint64_t token)
{
    struct client_call call;

    call_begin(&call, c, METHOD_DELETE);
    pack_str(call_arg(&call), path);
    pack_own_guard(call_option(&call, "guard"), path, token);
    call.limit_ms = CALL_LIMIT_NONE;
    call.persists = true;
    (void) call_ask(&call, NULL, NULL);
}

static bool is_fault_of_recipe(int code)
{
    return code == ERR_REFUSED || code == ERR_SCRIPT_FAILED || code == ERR_NO_RECIPE ||
           code == ERR_NO_FUNCTION || code == ERR_OVER_BUDGET || code == ERR_RESTING;
}

bool release_was_rejected(int code)
{
    const bool continues =
        code == ERR_PENDING || code == ERR_TIMEOUT || code == ERR_CANCELLED;
    const bool is_over =
        code == ERR_NO_NODE || code == ERR_SESSION_EXPIRED || code == ERR_CLOSED;

    return code != 0 && !continues && !is_over && !is_fault_of_recipe(code);
}

/* A broken release function must not keep the grant held. Another entry of it may still be. */
static void delete_nodes(const struct asking *a)
{
    struct call_params p;

    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    const uint64_t token = rpc_uint(call_argument(&p, "token"), 0);
    const msgpack_object_array paths = grant_paths(&p.args.data);

    if (hold_find(a->client, token) == NULL) {
        if (paths.size == 0) delete_node(a->client, p.path, token);
        for (uint32_t i = 0; i < paths.size; i++)
            delete_node(a->client, rpc_bytes(&paths.ptr[i]), token);
    }
    call_params_fini(&p);
}

/* The grant stays with the servers, so tl_release() must be able to try again. */
static void restore_hold(const struct asking *a)
{
    struct call_params p;

    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    struct hold *h = hold_find(a->client, rpc_uint(call_argument(&p, "token"), 0));

    if (h == NULL)
        hold_add(a->client, &p.args.data, a->grant.function, p.operation)->lost = true;
    else if (h->paths.len == 0) h->count++;
    call_params_fini(&p);
}

static bool is_false(const msgpack_object *o)
{
    return o != NULL && o->type == MSGPACK_OBJECT_BOOLEAN && !o->via.boolean;
}

void release_end(struct asking *a, struct answer *answer, const msgpack_object *result)
{
    const struct grant_function *f = a->grant.function;
    const msgpack_object *value = rpc_member(result, "value");
    const int code = answer->result.code;

    if (is_fault_of_recipe(code) && !f->must_hold) {
        if (a->had_hold || a->grant.is_late) delete_nodes(a);
    } else if (code != 0 && code != ERR_SESSION_EXPIRED && code != ERR_CLOSED &&
               a->had_hold) {
        restore_hold(a);
    }
    if (code != 0 || !a->grant.is_typed || !(a->was_held || f->must_hold)) return;
    if (is_false(value) || is_false(rpc_member(value, f->outcome)))
        answer_fail(answer, ERR_NO_NODE, f->failure != NULL ? f->failure : LOST);
}

/* --- releasing without disk space --- */

static bool parent_is(struct bytes path, const char *name)
{
    const uint8_t *slash = path.len == 0 ? NULL : memrchr(path.ptr, '/', path.len);
    const size_t len = strlen(name);

    return slash != NULL && (size_t) (slash - path.ptr) >= len &&
           memcmp(slash - len, name, len) == 0;
}

/* The caller of a release expects a value. A grant that is gone needs no release. */
static void delete_ended(void *ctx, int code, const char *message,
                         const msgpack_object *result)
{
    msgpack_object_kv member = { .key = { .type = MSGPACK_OBJECT_STR,
                                          .via.str = { sizeof "value" - 1, "value" } },
                                 .val = { .type = MSGPACK_OBJECT_MAP } };
    const msgpack_object empty = { .type = MSGPACK_OBJECT_MAP, .via.map = { 1, &member } };
    const bool is_gone = code == 0 || code == ERR_GUARD_FAILED || code == ERR_NO_NODE;

    asking_finish(ctx, is_gone ? 0 : code, message, is_gone ? &empty : result);
}

static void delete_holder(struct asking *a, struct bytes path, uint64_t token)
{
    struct buf params = { 0 }, options = { 0 };

    pack_str(&params, path);
    pack_cstr(&options, "guard");
    pack_own_guard(&options, path, token);
    asking_continue(a, &(struct client_request){ .method = METHOD_DELETE,
                                                 .write = true,
                                                 .on_rejected = CLIENT_RETRY_ALWAYS,
                                                 .params = buf_bytes(&params),
                                                 .args_count = 1,
                                                 .options = buf_bytes(&options),
                                                 .options_count = 1,
                                                 .done = delete_ended });
    buf_fini(&params);
    buf_fini(&options);
}

bool release_fall_back(struct asking *a, int code)
{
    const char *directory = a->grant.function->holder_directory;
    struct call_params p;

    if (directory == NULL || (code != ERR_DISK_FULL && code != ERR_BUSY)) return false;
    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    const uint64_t token = rpc_uint(call_argument(&p, "token"), 0);
    const bool names_holder = token != 0 && parent_is(p.path, directory);

    if (names_holder) delete_holder(a, p.path, token);
    call_params_fini(&p);
    return names_holder;
}
