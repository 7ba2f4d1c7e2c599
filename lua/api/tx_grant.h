/* tx_grant.h -- the functions that the server supplies for each declared grant. */
#ifndef LUA_API_TX_GRANT_H
#define LUA_API_TX_GRANT_H

#include "lua/api/schema.h"
#include "lua/api/tx.h"

/* Callers append these to the name of the function that gives the grant. */
#define GRANT_RELEASE_SUFFIX   "._release"
#define GRANT_REMAINING_SUFFIX "._remaining"

enum grant_supplied { GRANT_RELEASE, GRANT_REMAINING };

/* Overwrites the chosen options with those that the table at this absolute index has. */
void grant_options_read(lua_State *L, int table, unsigned which, struct grant_options *o);

/* Whether the call is of the function with this name, which has the form RECIPE.FUNCTION. */
bool grant_name_is_called(struct bytes name, const struct script_call *call);

/* Pushes a function that is called like a recipe's, with `tx` and { path, token, paths }. */
void grant_push_function(lua_State *L, struct tx_run *run, enum grant_supplied which);

#endif
