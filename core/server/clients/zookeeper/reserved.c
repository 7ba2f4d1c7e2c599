#include "core/server/clients/zookeeper/reserved.h"

#include "core/jute/stored_acl.h"
#include "core/server/clients/job_read.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "core/tree/path.h"

static const char *const special[] = { "/zookeeper", "/zookeeper/config",
                                       "/zookeeper/quota" };
enum { SPECIAL_COUNT = sizeof special / sizeof special[0] };

static struct bytes or_root(struct bytes path)
{
    return path.len == 0 ? BYTES_LIT("/") : path;
}

bool zk_path_is_special(struct bytes path)
{
    for (size_t i = 0; i < SPECIAL_COUNT; i++) {
        if (bytes_equal(path, bytes_str(special[i]))) return true;
    }
    return false;
}

bool zk_path_is_config(struct bytes path)
{
    return bytes_equal(path, BYTES_LIT("/zookeeper/config"));
}

bool zk_path_is_hidden(struct bytes path)
{
    return path_is_reserved(path) || path_is_within(path, BYTES_LIT(STORED_ACL_ROOT)) ||
           bytes_equal(path, BYTES_LIT(STORED_ACL_MARKER)) ||
           path_is_within(path, BYTES_LIT(ACL_SUPERUSER_NODE));
}

/* --- nodes --- */

/* True if this special node is not stored yet. */
static bool is_missing(struct kv_view *v, const char *path)
{
    struct node n;

    return !node_read(v, bytes_str(path), &n);
}

/* Returns the correction to a node's stored child count for ZooKeeper clients. It adds the
 * special nodes that are not stored yet, and subtracts the hidden nodes. */
static uint64_t children_more(struct kv_view *v, struct bytes path)
{
    if (bytes_equal(path, BYTES_LIT("/"))) {
        return (uint64_t) is_missing(v, special[0]) - !is_missing(v, "/tidelock");
    }
    if (!bytes_equal(path, bytes_str(special[0]))) return 0;
    return (uint64_t) is_missing(v, special[1]) + is_missing(v, special[2]) -
           !is_missing(v, STORED_ACL_ROOT) - !is_missing(v, STORED_ACL_MARKER) -
           !is_missing(v, ACL_SUPERUSER_NODE);
}

/* True for the root and the special nodes. In ZooKeeper, these exist from the start and have
 * empty data. */
static bool is_given(struct bytes path)
{
    return path.len == 1 || zk_path_is_special(path);
}

/* Fills in the generated content of /zookeeper/config, unless an operator has stored data there
 * through the native port. */
static void fill_config(const struct zk_all *all, struct zk_node *n)
{
    n->stat.aversion = -1;
    if (n->data.len > 0 || all->config_node.data.len == 0) return;
    n->data = buf_bytes(&all->config_node.data);
    n->stat.data_length = (uint32_t) n->data.len;
    n->stat.mzxid = all->config_node.zxid; /* setWatches detects a change by this zxid */
}

bool zk_node_read(struct conn *c, struct bytes path, struct zk_node *n)
{
    struct kv_view *v = driver_view(c->service->driver);
    struct node node;

    meter_add(c, METER_NODE_STEPS + path.len / WATCH_STEP_BYTES);
    path = or_root(path);
    *n = (struct zk_node){ .data = BYTES_LIT(""), .given = is_given(path) };
    if (zk_path_is_hidden(path)) return false;
    if (node_read(v, path, &node)) {
        const struct node_acl acl = { node.acl, node.aversion };

        meter_add(c, node_bytes(&node) / METER_DATA_BYTES);
        n->stat = node_stat(&node);
        if (!n->given || node.data.ptr != NULL) n->data = node.data;
        n->acl = acl.list;
        n->stat.aversion = acl.version;
    } else if (!zk_path_is_special(path)) {
        return false;
    }
    if (zk_path_is_config(path)) fill_config(c->all, n);
    n->stat.num_children += children_more(v, path);
    return true;
}

int32_t zk_missing_put(struct buf *out, struct kv_view *v, struct bytes path)
{
    int32_t count = 0;

    for (size_t i = 0; i < SPECIAL_COUNT; i++) {
        const struct bytes child = bytes_str(special[i]);

        if (!bytes_equal(path_parent(child), path) || !is_missing(v, special[i])) continue;
        jute_put_bytes(out, path_name(child));
        count++;
    }
    return count;
}

bool zk_child_is_hidden(struct bytes path, struct bytes name)
{
    if (path.len == 1) return bytes_equal(name, BYTES_LIT("tidelock"));
    return name.len > 0 && name.ptr[0] == '.' && bytes_equal(path, bytes_str(special[0])) &&
           (bytes_equal(name, BYTES_LIT(".acl")) || bytes_equal(name, BYTES_LIT(".mark")) ||
            bytes_equal(name, BYTES_LIT(".super")));
}

int32_t zk_children_put(struct buf *out, struct job *j, struct bytes path,
                        uint64_t steps_max)
{
    struct conn *c = j->conn;
    struct kv_pausable pausable;
    struct kv_view *v = job_seek_view(j, &pausable);
    /* With METER_ATOMIC_STEPS, the request fails if the listing exceeds `steps_max`. Only
     * CPU work counts in that case, so that a slow disk cannot cause the failure. */
    uint64_t (*const steps)(const struct service *) =
        steps_max == METER_ATOMIC_STEPS ? meter_cpu_steps : meter_steps;
    bool stops = false;
    struct buf name = { 0 }, next = { 0 };

    path = or_root(path);
    const size_t at = out->len, end = at + ZK_NAMES_BYTES_MAX;
    int32_t count = zk_missing_put(out, v, path);
    while (!stops && !j->unfinished &&
           node_child_next(v, path, buf_bytes(&name), KV_FORWARD, &next)) {
        const struct buf swap = name;

        name = next;
        next = swap;
        if (zk_child_is_hidden(path, buf_bytes(&name))) continue;
        jute_put_bytes(out, buf_bytes(&name));
        meter_add_name(c, path.len + name.len);
        /* Long names cost more steps to read, so raise the step limit with each name's
         * length. Otherwise a listing could fail although it fits in ZK_NAMES_BYTES_MAX. */
        if (steps == meter_cpu_steps) steps_max += name.len / 2;
        stops = ++count > ZK_NAMES_MAX || out->len > end || steps(c->service) > steps_max ||
                meter_is_overdue(&c->service->meter, out->len - at);
    }
    buf_fini(&name);
    buf_fini(&next);
    return stops ? -1 : count;
}

int32_t zk_special_count_below(struct bytes path)
{
    int32_t count = 0;

    for (size_t i = 0; i < SPECIAL_COUNT; i++) {
        const struct bytes other = bytes_str(special[i]);

        count += other.len > path.len && path_is_within(other, path);
    }
    return count;
}

/* --- paths --- */

bool zk_path_is_malformed(struct bytes path)
{
    return path.len == 0 || memchr(path.ptr, '/', path.len) == NULL ||
           memchr(path.ptr, '\0', path.len) != NULL;
}

/* True if the path has a character above U+FFFF. ZooKeeper rejects such a path, because
 * Java stores the character as a UTF-16 surrogate pair. */
static bool is_above_java(struct bytes path)
{
    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] >= 0xf0) return true;
    }
    return false;
}

bool zk_path_is_valid(struct bytes path, bool sequential, struct buf *scratch)
{
    if (is_above_java(path)) return false;
    if (!sequential) return path_check_long(path) == 0;
    buf_clear(scratch);
    buf_put_bytes_raw(scratch, path);
    buf_put_u8(scratch, '0');
    return path_check_long(buf_bytes(scratch)) == 0;
}

struct bytes zk_path_parent(struct bytes path)
{
    while (path.ptr[path.len - 1] != '/') path.len--;
    if (path.len > 1) path.len--;
    return path;
}

/* --- stat --- */

void zk_put_stat(struct buf *out, const struct stat_view *s)
{
    jute_put_long(out, (int64_t) s->czxid);
    jute_put_long(out, (int64_t) s->mzxid);
    jute_put_long(out, s->ctime);
    jute_put_long(out, s->mtime);
    jute_put_int(out, s->version);
    jute_put_int(out, s->cversion);
    jute_put_int(out, s->aversion);
    jute_put_long(out, (int64_t) s->ephemeral_owner);
    jute_put_int(out, (int32_t) s->data_length);
    jute_put_int(out, (int32_t) s->num_children);
    jute_put_long(out, (int64_t) s->pzxid);
}

void zk_node_put_stat(struct buf *out, const struct zk_node *n)
{
    struct stat_view s = n->stat;

    if (n->given) {
        s.czxid = 0;
        s.ctime = 0;
    }
    if (n->given && s.version == 0) {
        s.mzxid = 0;
        s.mtime = 0;
    }
    zk_put_stat(out, &s);
}
