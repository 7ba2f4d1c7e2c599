#include "core/access/requirement.h"

#include "core/tree/path.h"
#include "core/tree/visibility.h"

struct requirement requirement_of_cluster(enum cluster_permission permission)
{
    return (struct requirement){ cluster_permission_name(permission), BYTES_LIT("/"),
                                 cluster_permission_word(permission) };
}

struct requirement requirement_of(unsigned right, struct bytes path)
{
    if (path_is_within(path, BYTES_LIT(RULES_BACKUP_NODES)))
        return requirement_of_cluster(CLUSTER_BACKUP);
    if (right == PERMISSION_READ && visibility_config_of(path).len > 0 &&
        !path_is_reserved(path))
        return (struct requirement){ "read,write", visibility_config_of(path),
                                     "read,write" };
    const char *word =
        right_name(path_is_reserved(path) ? (unsigned) PERMISSION_ADMIN : right);

    return (struct requirement){ word, path, word };
}

/* For an action that is not allowed, the deciding rule can only be a deny rule. */
struct bytes requirement_blocked_by(const struct rules *r, struct bytes word,
                                    struct bytes path)
{
    struct bytes rule = { 0 };
    enum cluster_permission cluster;

    if (r == NULL) return rule;
    if (path_is_root(path) && cluster_permission_of_word(word, &cluster))
        return rules_grant(r, cluster) ? rule : rules_why_granted(r, cluster);
    const unsigned rights = right_of(word) != 0 ? right_of(word) : PERMISSION_DATA;
    const uint64_t recipe = right_of(word) != 0 ? 0 : rules_recipe(r, word);

    for (unsigned right = 1; rule.len == 0 && right <= PERMISSION_ADMIN; right *= 2) {
        if ((rights & right) != 0 && !rules_may(r, recipe, right, path))
            rule = rules_why(r, recipe, right, path);
    }
    return rule;
}

void requirement_put(struct buf *out, struct requirement needed)
{
    buf_printf(out, "requires the `%s` permission on ", needed.word);
    /* Permissions are checked before the syntax, so the path can be as long as a request. */
    const bool is_cut = needed.path.len > LONG_PATH_BYTES_MAX;

    buf_put(out, needed.path.ptr, is_cut ? PATH_BYTES_MAX : needed.path.len);
    if (is_cut) buf_put_text(out, "...");
}
