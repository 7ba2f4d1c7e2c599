#include "cli/recipe/stored_sources.h"

#include "cli/common/ask.h"
#include "cli/common/fetch.h"
#include "cli/common/report.h"
#include "cli/recipe/recipe.h"
#include "core/base/errors.h"
#include "lua/host/shipped.h"

bool stored_sources_find(void *ctx, struct bytes name, struct bytes *source)
{
    const struct recipe_shipped *r = recipe_find_shipped(name);
    struct stored_sources *s = ctx;
    struct fetched_node n = { 0 };

    if (s->count == STORED_SOURCES_MAX) return false;
    s->code = s->remote == NULL ? ERR_NO_NODE
                                : fetch_node(s->o, s->remote, &n, SCRIPT_DIRECTORY "/%.*s",
                                             PRINTED(name));
    s->at[s->count++] = n.data;
    *source =
        n.data.len == 0 && r != NULL ? bytes_of(r->source, r->len) : buf_bytes(&n.data);
    return n.data.len > 0 || r != NULL;
}

void stored_sources_fini(struct stored_sources *s)
{
    for (size_t i = 0; i < s->count; i++) buf_fini(&s->at[i]);
    s->count = 0;
}
