/* json.h -- converts between JSON (RFC 8259) and Lua values. Call it inside sandbox_call().
 *
 * Decoding   Nulls and arrays are decoded as in value.h. An integer stays an integer; one
 *            that does not fit in 64 bits is rejected, and so is a duplicate key.
 * Encoding   Members are written in their fixed order, on one line. An integer key becomes
 *            a string, which must not also be a key. NaN, infinities and strings that are
 *            not UTF-8 are rejected.
 *
 * A JSON library cannot be used here: values are allocated in the sandbox and charged as
 * fuel, and a Lua error may unwind through any of these functions. */
#ifndef LUA_SANDBOX_JSON_H
#define LUA_SANDBOX_JSON_H

#include <lua.h>

#include "core/base/bytes.h"

enum { JSON_NESTING_MAX = 64 };

/* Parses the text and pushes its value, or raises ERR_BAD_PARAMS with the line number. `room`
 * is scratch space that the caller owns. */
void json_value_push(lua_State *L, struct bytes text, struct buf *room);

/* Appends the value at `index`. Raises ERR_SCRIPT_FAILED, or ERR_TOO_LARGE if `out` would
 * exceed REQUEST_BYTES_MAX. The caller owns `out`, also after an error. */
void json_value_put(lua_State *L, int index, struct buf *out);

#endif
