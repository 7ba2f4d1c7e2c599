#include "lua/api/zookeeper_locks.h"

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

static bool is_named_like_contender(struct bytes name)
{
    size_t end = name.len;

    while (end > 0 && name.ptr[end - 1] >= '0' && name.ptr[end - 1] <= '9') end--;
    if (name.len - end < SEQUENCE_DIGITS) return false;
    for (size_t i = 0; i < sizeof ENDINGS / sizeof *ENDINGS; i++) {
        const size_t len = strlen(ENDINGS[i]);

        if (end >= len && memcmp(name.ptr + end - len, ENDINGS[i], len) == 0) return true;
    }
    return false;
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
        found = is_named_like_contender(after) && node_find(v, buf_bytes(&child), &n) &&
                n.owner != 0;
    }
    buf_fini(&name);
    buf_fini(&child);
    return found;
}

static bool has_contender(struct kv_view *v, struct bytes path, uint32_t *reads)
{
    struct node n;

    if (!node_find(v, path, &n) || n.children == 0) return false;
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
