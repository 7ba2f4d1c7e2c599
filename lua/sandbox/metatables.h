/* metatables.h -- setmetatable and getmetatable for recipes. Called inside sandbox_call() only.
 *
 * Lua never sees a recipe's metatable. It sees a *dispatcher*, whose C functions look up each event
 * in the recipe's metatable when the event occurs. A dispatcher also holds the metatable that the
 * sandbox itself gave the table, such as the mark of an array (value.h).
 *
 * Invariants
 *   M1  A metamethod is called only on behalf of recipe code. While the host works on a table, no
 *       recipe code can change it or enter `tx`: a read follows `__index` only through tables, and
 *       a write is raw.
 *   M2  Every event costs fuel, also in a chain or in a loop of a library function.
 *   M3  `__gc`, `__mode` and `__close` have no effect, whenever they are set.
 *   M4  A recipe gets no metatable but its own, and cannot replace one that has `__index` or
 *       `__metatable`. */
#ifndef LUA_SANDBOX_METATABLES_H
#define LUA_SANDBOX_METATABLES_H

#include <lua.h>
#include <stdbool.h>

int metatables_get(lua_State *L);
int metatables_set(lua_State *L);

/* Pushes the field `event` of the recipe's metatable, for a call. Returns false, and pushes nothing,
 * if there is none or if M1 forbids the call. */
bool metatables_push_method(lua_State *L, int index, const char *event);

/* As lua_getmetatable() and lua_setmetatable(), for the sandbox's own metatable of a table that may
 * also have a recipe's. */
bool metatables_push_own(lua_State *L, int index);
void metatables_set_own(lua_State *L, int index);

/* The price of a list function rests on the raw length. A table with `__len` is therefore replaced,
 * on the stack, by a view of it in which each access costs fuel. */
void metatables_meter_list(lua_State *L, int index);

#endif
