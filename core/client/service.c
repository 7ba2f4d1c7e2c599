/* Requests for information about the service. Responses are returned whole, because new server
 * releases add fields to them. */
#include "core/client/call.h"

static void build(struct client_call *call, tl_client *c, enum method method)
{
    call_begin(call, c, method);
    call->whole = true;
    if (method == METHOD_QUOTA_LIST) call_reads(call);
}

static int ask(tl_client *c, enum method method, void **value, size_t *value_len)
{
    struct client_call call;

    build(&call, c, method);
    return call_wait(&call, &(struct call_out){ .value = value, .value_len = value_len });
}

static uint64_t ask_async(tl_client *c, enum method method, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build(&call, c, method);
    return call_ask(&call, done, ctx);
}

int tl_status(tl_client *c, void **value, size_t *value_len)
{
    return ask(c, METHOD_STATUS, value, value_len);
}

uint64_t tl_status_async(tl_client *c, tl_done_fn done, void *ctx)
{
    return ask_async(c, METHOD_STATUS, done, ctx);
}

int tl_members(tl_client *c, void **value, size_t *value_len)
{
    return ask(c, METHOD_MEMBER_LIST, value, value_len);
}

uint64_t tl_members_async(tl_client *c, tl_done_fn done, void *ctx)
{
    return ask_async(c, METHOD_MEMBER_LIST, done, ctx);
}

int tl_quotas(tl_client *c, void **value, size_t *value_len)
{
    return ask(c, METHOD_QUOTA_LIST, value, value_len);
}

uint64_t tl_quotas_async(tl_client *c, tl_done_fn done, void *ctx)
{
    return ask_async(c, METHOD_QUOTA_LIST, done, ctx);
}
