/* acquire.c -- requests a grant, finds its deadline, and hands it over. See grants.h. */
#include "core/client/asking.h"

const struct grant_function DECLARED_ACQUIRE = { .role = GRANT_ACQUIRE };

static const char NOT_DECLARED[] =
    "the function does not declare a grant: add `grant = {}` to its entry in the recipe's "
    "`about` "
    "table, or pass the name of its release function as the option `release`";
static const char OUTSIDE_PREFIX[] =
    "the grant's node is outside the client's prefix, so it was given back: use a client "
    "without a prefix";
static const char TIME_IS_UP[] =
    "the lock was granted, but its maximum hold time ran out before the call returned";

/* --- the request --- */

void call_grant(struct client_call *call, const struct grant_function *f)
{
    if (f == NULL) return;
    call->grant.function = f;
    call->grant.release = f->release != NULL ? f->release : &DECLARED_RELEASE;
    call->request.reports_opening = f->reports_opening;
    if (f->role == GRANT_RELEASE && f->holder_directory == NULL)
        call->request.on_rejected = CLIENT_RETRY_ALWAYS;
}

uint32_t call_flags_count(unsigned flags)
{
    return 0u + ((flags & TL_TRY) != 0) + ((flags & TL_REENTRANT) != 0);
}

void call_acquire(struct client_call *call, tl_client *c, const struct grant_function *f,
                  const char *path, uint32_t more, unsigned flags)
{
    call_recipe(call, c, METHOD_CALL, f->name, path, more + call_flags_count(flags));
    call_expect_grant(call, f, flags);
}

/* Once the call is sent, the client's timeout no longer applies: it may wait for any time. */
void call_expect_grant(struct client_call *call, const struct grant_function *f,
                       unsigned flags)
{
    if ((flags & ~(unsigned) (TL_TRY | TL_REENTRANT | TL_NESTED)) != 0) {
        call_fail(call, ERR_BAD_OPTION,
                  "the only valid flags are TL_TRY, TL_REENTRANT and TL_NESTED");
    }
    call_grant(call, f);
    call->fence = FENCE_CONTEXT;
    call->grant.is_typed = true;
    call->grant.flags = flags;
    call->limit_ms = CALL_LIMIT_NONE;
    if ((flags & TL_TRY) != 0) pack_bool(call_member(call, "try"), true);
    if ((flags & TL_REENTRANT) != 0) pack_bool(call_member(call, "reentrant"), true);
}

/* --- a grant that nobody wants --- */

/* Empty: nothing says how to release this grant. */
static struct bytes release_name_of(const struct asking *a, const msgpack_object *grant)
{
    const struct grant_function *built_in = a->grant.function->release;

    if (a->grant.release_name != NULL) return bytes_str(a->grant.release_name);
    return built_in != NULL ? bytes_str(built_in->name)
                            : rpc_bytes(rpc_member(grant, "release_with"));
}

static void give_back(const struct asking *a, const msgpack_object *grant)
{
    grant_return_late(a->client, a->grant.release, release_name_of(a, grant), grant);
}

void grant_arrived_late(void *client, const msgpack_object *result)
{
    const msgpack_object *grant = rpc_member(result, "value");

    grant_return_late(client, &DECLARED_RELEASE,
                      rpc_bytes(rpc_member(grant, "release_with")), grant);
}

/* --- the time limit --- */

static uint64_t remaining_of(const msgpack_object *result)
{
    const uint64_t ms = rpc_uint(rpc_member(rpc_member(result, "value"), "remaining"), 0);

    return ms < NEVER_MS / 2 ? ms : NEVER_MS / 2;
}

static void refresh_failed(struct asking *a, int code, const char *message,
                           const msgpack_object *granted)
{
    const bool is_late = code == ERR_PENDING || code == ERR_UNREACHABLE;

    if (code != ERR_SESSION_EXPIRED && code != ERR_CLOSED)
        give_back(a, rpc_member(granted, "value"));
    a->in_core = false;
    asking_finish(a, is_late ? ERR_NO_NODE : code, is_late ? TIME_IS_UP : message, NULL);
}

static void refresh_ended(void *ctx, int code, const char *message,
                          const msgpack_object *result)
{
    struct asking *a = ctx;
    msgpack_unpacked granted;

    msgpack_unpacked_init(&granted);
    (void) msgpack_unpack_next(&granted, (const char *) a->granted.ptr, a->granted.len,
                               NULL);
    a->deadline_ms = a->began_ms + remaining_of(result);
    if (code == 0) asking_finish(a, 0, NULL, &granted.data);
    else refresh_failed(a, code, message, &granted.data);
    msgpack_unpacked_destroy(&granted);
}

static void pack_remaining_function(struct buf *out, const struct asking *a)
{
    struct buf name = { 0 };
    struct call_params p;

    if (a->grant.function->remaining != NULL) {
        pack_cstr(out, a->grant.function->remaining);
        return;
    }
    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    buf_put_bytes_raw(&name, p.operation);
    buf_put_bytes_raw(&name, BYTES_LIT("._remaining"));
    pack_str(out, buf_bytes(&name));
    buf_fini(&name);
    call_params_fini(&p);
}

static void ask_remaining(struct asking *a, const msgpack_object *result)
{
    struct buf params = { 0 };

    pack_remaining_function(&params, a);
    grant_pack(&params, rpc_member(result, "value"), 0);
    pack_object(&a->granted, result);
    a->began_ms = client_now_ms();
    asking_continue(a, &(struct client_request){ .method = METHOD_CALL,
                                                 .write = true,
                                                 .params = buf_bytes(&params),
                                                 .args_count = 2,
                                                 .limit_ms = remaining_of(result),
                                                 .done = refresh_ended });
    buf_fini(&params);
}

bool grant_refresh(struct asking *a, const msgpack_object *result)
{
    const msgpack_object *grant = rpc_member(result, "value");
    const msgpack_object *limit = rpc_member(grant, "remaining");
    const uint64_t remaining_ms = remaining_of(result);

    if (!a->grant.is_typed || a->done == NULL || a->grant.function->has_lease) return false;
    if (limit == NULL || limit->type == MSGPACK_OBJECT_NIL) return false;
    a->deadline_ms = a->began_ms + remaining_ms; /* G2 */
    if (remaining_ms == 0 || release_name_of(a, grant).len == 0 ||
        client_now_ms() - a->began_ms <= remaining_ms / HOLD_REFRESH_SHARE) {
        return false;
    }
    ask_remaining(a, result);
    return true;
}

/* --- the result --- */

static bool is_inside_prefix(const tl_client *c, const msgpack_object *grant)
{
    const msgpack_object_array paths = grant_paths(grant);
    bool inside = prefix_covers(c, rpc_bytes(rpc_member(grant, "path")));

    for (uint32_t i = 0; inside && i < paths.size; i++)
        inside = prefix_covers(c, rpc_bytes(&paths.ptr[i]));
    return inside;
}

static void fail_without_grant(const struct asking *a, struct answer *answer)
{
    const char *why = a->grant.function->failure;

    if ((a->grant.flags & TL_TRY) == 0 && a->grant.function->release == NULL) {
        answer_fail(answer, ERR_TIMEOUT, "the function has returned without a grant");
    } else {
        answer_fail(answer, ERR_REFUSED,
                    why != NULL ? why
                                : "another client holds the lock or is waiting for it");
    }
}

static void read_grant(const struct asking *a, struct answer *answer,
                       const msgpack_object *grant)
{
    const uint64_t token = rpc_uint(rpc_member(grant, "token"), 0);

    if (grant == NULL || grant->type == MSGPACK_OBJECT_NIL) {
        fail_without_grant(a, answer);
    } else if (release_name_of(a, grant).len == 0) {
        answer_fail(answer, ERR_BAD_PARAMS, NOT_DECLARED);
    } else if (!answer_read_grant(answer, a->client, grant)) {
        answer_fail(answer, ERR_BAD_MESSAGE, "the result lacks the grant's path or token");
    } else if (!session_covers(a->client, token)) {
        answer_fail(answer, ERR_SESSION_EXPIRED, client_error_text(ERR_SESSION_EXPIRED));
    } else if (!is_inside_prefix(a->client, grant)) {
        answer_fail(answer, ERR_BAD_PATH, OUTSIDE_PREFIX);
    } else if (client_now_ms() >= a->deadline_ms) {
        answer_fail(answer, ERR_NO_NODE, TIME_IS_UP);
    }
}

static void keep(const struct asking *a, const msgpack_object *grant)
{
    struct hold *h = hold_find(a->client, rpc_uint(rpc_member(grant, "token"), 0));

    if (h == NULL)
        h = hold_add(a->client, grant, a->grant.release, release_name_of(a, grant));
    else if (a->grant.function->settle_shared == NULL) h->count++;
    hold_set_fence(a->client, h, true);
    h->is_one_unit |= a->grant.is_one_unit;
    if (a->deadline_ms < h->deadline_ms) h->deadline_ms = a->deadline_ms;
}

void grant_settle(struct asking *a, struct answer *answer, const msgpack_object *result)
{
    const int code = answer->result.code;
    const msgpack_object *grant = rpc_member(result, "value");
    const bool is_unwanted = a->done == NULL && (a->abandoned || a->grant.is_typed);
    const bool is_shared = a->grant.function->settle_shared != NULL;

    if (code == 0 && a->grant.is_typed) read_grant(a, answer, grant);
    if (is_shared && (is_unwanted || a->done != NULL))
        a->grant.function->settle_shared(a, code, grant);
    if (code != 0 || rpc_member(grant, "token") == NULL) return;
    if (answer->result.code == 0 && !is_unwanted) keep(a, grant);
    /* A release in a later session would skip the lock delay that follows the expiry. */
    else if (!is_shared && answer->result.code != ERR_SESSION_EXPIRED) give_back(a, grant);
}
