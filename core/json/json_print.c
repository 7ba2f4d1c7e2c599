/* json_print.c -- the writing half of json.h. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/utf8.h"
#include "core/json/json.h"
#include "core/rpc/rpc.h"

/* The shortest form that reads back as the same number. */
static void put_float(struct buf *out, double number)
{
    char text[40];

    if (!isfinite(number)) {
        buf_put_bytes_raw(out, BYTES_LIT("null"));
        return;
    }
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, number);
        if (strtod(text, NULL) == number) break;
    }
    buf_put_bytes_raw(out, bytes_str(text));
    if (strpbrk(text, ".e") == NULL) buf_put_bytes_raw(out, BYTES_LIT(".0"));
}

/* JSON's keys are strings: any other key is printed as a string that holds its JSON. */
static void put_key(struct buf *out, const msgpack_object *key)
{
    struct buf text = { 0 };

    if (key->type == MSGPACK_OBJECT_STR && utf8_is_text(rpc_bytes(key))) {
        json_put_string(out, rpc_bytes(key));
        return;
    }
    json_from_msgpack(&text, key);
    json_put_string(out, buf_bytes(&text));
    buf_fini(&text);
}

static void put_map(struct buf *out, const msgpack_object_map *map)
{
    buf_put_u8(out, '{');
    for (uint32_t i = 0; i < map->size; i++) {
        if (i > 0) buf_put_u8(out, ',');
        put_key(out, &map->ptr[i].key);
        buf_put_u8(out, ':');
        json_from_msgpack(out, &map->ptr[i].val);
    }
    buf_put_u8(out, '}');
}

static void put_array(struct buf *out, const msgpack_object_array *array)
{
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < array->size; i++) {
        if (i > 0) buf_put_u8(out, ',');
        json_from_msgpack(out, &array->ptr[i]);
    }
    buf_put_u8(out, ']');
}

void json_from_msgpack(struct buf *out, const msgpack_object *value)
{
    switch (value->type) {
    case MSGPACK_OBJECT_NIL:
        buf_put_bytes_raw(out, BYTES_LIT("null"));
        return;
    case MSGPACK_OBJECT_BOOLEAN:
        buf_put_bytes_raw(out, bytes_str(value->via.boolean ? "true" : "false"));
        return;
    case MSGPACK_OBJECT_POSITIVE_INTEGER:
        buf_printf(out, "%llu", (unsigned long long) value->via.u64);
        return;
    case MSGPACK_OBJECT_NEGATIVE_INTEGER:
        buf_printf(out, "%lld", (long long) value->via.i64);
        return;
    case MSGPACK_OBJECT_FLOAT32:
    case MSGPACK_OBJECT_FLOAT64:
        put_float(out, value->via.f64);
        return;
    case MSGPACK_OBJECT_STR:
    case MSGPACK_OBJECT_BIN:
        json_put_bytes(out, rpc_bytes(value));
        return;
    case MSGPACK_OBJECT_ARRAY:
        put_array(out, &value->via.array);
        return;
    case MSGPACK_OBJECT_MAP:
        put_map(out, &value->via.map);
        return;
    case MSGPACK_OBJECT_EXT:
        json_put_bytes(out, bytes_of(value->via.ext.ptr, value->via.ext.size));
        return;
    }
}
