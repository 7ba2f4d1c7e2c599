/* lint.h -- what is wrong with a recipe, as far as its text tells.
 *
 * It must load, as the servers demand. Beyond that each name that it uses must mean
 * something: a global name that is none of the sandbox's, a function of `tx` or of a library
 * that does not exist, a method of `tx` that is called with a dot, a global that only functions assign. It does not follow scopes: a name that is
 * local anywhere is taken for known everywhere. */
#ifndef LUA_HOST_LINT_H
#define LUA_HOST_LINT_H

#include "core/base/bytes.h"
#include "lua/host/host.h"

/* What the servers would say when it is put, with the recipes that it requires `beside`: false, and a line of why is appended. */
bool lint_loads(struct bytes name, struct bytes source, struct host_beside beside,
                struct buf *out);

/* Appends one line for each finding, "name:line: what"; returns how many. */
unsigned lint_run(struct bytes name, struct bytes source, struct host_beside beside,
                  struct buf *out);

#endif
