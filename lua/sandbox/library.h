/* library.h -- everything that a recipe can name, apart from `tx` and `args`.
 *
 *     _G _VERSION array assert binary error getmetatable ipairs map next null pairs pcall
 *     rawequal rawget rawlen rawset select setmetatable tonumber tostring type xpcall
 *     math    all but random and randomseed
 *     string  byte char find format gmatch gsub len lower match pack packsize rep reverse sub
 *             unpack upper
 *     table   concat insert move pack remove sort unpack
 *     utf8    char codepoint len offset
 *     json    decode encode
 *     msgpack decode encode
 *
 * At the top of a recipe there is also require (host_require.c).
 *
 * They are Lua's, but for this: patterns are matched by lua/sandbox/pattern.h, which counts each step.
 * `pairs` and `next` have a fixed order (traversal.h). Metatables are those of metatables.h.
 * `tostring` and %s show no addresses. `array`, `map` and
 * `binary` mark what a value shall be in MessagePack (value.h). There are no coroutines, no
 * loading of code, no clock, no randomness. */
#ifndef LUA_SANDBOX_LIBRARY_H
#define LUA_SANDBOX_LIBRARY_H

#include <lua.h>

/* Pushes the table of all names, and gives strings their methods. Once a state. */
void library_push(lua_State *L);

#endif
