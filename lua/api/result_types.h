/* result_types.h -- gives a result the declared types where Lua cannot express the difference: an
 * empty table becomes an array where a list is declared, and a whole float becomes an integer.
 * Anything that does not match its declaration is left alone. Called inside sandbox_call() only. */
#ifndef LUA_API_RESULT_TYPES_H
#define LUA_API_RESULT_TYPES_H

#include "lua/api/schema.h"

/* Converts the value on top of the stack. Returns true if that value itself was replaced. */
bool result_types_apply(lua_State *L, const struct schema *s, const struct schema_type *t);

#endif
