/* fields.h -- reads the fields of a response.
 *
 * A field that is missing or has another type reads as zero, false or empty, because older
 * servers send fewer fields. `map` and `array` may be NULL. */
#ifndef CLI_COMMON_FIELDS_H
#define CLI_COMMON_FIELDS_H

#include "core/rpc/rpc.h"

uint64_t field_uint(const msgpack_object *map, const char *name);
bool field_is_true(const msgpack_object *map, const char *name);
struct bytes field_bytes(const msgpack_object *map, const char *name);
/* Copies text as a C string, and truncates it if necessary. */
void field_copy(char *to, size_t size, const msgpack_object *map, const char *name);

uint32_t array_length(const msgpack_object *array);
const msgpack_object *array_item(const msgpack_object *array, uint32_t i); /* or NULL */

/* for (struct items each = field_items(result, "nodes"); items_next(&each);) use(each.item); */
struct items {
    const msgpack_object *array, *item;
    uint32_t next;
};
struct items field_items(const msgpack_object *map, const char *name);
bool items_next(struct items *each);

#endif
