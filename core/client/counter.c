/* counter.c -- atomic counters: the recipe "counter". */
#include "core/client/call.h"

static void build_change(struct client_call *call, tl_client *c, const char *function,
                         const char *path, const char *name, int64_t number)
{
    call_recipe(call, c, METHOD_CALL, function, path, 1);
    pack_int(call_member(call, name), number);
}

int tl_counter_add(tl_client *c, const char *path, int64_t by, const tl_guard *guard,
                   int64_t *value)
{
    struct client_call call;

    build_change(&call, c, "counter.add", path, "by", by);
    call_guard(&call, guard);
    return call_wait_number(&call, "value", value);
}

uint64_t tl_counter_add_async(tl_client *c, const char *path, int64_t by,
                              const tl_guard *guard, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_change(&call, c, "counter.add", path, "by", by);
    call_guard(&call, guard);
    return call_ask(&call, done, ctx);
}

int tl_counter_set(tl_client *c, const char *path, int64_t value, const tl_guard *guard)
{
    struct client_call call;

    build_change(&call, c, "counter.set", path, "value", value);
    call_guard(&call, guard);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_counter_set_async(tl_client *c, const char *path, int64_t value,
                              const tl_guard *guard, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_change(&call, c, "counter.set", path, "value", value);
    call_guard(&call, guard);
    return call_ask(&call, done, ctx);
}

int tl_counter_get(tl_client *c, const char *path, int64_t *value)
{
    struct client_call call;

    call_recipe(&call, c, METHOD_QUERY, "counter.get", path, 0);
    return call_wait_number(&call, "value", value);
}

uint64_t tl_counter_get_async(tl_client *c, const char *path, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_recipe(&call, c, METHOD_QUERY, "counter.get", path, 0);
    return call_ask(&call, done, ctx);
}
