/* lua_requires.h -- finds calls of `require` in Lua source, without running it. */
#ifndef CORE_BASE_LUA_REQUIRES_H
#define CORE_BASE_LUA_REQUIRES_H

#include <stdbool.h>

#include "core/base/bytes.h"

/* Whether the word `require` is followed by the string literal `name`, with or without
 * parentheses. Text in comments and strings does not count. The source need not be valid Lua. */
bool lua_source_requires(struct bytes source, const char *name);
/* Appends the first `max` such names, each as buf_put_bytes(). */
void lua_source_list_requires(struct bytes source, size_t max, struct buf *names);

struct lua_module {
    struct bytes name, source;
};

/* Sorts the modules so that each follows those that it requires, and otherwise by name. Members of
 * a cycle come last. Takes count^2 bytes and steps. Returns a name that occurs twice, and then the
 * order is unspecified, or else null bytes. */
struct bytes lua_modules_sort(struct lua_module *modules, size_t count);

#endif
