/* guards.c -- turns a tl_guard into the options of a request. A guard covers every lock of its
 * grant, and a group covers all of its guards. */
#include "core/client/call.h"

/* These are recognized by their address. The token of the first two points to their struct. */
static const char GROUP[] = "", CONTEXT[] = "", UNGUARDED[] = "";

const tl_guard *tl_guard_all(tl_guard_group *group, const tl_guard *guards, size_t count)
{
    *group = (tl_guard_group){ { GROUP, (uintptr_t) group }, guards, count };
    return &group->guard;
}

const tl_guard *guard_of_context(struct guard_context *context)
{
    context->guard = (tl_guard){ CONTEXT, (uintptr_t) context };
    return &context->guard;
}

const tl_guard *tl_unguarded(void)
{
    static const tl_guard none = { UNGUARDED, 0 };

    return &none;
}

/* A generic call returns a grant with its full path. The path of a tl_lock lacks the prefix, but
 * may happen to begin like it. */
static bool has_full_path(tl_client *c, const tl_guard *guard)
{
    if (c->prefix[0] == '\0' || c->inherited || guard->path == NULL) return false;
    if (!prefix_covers(c, bytes_str(guard->path))) return false;
    client_lock(c);
    const struct hold *h = hold_find(c, guard->token);
    const bool is_full = h == NULL || !h->repeats_prefix ||
                         prefix_covers(c, prefix_strip(c, bytes_str(guard->path)));

    client_unlock(c);
    return is_full;
}

void call_put_guard(struct client_call *call, struct buf *b, const tl_guard *guard)
{
    if (has_full_path(call->client, guard)) {
        pack_cstr(b, guard->path);
    } else {
        call_put_path(call, b, guard->path);
    }
    pack_uint(b, guard->token);
}

void guard_list_add_siblings(struct guard_pairs *list, tl_client *c, const tl_guard *guard)
{
    struct buf own = { 0 };

    if (c->multi_locks == 0 || c->inherited || guard->path == NULL) return;
    prefix_put(c, &own, guard->path);
    client_lock(c);
    const struct hold *h = hold_find(c, guard->token);
    struct reader paths = reader_of(h == NULL ? BYTES_LIT("") : buf_bytes(&h->paths));

    while (reader_left(&paths) > 0) {
        const struct bytes path = read_bytes(&paths, SIZE_MAX);

        if (!bytes_equal(path, buf_bytes(&own)))
            guard_entries_add(&list->entries, path, guard->token);
    }
    client_unlock(c);
    buf_fini(&own);
}

void guard_list_add(struct guard_pairs *list, struct client_call *call,
                    const tl_guard *guard)
{
    if (guard->path == GROUP) {
        const tl_guard_group *group = (const tl_guard_group *) (uintptr_t) guard->token;

        if (group->count == 0)
            call_fail(call, ERR_BAD_PARAMS, "the group of guards is empty");
        for (size_t i = 0; i < group->count; i++)
            guard_list_add(list, call, &group->guards[i]);
    } else if (guard->path != NULL) {
        pack_array(&list->entries.packed, 2);
        call_put_guard(call, &list->entries.packed, guard);
        list->entries.count++;
        guard_list_add_siblings(list, call->client, guard);
    } else if (list->has_session) {
        call_fail(call, ERR_BAD_PARAMS, "a group of guards can have only one session");
    } else {
        list->has_session = true;
        pack_uint(call_option(call, "alive"), guard->token);
    }
}

void guard_list_add_given(struct guard_pairs *list, struct client_call *call,
                          const tl_guard *guard)
{
    call->fence = FENCE_CLIENT;
    if (guard != NULL && guard->path == CONTEXT) {
        const struct guard_context *context =
            (const struct guard_context *) (uintptr_t) guard->token;

        call->context = context->lines;
        if (context->is_own) call->fence = FENCE_CONTEXT;
        guard = context->given;
    }
    if (guard == NULL) return;
    call->fence = guard->path == UNGUARDED ? FENCE_NONE : FENCE_CONTEXT;
    if (guard->path != UNGUARDED) guard_list_add(list, call, guard);
}

void guard_list_end(struct guard_pairs *list, struct client_call *call)
{
    call->request.options_count +=
        guard_entries_take(&list->entries, "guard", &call->options);
    buf_fini(&list->entries.packed);
}

void call_guard(struct client_call *call, const tl_guard *guard)
{
    struct guard_pairs list = { 0 };

    guard_list_add_given(&list, call, guard);
    guard_list_end(&list, call);
}

void call_guard_held(struct client_call *call, const tl_guard *held)
{
    struct guard_pairs list = { 0 };

    guard_list_add_given(&list, call, held);
    buf_put_bytes_raw(&call->holding.packed, buf_bytes(&list.entries.packed));
    call->holding.count = list.entries.count;
    guard_list_end(&list, call);
}
