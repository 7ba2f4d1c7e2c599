#include "cli/common/fields.h"

#include <stdio.h>

uint64_t field_uint(const msgpack_object *map, const char *name)
{
    return rpc_uint(rpc_member(map, name), 0);
}

bool field_is_true(const msgpack_object *map, const char *name)
{
    return rpc_is_true(rpc_member(map, name));
}

struct bytes field_bytes(const msgpack_object *map, const char *name)
{
    return rpc_bytes(rpc_member(map, name));
}

void field_copy(char *to, size_t size, const msgpack_object *map, const char *name)
{
    const struct bytes text = field_bytes(map, name);

    snprintf(to, size, "%.*s", (int) text.len, text.len > 0 ? (const char *) text.ptr : "");
}

uint32_t array_length(const msgpack_object *array)
{
    return array != NULL && array->type == MSGPACK_OBJECT_ARRAY ? array->via.array.size : 0;
}

const msgpack_object *array_item(const msgpack_object *array, uint32_t i)
{
    return i < array_length(array) ? &array->via.array.ptr[i] : NULL;
}

struct items field_items(const msgpack_object *map, const char *name)
{
    return (struct items){ .array = rpc_member(map, name) };
}

bool items_next(struct items *each)
{
    each->item = array_item(each->array, each->next++);
    return each->item != NULL;
}
