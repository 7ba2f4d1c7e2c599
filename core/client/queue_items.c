/* queue_items.c -- the tracked items of the recipe "queue": IDs, delays, leases, dead letters. */
#include <stddef.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/built_in_grants.h"
#include "core/client/listing.h"

/* Waits for a recipe's result and decodes it. The caller destroys `value` and frees `*bytes`. */
static int wait_for_value(struct client_call *call, tl_lock *grant, msgpack_unpacked *value,
                          void **bytes)
{
    size_t len = 0;
    const int code = call_wait(
        call, &(struct call_out){ .lock = grant, .value = bytes, .value_len = &len });

    msgpack_unpacked_init(value);
    if (code == 0 &&
        msgpack_unpack_next(value, *bytes, len, NULL) != MSGPACK_UNPACK_SUCCESS) {
        return client_fail(ERR_BAD_MESSAGE, NULL);
    }
    return code;
}

/* Fails with ERR_NO_NODE and `why` unless the result's field `outcome` is true. Stores the field
 * `name` in `flag`. Both `outcome` and `flag` may be NULL. */
static int wait_for_flags(struct client_call *call, const char *outcome, const char *why,
                          const char *name, bool *flag)
{
    msgpack_unpacked value;
    void *bytes = NULL;
    int code = wait_for_value(call, NULL, &value, &bytes);

    if (code == 0 && outcome != NULL && !rpc_is_true(rpc_member(&value.data, outcome))) {
        code = client_fail(ERR_NO_NODE, why);
    }
    if (flag != NULL) *flag = code == 0 && rpc_is_true(rpc_member(&value.data, name));
    msgpack_unpacked_destroy(&value);
    tl_free(bytes);
    return code;
}

static void put_text(struct client_call *call, const char *name, const char *text)
{
    if (text != NULL) call_member_bytes(call, name, text, strlen(text));
}

int tl_queue_add_as(tl_client *c, const char *path, const void *data, size_t len,
                    int priority, const tl_item_options *options, const tl_guard *guard,
                    bool *added)
{
    const tl_item_options *o =
        options != NULL ? options : &(tl_item_options){ .size = sizeof *o };
    struct client_call call;
    bool is_new;

    if (o->size != sizeof *o && o->size != offsetof(tl_item_options, again)) {
        return client_fail(ERR_BAD_OPTION, "options.size must be sizeof(tl_item_options)");
    }
    const bool again = o->size == sizeof *o && o->again;

    call_recipe(&call, c, METHOD_CALL, "queue.add", path,
                1u + (priority != -1) + (o->id != NULL) + (o->delay_ms != 0) +
                    (o->max_attempts != 0) + again);
    call_member_bytes(&call, "value", data, len);
    put_text(&call, "id", o->id);
    if (priority != -1) pack_int(call_member(&call, "priority"), priority);
    if (o->delay_ms != 0) pack_uint(call_member(&call, "delay"), o->delay_ms);
    if (o->max_attempts != 0)
        pack_uint(call_member(&call, "max_attempts"), o->max_attempts);
    if (again) pack_bool(call_member(&call, "again"), true);
    call_guard(&call, guard);
    const int code = wait_for_flags(&call, NULL, NULL, "added", &is_new);

    if (added != NULL) *added = code == 0 && (is_new || o->id == NULL);
    return code;
}

/* --- items in results --- */

static const char *copy_text(char **room, const msgpack_object *item, const char *name)
{
    const struct bytes text = rpc_bytes(rpc_member(item, name));
    char *copy = *room;

    if (text.len > 0) memcpy(copy, text.ptr, text.len);
    *room += text.len + 1;
    return copy;
}

/* One allocation holds the array and then its strings. */
static tl_item *copy_items(const msgpack_object *from, size_t count)
{
    static const char *const texts[] = { "id", "value", "error" };
    size_t size = count * sizeof(tl_item);

    for (size_t i = 0; i < 3 * count; i++)
        size += rpc_bytes(rpc_member(&from[i / 3], texts[i % 3])).len + 1;
    tl_item *items = mem_zalloc(size);
    char *room = (char *) (items + count);

    for (size_t i = 0; i < count; i++) {
        items[i].id = copy_text(&room, &from[i], "id");
        items[i].data = copy_text(&room, &from[i], "value");
        items[i].error = copy_text(&room, &from[i], "error");
        items[i].len = rpc_bytes(rpc_member(&from[i], "value")).len;
        items[i].attempts = rpc_uint(rpc_member(&from[i], "attempts"), 0);
    }
    return items;
}

/* --- claims --- */

int tl_queue_claim_as(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                      uint32_t lease_ms, tl_lock *claim, tl_item **item)
{
    struct client_call call;
    msgpack_unpacked value;
    void *bytes = NULL;

    call_acquire(&call, c, &QUEUE_CLAIM, path, lease_ms != 0, flags);
    if (lease_ms != 0) pack_uint(call_member(&call, "lease"), lease_ms);
    call_wait_limit(&call, wait_ms);
    const int code = wait_for_value(&call, claim, &value, &bytes);

    *item = code == 0 ? copy_items(&value.data, 1) : NULL;
    msgpack_unpacked_destroy(&value);
    tl_free(bytes);
    return code;
}

int tl_queue_extend(tl_client *c, const tl_lock *claim)
{
    struct client_call call;

    call_recipe(&call, c, METHOD_CALL, QUEUE_EXTEND.name, claim->path, 1);
    call_grant(&call, &QUEUE_EXTEND);
    pack_uint(call_member(&call, "token"), claim->token);
    return wait_for_flags(&call, "extended", QUEUE_DONE.failure, NULL, NULL);
}

/* Unlike a release, this call can be rejected, so the claim counts as held until it succeeds. */
static int fail_attempt(tl_client *c, const tl_lock *claim, const uint64_t *delay_ms,
                        const char *error, bool *dead)
{
    CLIENT_RETAINED(c);
    struct client_call call;

    call_recipe(&call, c, METHOD_CALL, QUEUE_RETRY.name, claim->path, 2u + (error != NULL));
    call_grant(&call, &QUEUE_RETRY);
    pack_uint(call_member(&call, "token"), claim->token);
    if (delay_ms != NULL) pack_uint(call_member(&call, "delay"), *delay_ms);
    if (delay_ms == NULL) pack_bool(call_member(&call, "give_up"), true);
    put_text(&call, "error", error);
    const int code = wait_for_flags(&call, "returned", QUEUE_DONE.failure, "dead", dead);

    if (code == 0) grant_mark_releasing(c, claim);
    return code;
}

int tl_queue_retry(tl_client *c, const tl_lock *claim, uint64_t delay_ms, const char *error,
                   bool *dead)
{
    return fail_attempt(c, claim, &delay_ms, error, dead);
}

int tl_queue_give_up(tl_client *c, const tl_lock *claim, const char *error)
{
    return fail_attempt(c, claim, NULL, error, NULL);
}

/* --- dead letters --- */

int tl_queue_dead(tl_client *c, const char *path, const char *after, tl_item **items,
                  size_t *count, bool *more)
{
    struct client_call call;
    msgpack_unpacked page;
    void *bytes = NULL;

    call_recipe(&call, c, METHOD_QUERY, "queue.dead", path, after != NULL);
    put_text(&call, "after", after);
    call_list_all(&call, BYTES_LIT(""));
    const int code = wait_for_value(&call, NULL, &page, &bytes);
    const msgpack_object *list = code == 0 ? rpc_member(&page.data, "items") : NULL;

    *count = list != NULL && list->type == MSGPACK_OBJECT_ARRAY ? list->via.array.size : 0;
    *items = *count > 0 ? copy_items(list->via.array.ptr, *count) : NULL;
    if (more != NULL) *more = code == 0 && rpc_is_true(rpc_member(&page.data, "more"));
    msgpack_unpacked_destroy(&page);
    tl_free(bytes);
    return code;
}

int tl_queue_requeue(tl_client *c, const char *path, const char *id)
{
    struct client_call call;

    call_recipe(&call, c, METHOD_CALL, "queue.requeue", path, id != NULL);
    put_text(&call, "id", id);
    call_guard(&call, NULL);
    return wait_for_flags(&call, "requeued",
                          "the queue has no dead letter (failed item) with this ID", NULL,
                          NULL);
}

int tl_queue_remove(tl_client *c, const char *path, const char *id)
{
    struct client_call call;

    call_recipe(&call, c, METHOD_CALL, "queue.remove", path, id != NULL);
    put_text(&call, "id", id);
    call_guard(&call, NULL);
    return wait_for_flags(&call, "removed", "the queue has no item with this ID", NULL,
                          NULL);
}
