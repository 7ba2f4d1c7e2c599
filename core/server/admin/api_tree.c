#include "core/server/admin/api_tree.h"

#include "core/base/utf8.h"
#include "core/kv/pause.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_list.h"
#include "core/tree/node.h"
#include "core/tree/path.h"
#include "core/tree/quota.h"

enum { CHILDREN_SKIPPED_MAX = 2000, DATA_SHOWN_MAX = 4096 };
enum {
    /* A page of results ends once it has loaded this many bytes of node data. The last child
     * can exceed the limit, because its size is unknown until it is loaded. */
    PAGE_READ_BYTES_MAX = 16 << 20,
    PAGE_SLOW_SEEKS_US_MAX = 50000,
    SKIPPED_CHILD_BYTES = 16 << 10, /* of a skipped child's data count as one more child */
};

static void put_node(struct buf *out, struct kv_view *v, struct bytes path,
                     const struct node *n)
{
    const struct stat_view s = node_stat(n);
    struct quota q;

    json_number(out, "created_ms", s.ctime);
    json_number(out, "changed_ms", s.mtime);
    json_number(out, "version", s.version);
    json_number(out, "children", (int64_t) s.num_children);
    json_number(out, "bytes", (int64_t) s.data_length);
    if (s.ephemeral_owner != 0) json_id(out, "session", s.ephemeral_owner);
    if (!quota_read(v, path, &q)) return;
    json_number(out, "quota_nodes", (int64_t) q.nodes);
    json_number(out, "quota_nodes_max", (int64_t) q.nodes_max);
    json_number(out, "quota_bytes", (int64_t) q.bytes);
    json_number(out, "quota_bytes_max", (int64_t) q.bytes_max);
}

/* Appends one page of the children that the user may read. The cursor is the last such child,
 * because another child's name is secret. A page that gets no further than the previous one
 * reports "truncated" instead. */
static void put_children(struct buf *out, const struct api_request *q, struct bytes path)
{
    struct kv_pausable pausable;
    bool is_paused = false, is_complete = false;
    struct kv_view *v =
        kv_pausable_init(&pausable, driver_view(q->admin->driver), 0, &is_paused);
    struct buf name = { 0 }, next = { 0 }, child = { 0 }, cursor = { 0 };
    struct api_list list;
    struct node n;
    int skipped = 0;
    size_t bytes = 0;

    pausable.slow_until_us = kv_slow_seeks_us(v) + PAGE_SLOW_SEEKS_US_MAX;
    api_list_begin(&list, q, out, "list");
    buf_put_bytes_raw(&name, buf_bytes(&list.after));
    while (!api_list_is_full(&list) && bytes < PAGE_READ_BYTES_MAX &&
           skipped < CHILDREN_SKIPPED_MAX) {
        if (!node_child_next(v, path, buf_bytes(&name), KV_FORWARD, &next)) {
            is_complete = !is_paused;
            break;
        }
        const struct buf swap = name;
        name = next;
        next = swap;
        buf_clear(&child);
        buf_put_bytes_raw(&child, path);
        if (path.len > 1) buf_put_u8(&child, '/');
        buf_put_bytes_raw(&child, buf_bytes(&name));
        const bool exists = node_read(v, buf_bytes(&child), &n);

        if (!exists || !login_may_read(q->admin, q->login, buf_bytes(&child)) ||
            !login_passes_acl(q->admin, q->login, buf_bytes(&child), n.acl)) {
            /* The seek has loaded its data too. */
            skipped += 1 + (exists ? (int) (node_bytes(&n) / SKIPPED_CHILD_BYTES) : 0);
            continue;
        }
        bytes += n.data.len;
        buf_clear(&cursor);
        buf_put_bytes_raw(&cursor, buf_bytes(&name));
        api_list_row_begin(&list);
        json_text(out, "name", buf_bytes(&name));
        put_node(out, v, buf_bytes(&child), &n);
        api_list_row_end(&list);
    }
    api_list_end(&list, is_complete ? BYTES_LIT("") : buf_bytes(&cursor));
    if (!is_complete && cursor.len == 0) json_bool(out, "truncated", true);
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&child);
    buf_fini(&cursor);
}

/* A wildcard stays the byte RULE_ANY, which no path contains. */
static void put_readable(struct buf *out, const struct api_request *q)
{
    const struct rules *rules = login_viewer(q->admin, q->login).rules;
    struct bytes path;

    json_key(out, "readable");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; rules != NULL && rules_path_at(rules, i, &path); i++) {
        if (path.len == 0 || !rules_may(rules, 0, PERMISSION_READ, path)) continue;
        json_item(out);
        json_text(out, "path", path);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

static void put_data(struct buf *out, struct bytes data)
{
    const struct bytes shown = utf8_head(data, DATA_SHOWN_MAX);

    json_text(out, "data", shown);
    json_number(out, "data_bytes", (int64_t) shown.len);
}

int api_tree_check(const struct api_request *q, struct bytes path, const char **why)
{
    struct node n;

    *why = "this is not a valid path";
    if (path_check_long(path) != 0) return 404;
    *why = path_is_reserved(path) ? "this path requires the permission `admin`"
                                  : "this path requires the permission `read`";
    if (!login_may_read(q->admin, q->login, path)) return 403;
    *why = "this node has a ZooKeeper ACL that denies reading it";
    if (!node_read(driver_view(q->admin->driver), path, &n)) return 200;
    return login_passes_acl(q->admin, q->login, path, n.acl) ? 200 : 403;
}

static int put_subtree(struct buf *out, const struct api_request *q, struct bytes path)
{
    struct kv_view *v = driver_view(q->admin->driver);
    const char *why;
    const int status = api_tree_check(q, path, &why);
    struct node n;

    if (status == 403 && !login_may_read(q->admin, q->login, path)) put_readable(out, q);
    if (status != 200) return api_fail(out, status, why);
    if (!node_read(v, path, &n)) return api_fail(out, 404, "there is no such node");
    json_text(out, "path", path);
    put_node(out, v, path, &n);
    if (q->admin->config->admin_data) put_data(out, n.data);
    put_children(out, q, path);
    return 200;
}

int api_tree(struct buf *out, const struct api_request *q)
{
    struct buf path = { 0 };

    if (http_raw_value(q->http, "after").len > 2 * LONG_PATH_BYTES_MAX)
        return api_fail(out, 404, "there is no such page");
    http_value(q->http, "path", &path);
    if (path.len == 0) buf_put_u8(&path, '/');
    const int status = put_subtree(out, q, buf_bytes(&path));

    buf_fini(&path);
    return status;
}
