#include "core/tree/grant_layouts.h"

#include "core/tree/path.h"

#define SUFFIX(text)                                                                       \
    {                                                                                      \
        .ptr = (const uint8_t *) (text), .len = sizeof(text) - 1                           \
    }

const struct holder_layout LAYOUTS[] = {
    { SUFFIX("/holder"), false, "lock", true, NULL, NULL },
    { SUFFIX("/leader"), false, "election", true, NULL, NULL },
    { SUFFIX("/writer"), false, "rwlock", true, NULL, NULL },
    { SUFFIX("/readers"), true, "rwlock", true, "rwlock", "read" },
    { SUFFIX("/holders"), true, "semaphore", true, "limit ", NULL },
    { SUFFIX("/claims"), true, "queue", false, NULL, NULL },
    { SUFFIX("/members"), true, "registry", false, NULL, NULL },
    { SUFFIX("/leases"), true, "id", false, NULL, NULL },
    { SUFFIX("/workers"), true, "partitions", false, NULL, NULL },
};
const size_t LAYOUTS_COUNT = sizeof LAYOUTS / sizeof *LAYOUTS;

struct bytes layout_lock_of(const struct holder_layout *l, struct bytes node)
{
    const struct bytes at = l->is_directory ? path_parent(node) : node;
    const size_t len = at.len - l->suffix.len;

    return at.len > l->suffix.len &&
                   bytes_equal(bytes_of(at.ptr + len, l->suffix.len), l->suffix)
               ? bytes_of(at.ptr, len)
               : (struct bytes){ 0 };
}

const struct holder_layout *layout_of_node(struct bytes node, struct bytes *lock)
{
    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        const struct bytes found = layout_lock_of(l, node);

        if (found.len == 0) continue;
        *lock = found;
        return l;
    }
    return NULL;
}

struct bytes layout_path(const struct holder_layout *l, struct bytes lock, struct buf *path)
{
    buf_clear(path);
    buf_put_bytes_raw(path, lock);
    buf_put_bytes_raw(path, l->suffix);
    return buf_bytes(path);
}
