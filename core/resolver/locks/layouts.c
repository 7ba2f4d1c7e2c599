#include "core/resolver/locks/layouts.h"

#include "core/tree/path.h"

#define SUFFIX(text)                                                                       \
    {                                                                                      \
        .ptr = (const uint8_t *) (text), .len = sizeof(text) - 1                           \
    }

const struct holder_layout LAYOUTS[] = {
    { SUFFIX("/holder"), false, "lock", true },
    { SUFFIX("/leader"), false, "election", true },
    { SUFFIX("/writer"), false, "rwlock", true },
    { SUFFIX("/readers"), true, "rwlock", true },
    { SUFFIX("/holders"), true, "semaphore", true },
    { SUFFIX("/claims"), true, "queue", false },
    { SUFFIX("/members"), true, "registry", false },
    { SUFFIX("/leases"), true, "id", false },
    { SUFFIX("/workers"), true, "partitions", false },
};
const size_t LAYOUTS_COUNT = sizeof LAYOUTS / sizeof *LAYOUTS;

const struct holder_layout *layout_of_node(struct bytes node, struct bytes *lock)
{
    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        const struct bytes at = l->is_directory ? path_parent(node) : node;

        if (at.len <= l->suffix.len) continue;
        const size_t len = at.len - l->suffix.len;

        if (!bytes_equal(bytes_of(at.ptr + len, l->suffix.len), l->suffix)) continue;
        *lock = bytes_of(at.ptr, len);
        return l;
    }
    return NULL;
}
