/* nulls.h -- the members of a decoded map whose value is null. Called inside sandbox_call() only.
 *
 * Such a member reads as nil and `pairs` skips it, so `args.max or 1000` works. The map's own
 * metatable remembers its key, and the encoders write it again. Any assignment to the key, even of
 * nil, makes it an ordinary one. */
#ifndef LUA_SANDBOX_NULLS_H
#define LUA_SANDBOX_NULLS_H

#include <lua.h>
#include <stdbool.h>

/* Pops a key and a value, which may be nil, into the new map at the absolute index `map`. Returns
 * false, and leaves the key on top, if the map already has that key. */
bool nulls_add_member(lua_State *L, int map);

/* Whether the table has been decoded with a null member. */
bool nulls_are_kept(lua_State *L, int table);

/* Pushes a copy of such a table, in which those members have the value `null`. */
void nulls_push_explicit(lua_State *L, int table);

#endif
