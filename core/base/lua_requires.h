/* lua_requires.h -- finds calls of `require` in Lua source, without running it. */
#ifndef CORE_BASE_LUA_REQUIRES_H
#define CORE_BASE_LUA_REQUIRES_H

#include <stdbool.h>

#include "core/base/bytes.h"

/* Whether the word `require` is followed by the string literal `name`, with or without
 * parentheses. Text in comments and strings does not count. The source need not be valid Lua. */
bool lua_source_requires(struct bytes source, const char *name);

#endif
