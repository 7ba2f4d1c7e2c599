/* sources.h -- generates the source text of recipes that are expensive to compile or to run. */
#ifndef TESTS_FUZZ_COST_SOURCES_H
#define TESTS_FUZZ_COST_SOURCES_H

#include "core/base/bytes.h"

/* Both define the function `run`. */
void sources_put_repetitive(struct buf *out); /* one construct of Lua, many times */
void sources_put_triggers(struct buf *out); /* on the current family; they call load.lua */

#endif
