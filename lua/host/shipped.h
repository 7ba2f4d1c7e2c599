/* shipped.h -- Lua sources that come with the programs; made by recipes/embed.sh. */
#ifndef LUA_HOST_SHIPPED_H
#define LUA_HOST_SHIPPED_H

#include <stddef.h>

#include "core/base/bytes.h"

struct recipe_shipped {
    const char *name; /* NULL ends the array */
    const unsigned char *source;
    size_t len;
};

extern const struct recipe_shipped RECIPES_SHIPPED[];
/* Of recipes whose trees lie otherwise since LEVEL_NEWEST: their texts of the level before
 * (recipes/before). Servers of two versions would disagree about them else. */
extern const struct recipe_shipped RECIPES_BEFORE[];
/* The text that a cluster of this level runs; level 0: the newest. NULL: there is no such recipe. */
const struct recipe_shipped *shipped_at_level(const struct recipe_shipped *newest,
                                          const struct recipe_shipped *before,
                                          struct bytes name, uint32_t level);
extern const struct recipe_shipped TRIAL_SHIPPED[]; /* lua/trial/trial.lua */
extern const struct recipe_shipped CLIENT_SHIPPED[]; /* lua/client/tidelock.lua */

#endif
