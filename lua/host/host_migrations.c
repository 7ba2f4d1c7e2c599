/* host_migrations.c -- makes a recipe's calls wait while its data is migrated
 * (core/machine/resolver/recipe_migrations.h), so that no call sees half-migrated data.
 * Only recipes that declare a migration are checked, so other recipes pay nothing. */
#include <string.h>

#include "core/machine/resolver/recipe_migrations.h"
#include "core/tree/path.h"
#include "lua/host/host_inside.h"

bool host_has_migrations(lua_State *L)
{
    const int module = lua_gettop(L);
    bool some = false;

    lua_pushliteral(L, "on");
    if (lua_rawget(L, module) == LUA_TTABLE) {
        for (lua_pushnil(L); !some && lua_next(L, module + 1) != 0;
             lua_settop(L, module + 2)) {
            if (!lua_istable(L, -1)) continue;
            lua_pushliteral(L, "migrate");
            some = lua_rawget(L, -2) != LUA_TNIL;
        }
    }
    lua_settop(L, module);
    return some;
}

/* The functions that do it may call the recipe, and others on their way too. */
bool host_migrates(const struct lua_host *h, const struct recipe_state *s, struct tx *t)
{
    const struct script_event *event = h->frames[0].run.call->event;

    if (!s->has_migrations || (event != NULL && event->cause == SCRIPT_MIGRATES))
        return false;
    return migration_is_on(&t->over.view, bytes_str(s->name));
}

bool host_migrated_since(struct tx *t, struct bytes recipe, uint64_t began)
{
    struct buf path = { 0 };
    struct node n;

    path_join(&path, BYTES_LIT(SCRIPT_VERSIONS), recipe);
    const bool since = node_read(&t->over.view, buf_bytes(&path), &n) && n.mzxid > began;

    buf_fini(&path);
    return since || migration_is_on(&t->over.view, recipe);
}

void host_wait_for_migration(const struct recipe_state *s, struct script_result *out)
{
    struct buf path = { 0 };

    path_join(&path, BYTES_LIT(SCRIPT_MIGRATIONS), bytes_str(s->name));
    buf_clear(&out->paths);
    buf_put_bytes(&out->paths, buf_bytes(&path));
    out->until_gone = true;
    out->within_ms = 0;
    out->outcome = SCRIPT_WAIT;
    buf_fini(&path);
}
