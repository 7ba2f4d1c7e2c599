/* json_inside.h -- what json_read.c, json_scan.c and json_write.c share; nobody else
 * includes it. */
#ifndef LUA_SANDBOX_JSON_INSIDE_H
#define LUA_SANDBOX_JSON_INSIDE_H

#include <stdbool.h>

#include "lua/sandbox/json.h"
#include "lua/sandbox/string_cache.h"

enum {
    ITEM_FUEL = 4,   /* a value, beside the memory that it takes */
    ITEMS_PAID = 32, /* ... so many at a time */
    BYTES_OF_FUEL = 8,
};

struct json_reader {
    lua_State *L;
    const char *at, *end, *start;
    struct buf *room;
    unsigned depth;
    unsigned items; /* that are not paid for yet */
    struct string_cache known;
};

_Noreturn void json_refuse(const struct json_reader *r, const char *why);

static inline int json_peek(const struct json_reader *r)
{
    return r->at < r->end ? (unsigned char) *r->at : -1;
}

/* At a quote: pushes the string. Returns it as Lua has it, or NULL: another one may be
 * equal to it. */
const char *json_push_string(struct json_reader *r);

/* At a digit or a minus: pushes the number. */
void json_push_number(struct json_reader *r);

#endif
