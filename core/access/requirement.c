#include "core/access/requirement.h"

#include "core/tree/path.h"

struct requirement requirement_of_cluster(enum cluster_permission permission)
{
    return (struct requirement){ cluster_permission_name(permission), BYTES_LIT("/"),
                                 cluster_permission_word(permission) };
}

struct requirement requirement_of(unsigned right, struct bytes path)
{
    if (path_is_within(path, BYTES_LIT(RULES_BACKUP_NODES)))
        return requirement_of_cluster(CLUSTER_BACKUP);
    const char *word =
        right_name(path_is_reserved(path) ? (unsigned) PERMISSION_ADMIN : right);

    return (struct requirement){ word, path, word };
}

void requirement_put(struct buf *out, struct requirement needed)
{
    buf_printf(out, "requires the `%s` permission on ", needed.word);
    buf_put_bytes_raw(out, needed.path);
}
