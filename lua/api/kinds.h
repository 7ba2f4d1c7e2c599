/* kinds.h -- recognizes which recipe uses a path.
 *
 * Released clients and stored data fix the layout of each recipe, so there is no common marker.
 * A recipe is recognized by the state that it keeps: the data of its node, a grant, an item or a
 * waiting call. A path without such state belongs to nobody. A counter is an ordinary node with a
 * number, and cannot be told from a user's data. Any other recipe marks its path with tx:claim().
 *
 * These checks need no permission, because a user may have none above its own path. They overwrite
 * run->name and run->other. */
#ifndef LUA_API_KINDS_H
#define LUA_API_KINDS_H

#include "lua/api/tx.h"

/* If the last name in `path` is reserved by the recipe that uses its parent, returns a noun for
 * that recipe, such as "read-write lock". Otherwise NULL. */
const char *kinds_reserver_of(lua_State *L, struct tx_run *run, struct bytes path);

/* Fails the call with the code `wrong_kind` and the message on top of the stack. */
_Noreturn void kinds_refuse(lua_State *L);

/* Whether a check of `path` may depend on what is there. A producer needs no `read` permission, and
 * its own creates reveal as much. For anyone else the check passes, and the next access is denied. */
bool kinds_are_visible(const struct tx_run *run, struct bytes path);

#endif
