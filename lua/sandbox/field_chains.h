/* field_chains.h -- measures chains of field accesses, such as a.b[c.d].e, in Lua source.
 *
 * To name a value in an error message, Lua 5.4.4 recurses through the whole chain, and scans the
 * function's code for each access. No hook runs meanwhile, and a long chain overflows the C stack. */
#ifndef LUA_SANDBOX_FIELD_CHAINS_H
#define LUA_SANDBOX_FIELD_CHAINS_H

#include "core/base/bytes.h"

/* The limit on a chain's accesses times the tokens of its source. A token can compile to several
 * instructions, and one name then takes about 100 ms. */
enum { FIELD_CHAINS_WORK_MAX = 2 << 20 };

/* Returns an upper bound on the accesses in one chain, and counts `*tokens`. The source must compile. */
size_t field_chains_longest(struct bytes source, size_t *tokens);

#endif
