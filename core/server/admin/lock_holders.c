#include "core/server/admin/lock_holders.h"

#include "core/kv/pause.h"
#include "core/tree/node.h"
#include "core/tree/path.h"

/* The maximum number of bytes of nodes that one page of results loads. */
enum { PAGE_READ_BYTES_MAX = 16 << 20, PAGE_SLOW_SEEKS_US_MAX = 50000 };
/* A path is compared in each seek, and escaped in the response. */
enum { PATH_BYTE_WEIGHT = 32 };

/* The names of the nodes that represent holders in the built-in recipes. Each recipe's source
 * file describes its nodes. A name that ends in a slash is a directory of holders. */
static const struct {
    const char *name, *kind;
} layouts[] = {
    { "holder", "lock" },          { "leader", "election" },
    { "writer", "rwlock, write" }, { "readers/", "rwlock, read" },
    { "holders/", "semaphore" },   { "claims/", "queue item" },
    { "members/", "registry" },
};

static struct bytes last_name(struct bytes path)
{
    const struct bytes parent = path_parent(path);
    const size_t cut = parent.len == 1 ? 1 : parent.len + 1;

    return bytes_of(path.ptr + cut, path.len - cut);
}

/* If `path` is the node of a holder, returns the kind of grant, such as "lock" or
 * "election", and sets `of` to the path of that lock or election. Otherwise returns
 * NULL. */
static const char *kind_of(struct bytes path, struct bytes *of)
{
    for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        const struct bytes name = bytes_str(layouts[i].name);
        const bool folder = name.ptr[name.len - 1] == '/';
        const struct bytes at = folder ? path_parent(path) : path;

        if (at.len <= 1 ||
            !bytes_equal(last_name(at), bytes_of(name.ptr, name.len - folder)))
            continue;
        *of = path_parent(at);
        return layouts[i].kind;
    }
    return NULL;
}

static uint64_t count_children(struct kv_view *v, struct bytes of, const char *directory,
                               size_t *bytes)
{
    struct buf path = { 0 };
    struct node n = { 0 };

    buf_put_bytes_raw(&path, of);
    buf_put_bytes_raw(&path, bytes_str(directory));
    const uint64_t count = path.len <= PATH_BYTES_MAX && node_read(v, buf_bytes(&path), &n)
                               ? (uint64_t) node_stat(&n).num_children
                               : 0;
    *bytes += node_bytes(&n);
    buf_fini(&path);
    return count;
}

/* Counts the waiters of the lock at path `of`. Each waiter has one node in `of`/queue and
 * one in `of`/calls. A nested lock can add unrelated nodes to either directory, so the
 * smaller count is used. */
static uint64_t count_waiting(struct kv_view *v, struct bytes of, size_t *bytes)
{
    const uint64_t places = count_children(v, of, "/queue", bytes);
    const uint64_t calls = count_children(v, of, "/calls", bytes);

    return calls < places ? calls : places;
}

bool lock_holders_each(struct kv_view *v, struct buf *after, lock_holder_fn each, void *ctx)
{
    const uint64_t until_us = kv_slow_seeks_us(v) + PAGE_SLOW_SEEKS_US_MAX;
    enum kv_step step = KV_FOUND;
    struct buf next = { 0 };
    struct node n;
    struct lock_hold h;
    size_t bytes = 0;

    if (after->len == 0) buf_put_u8(after, 'e');
    for (int looked = 0; looked < LOCK_HOLDERS_SCAN_MAX && bytes < PAGE_READ_BYTES_MAX;
         looked++) {
        if (kv_slow_seeks_us(v) > until_us) break;
        step = kv_seek_step(v, BYTES_LIT("e"), buf_bytes(after), KV_FORWARD, 0, &next);
        if (step != KV_FOUND) break;
        buf_clear(after);
        buf_put_bytes_raw(after, buf_bytes(&next));
        const struct bytes path = node_owner_key_path(buf_bytes(after));
        bytes += PATH_BYTE_WEIGHT * path.len;
        h.kind = kind_of(path, &h.path);
        if (h.kind == NULL || !node_read(v, path, &n)) continue;
        const struct stat_view stat = node_stat(&n);
        h.session = stat.ephemeral_owner;
        h.token = stat.czxid;
        h.since_ms = stat.ctime;
        bytes += node_bytes(&n);
        h.waiting = count_waiting(v, h.path, &bytes);
        each(ctx, &h);
    }
    buf_fini(&next);
    return step != KV_NONE;
}
