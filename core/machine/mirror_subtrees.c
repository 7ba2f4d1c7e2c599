#include "core/machine/mirror_subtrees.h"

#include "core/base/hash.h"
#include "core/tree/node.h"
#include "core/tree/path.h"

/* --- names --- */

void mirror_subtree_node(struct buf *out, struct bytes path)
{
    buf_put_text(out, MIRROR_DIRECTORY "/");
    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] == '/') buf_put_text(out, "%2F");
        else if (path.ptr[i] == '%') buf_put_text(out, "%25");
        else buf_put_u8(out, path.ptr[i]);
    }
}

static bool name_decode(struct bytes name, struct buf *path)
{
    for (size_t i = 0; i < name.len; i++) {
        const struct bytes rest = bytes_of(name.ptr + i, name.len - i);
        const bool is_slash = bytes_begin_with(rest, BYTES_LIT("%2F"));

        if (name.ptr[i] != '%') {
            buf_put_u8(path, name.ptr[i]);
            continue;
        }
        if (!is_slash && !bytes_begin_with(rest, BYTES_LIT("%25"))) return false;
        buf_put_u8(path, is_slash ? '/' : '%');
        i += 2;
    }
    return true;
}

/* The server writes its own nodes in transactions that cannot wait for a recall. */
const char *mirror_subtree_mistake(struct bytes path)
{
    struct buf node = { 0 };

    if (path_check(path) != 0) return path_mistake(path);
    if (path_is_root(path) || path_is_reserved(path) ||
        path_is_within(path, BYTES_LIT("/zookeeper"))) {
        return "linearizable mirrors cannot be enabled for /, /tidelock or /zookeeper, "
               "which contain the server's own nodes: choose another subtree";
    }
    mirror_subtree_node(&node, path);
    const bool fits = node.len <= PATH_BYTES_MAX;

    buf_fini(&node);
    return fits ? NULL
                : "the path is too long for linearizable mirrors: enable them for a "
                  "parent path instead";
}

/* --- the table --- */

/* 0 if the data is not a valid lease. */
static uint32_t lease_decode(struct bytes data)
{
    uint32_t ms = 0;

    for (size_t i = 0; i < data.len; i++) {
        if (data.ptr[i] < '0' || data.ptr[i] > '9' || ms > MIRROR_LEASE_MS_MAX) return 0;
        ms = 10 * ms + (uint32_t) (data.ptr[i] - '0');
    }
    return ms >= MIRROR_LEASE_MS_MIN && ms <= MIRROR_LEASE_MS_MAX ? ms : 0;
}

static bool entry_decode(struct bytes name, struct bytes data, struct mirror_subtree *s)
{
    *s = (struct mirror_subtree){ .lease_ms = lease_decode(data) };
    if (s->lease_ms != 0 && name_decode(name, &s->path) &&
        mirror_subtree_mistake(buf_bytes(&s->path)) == NULL) {
        return true;
    }
    buf_fini(&s->path);
    return false;
}

bool mirror_entry_is_valid(struct bytes name, struct bytes data)
{
    struct mirror_subtree s;

    if (!entry_decode(name, data, &s)) return false;
    buf_fini(&s.path);
    return true;
}

static void add(struct mirror_subtrees *t, struct bytes name, struct bytes data)
{
    struct mirror_subtree s;

    if (!entry_decode(name, data, &s)) return;
    t->fingerprint = hash_bytes(name, hash_u64(s.lease_ms, t->fingerprint));
    t->at[t->count++] = s;
}

void mirror_subtrees_load(struct mirror_subtrees *t, struct kv_view *v)
{
    const struct bytes directory = BYTES_LIT(MIRROR_DIRECTORY);
    struct buf name = { 0 }, path = { 0 };
    struct node n;

    mirror_subtrees_clear(t);
    if (!node_find(v, directory, &n)) return;
    for (int i = 0; i < MIRROR_SUBTREES_MAX; i++) {
        if (!node_child_next(v, directory, buf_bytes(&name), KV_FORWARD, &name)) break;
        path_join(&path, directory, buf_bytes(&name));
        if (node_find(v, buf_bytes(&path), &n)) add(t, buf_bytes(&name), n.data);
    }
    buf_fini(&name);
    buf_fini(&path);
}

void mirror_subtrees_clear(struct mirror_subtrees *t)
{
    while (t->count > 0) buf_fini(&t->at[--t->count].path);
    t->fingerprint = 0;
}

uint64_t mirror_subtrees_all(const struct mirror_subtrees *t)
{
    return t->count == MIRROR_SUBTREES_MAX ? UINT64_MAX : subtree_bit(t->count) - 1;
}

uint64_t mirror_subtrees_containing(const struct mirror_subtrees *t, struct bytes path)
{
    uint64_t mask = 0;

    for (uint32_t i = 0; i < t->count; i++) {
        if (path_is_within(path, buf_bytes(&t->at[i].path))) mask |= subtree_bit(i);
    }
    return mask;
}

/* The table is in the order of names, in which a path precedes the paths below it. */
int mirror_subtrees_innermost(const struct mirror_subtrees *t, struct bytes path)
{
    const uint64_t mask = mirror_subtrees_containing(t, path);

    return mask == 0 ? -1 : 63 - __builtin_clzll(mask);
}
