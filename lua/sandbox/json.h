/* json.h -- JSON (RFC 8259) to and from Lua values. Called inside sandbox_call() only.
 *
 * In:  as value.h takes MessagePack: a null in an array is `null`, a member that is null is
 *      left out, an empty array is marked as one. An integer stays one; one above 64 bits
 * is refused, never rounded. Of a name that comes twice the last counts. Out: as value.h,
 * with the members in their fixed order, on one line; a key that is an integer becomes a
 * name. Refused: what is not UTF-8, NaN, infinities.
 *
 * Written here because the values are made in the sandbox's memory and paid for with its
 * fuel, and a Lua error may leave any of these functions: no library of Debian's bears
 * that. */
#ifndef LUA_SANDBOX_JSON_H
#define LUA_SANDBOX_JSON_H

#include <lua.h>

#include "core/base/bytes.h"

enum { JSON_NESTING_MAX = 64 };

/* Pushes the one value that the text holds, or raises ERR_BAD_PARAMS with the line. `room`
 * is work space of the caller's. */
void json_value_push(lua_State *L, struct bytes text, struct buf *room);

/* Appends the value at `index`; raises ERR_SCRIPT_FAILED, or ERR_TOO_LARGE when `out` would
 * become longer than REQUEST_BYTES_MAX. `out` is the caller's, whatever happens. */
void json_value_put(lua_State *L, int index, struct buf *out);

#endif
