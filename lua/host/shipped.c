#include "lua/host/shipped.h"

#include "core/base/level.h"

static const struct recipe_shipped *find(const struct recipe_shipped *in, struct bytes name)
{
    while (in->name != NULL && !bytes_equal(bytes_str(in->name), name)) in++;
    return in->name != NULL ? in : NULL;
}

const struct recipe_shipped *shipped_at_level(const struct recipe_shipped *newest,
                                              const struct recipe_shipped *before,
                                              struct bytes name, uint32_t level)
{
    const struct recipe_shipped *found = NULL;

    if (level != 0 && level < LEVEL_NEWEST) found = find(before, name);
    return found != NULL ? found : find(newest, name);
}
