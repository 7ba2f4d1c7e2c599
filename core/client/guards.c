/* guards.c -- turns a tl_guard into the options of a request. A guard covers every lock of its
 * grant, and a group covers all of its guards. */
#include "core/client/call.h"

static const char GROUP[] =
    ""; /* by its address: the guard's token points to a tl_guard_group */

const tl_guard *tl_guard_all(tl_guard_group *group, const tl_guard *guards, size_t count)
{
    *group = (tl_guard_group){ { GROUP, (uintptr_t) group }, guards, count };
    return &group->guard;
}

static void put_pair(struct guard_pairs *list, struct bytes path, uint64_t token)
{
    pack_array(&list->pairs, 2);
    pack_str(&list->pairs, path);
    pack_uint(&list->pairs, token);
    list->count++;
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

        if (!bytes_equal(path, buf_bytes(&own))) put_pair(list, path, guard->token);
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
        pack_array(&list->pairs, 2);
        call_put_guard(call, &list->pairs, guard);
        list->count++;
        guard_list_add_siblings(list, call->client, guard);
    } else if (list->has_session) {
        call_fail(call, ERR_BAD_PARAMS, "a group of guards can have only one session");
    } else {
        list->has_session = true;
        pack_uint(call_option(call, "alive"), guard->token);
    }
}

void guard_list_end(struct guard_pairs *list, struct client_call *call)
{
    if (list->count > 0) {
        pack_array(call_option(call, "guard"), list->count);
        buf_put_bytes_raw(&call->options, buf_bytes(&list->pairs));
    }
    buf_fini(&list->pairs);
}

void call_guard(struct client_call *call, const tl_guard *guard)
{
    struct guard_pairs list = { 0 };

    call->lacks_guard = guard == NULL;
    if (guard == NULL) return;
    guard_list_add(&list, call, guard);
    guard_list_end(&list, call);
}

void call_guard_blocked(struct client_call *call, const tl_guard *held)
{
    struct guard_pairs list = { 0 };

    put_pair(&list, BYTES_LIT("/"), 0);
    guard_list_add(&list, call, held);
    guard_list_end(&list, call);
}
