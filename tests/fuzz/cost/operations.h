/* operations.h -- generates short recipes that repeat one operation of Lua, of its libraries or of
 * `tx` on large operands. Fuel must pay for each operation, or the clock must end it. */
#ifndef TESTS_FUZZ_COST_OPERATIONS_H
#define TESTS_FUZZ_COST_OPERATIONS_H

#include "core/base/bytes.h"

/* Defines the function `run`, and may bind it to the current family as a trigger. If the job of
 * the call (load.lua) waits, `run` waits for the family's directory. */
void operations_put_source(struct buf *out);

#endif
