/* recipes.h -- generates recipe calls.
 *
 * The functions of the built-in recipes, their parameters and their constants are read from
 * the recipes' sources, and the names of the `tx` functions from the Lua binding, so new
 * ones are fuzzed without a change here. `tx` functions are called through probe.lua, which
 * runs a generated program. */
#ifndef TESTS_FUZZ_REQUESTS_RECIPES_H
#define TESTS_FUZZ_REQUESTS_RECIPES_H

#include "core/base/bytes.h"
#include "lua/host/shipped.h"

extern const struct recipe_shipped PROBE_RECIPES[]; /* the Lua files of this directory */
enum { PROBE_PROBE, PROBE_TRIGGERS, PROBE_VERSIONED, PROBE_COUNT };

void recipes_init(void); /* once */

/* The functions are numbered: those of the built-in recipes, then one for each `tx`
 * function. */
uint32_t recipes_count(void);
const char *recipes_label(uint32_t function); /* "lock.acquire", "tx:get" */
/* Half of the chosen functions belong to one recipe, so that calls meet each other. */
void recipes_focus(uint32_t recipe); /* any number */
uint32_t recipes_choose(void);
/* Packs two values: the name to call and its arguments. */
void recipes_pack_call(struct buf *out, uint32_t function);

void recipes_pack_program(struct buf *out); /* for probe.lua and triggers.lua */
struct bytes recipes_source(void);          /* of some recipe */
struct bytes recipes_word(void); /* a short string literal of a built-in recipe */

#endif
