#include "core/access/owner.h"

#include <stdio.h>

#include "core/tree/node.h"
#include "core/tree/path.h"

bool owner_read(struct kv_view *v, struct bytes recipe, struct recipe_owner *owner)
{
    char path[sizeof RECIPE_OWNERS + 80] = RECIPE_OWNERS "/";
    const size_t at = sizeof RECIPE_OWNERS;
    struct node n;

    owner->name[0] = '\0';
    owner->since = 0;
    if (recipe.len == 0 || recipe.len > sizeof path - at) return false;
    memcpy(path + at, recipe.ptr, recipe.len);
    if (path_check(bytes_of(path, at + recipe.len)) != 0) return false;
    if (!node_read(v, bytes_of(path, at + recipe.len), &n)) return false;
    owner->since = n.mzxid;
    if (n.data.len == 0) return false;
    /* An administrator's typing error must not remove the confinement. No user has this
     * name. */
    const struct bytes name = access_name_fits(n.data) ? n.data : BYTES_LIT("(invalid)");

    snprintf(owner->name, sizeof owner->name, "%.*s", (int) name.len,
             (const char *) name.ptr);
    return true;
}
