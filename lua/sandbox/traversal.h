/* traversal.h -- `pairs` and `next`, in an order that depends on neither hashes nor addresses.
 *
 * `pairs` visits integers and strings in the order of keys.h, then floats, false, true, and tables
 * in the order of their creation. Other keys are an error. It does not visit keys that are added
 * while it runs.
 *
 * `next` has the same order, except that a key that is added after `next` has seen the table comes
 * after the older keys. A step therefore takes constant time on average. */
#ifndef LUA_SANDBOX_TRAVERSAL_H
#define LUA_SANDBOX_TRAVERSAL_H

#include <lua.h>

int traversal_pairs(lua_State *L);
int traversal_next(lua_State *L);

#endif
