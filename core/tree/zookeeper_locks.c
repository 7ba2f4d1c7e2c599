#include "core/tree/zookeeper_locks.h"

#include "core/tree/grant_layouts.h"
#include "core/tree/node.h"
#include "core/tree/path.h"

enum { LOOKS_MAX = 16, SEQUENCE_DIGITS = 10 };

/* What precedes the sequence number. Other ephemeral sequential nodes, such as the members of a
 * service, may share a path with a native lock. */
static const char *const ENDINGS[] = {
    "lock-",     /* Curator's mutex and LeaderSelector, go-zookeeper, ZooKeeper's manual */
    "latch-",    /* Curator's LeaderLatch */
    "lease-",    /* Curator's semaphore, in the child "leases" */
    "__READ__",  /* Curator's read-write lock */
    "__WRIT__",  /* ditto */
    "__lock__",  /* kazoo's Lock, WriteLock and Election */
    "__rlock__", /* kazoo's ReadLock */
};

static bool is_contender_prefix(struct bytes prefix)
{
    for (size_t i = 0; i < sizeof ENDINGS / sizeof *ENDINGS; i++) {
        const size_t len = strlen(ENDINGS[i]);

        if (prefix.len >= len &&
            memcmp(prefix.ptr + prefix.len - len, ENDINGS[i], len) == 0)
            return true;
    }
    return false;
}

static bool is_named_like_contender(struct bytes name)
{
    size_t end = name.len;

    while (end > 0 && name.ptr[end - 1] >= '0' && name.ptr[end - 1] <= '9') end--;
    return name.len - end >= SEQUENCE_DIGITS &&
           is_contender_prefix(bytes_of(name.ptr, end));
}

static bool has_contender_after(struct kv_view *v, struct bytes path, struct bytes after,
                                uint32_t *reads)
{
    struct buf name = { 0 }, child = { 0 };
    bool found = false;
    struct node n;

    for (int i = 0; i < LOOKS_MAX && !found; i++) {
        if (!node_child_next(v, path, after, KV_FORWARD, &name)) break;
        *reads += 1;
        path_join(&child, path, buf_bytes(&name));
        after = path_name(buf_bytes(&child));
        found = is_named_like_contender(after) &&
                node_read_head(v, buf_bytes(&child), &n) && n.owner != 0;
    }
    buf_fini(&name);
    buf_fini(&child);
    return found;
}

static bool has_contender(struct kv_view *v, struct bytes path, uint32_t *reads)
{
    struct node n;

    if (!node_read_head(v, path, &n) || n.children == 0) return false;
    return has_contender_after(v, path, BYTES_LIT(""), reads) ||
           (n.children > LOOKS_MAX &&
            has_contender_after(v, path, BYTES_LIT("_c_"), reads));
}

bool zookeeper_lock_is_at(struct kv_view *v, struct bytes path, uint32_t *reads)
{
    struct buf leases = { 0 };

    path_join(&leases, path, BYTES_LIT("leases"));
    const bool found =
        has_contender(v, path, reads) || has_contender(v, buf_bytes(&leases), reads);

    buf_fini(&leases);
    return found;
}

/* A TTL node in place of the holder is the lock delay. */
static bool uses_layout(struct kv_view *v, struct bytes path, const struct holder_layout *l)
{
    struct buf holder = { 0 };
    struct node n;

    if (!l->is_lock || !node_read_head(v, path, &n) || n.children == 0) return false;
    if (l->mark != NULL)
        return !node_lacks_data(&n) && bytes_begin_with(n.data, bytes_str(l->mark));
    const bool found = node_read_head(v, layout_path(l, path, &holder), &n);

    buf_fini(&holder);
    return found && (n.owner != 0 || n.life == NODE_TTL);
}

static bool native_lock_is_at(struct kv_view *v, struct bytes path)
{
    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        if (uses_layout(v, path, l)) return true;
    }
    return false;
}

bool zookeeper_lock_meets_native(struct kv_view *v, struct bytes prefix)
{
    if (!is_contender_prefix(prefix) || path_check_long(prefix) != 0) return false;
    const struct bytes path = path_parent(prefix);

    return native_lock_is_at(v, path) ||
           (!path_is_root(path) && bytes_equal(path_name(path), BYTES_LIT("leases")) &&
            native_lock_is_at(v, path_parent(path)));
}
