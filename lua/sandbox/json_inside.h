/* json_inside.h -- the fuel prices that json_read.c and json_write.c share. */
#ifndef LUA_SANDBOX_JSON_INSIDE_H
#define LUA_SANDBOX_JSON_INSIDE_H

#include <stdbool.h>

#include "lua/sandbox/json.h"

enum {
    ITEM_FUEL = 4,   /* the fuel for each value, in addition to the fuel for its memory */
    ITEMS_PAID = 32, /* values are charged in batches of this size */
    BYTES_OF_FUEL = 8,
};

#endif
