/* answers_tree.c -- what spans many nodes: a page of a subtree, and the quotas. */
#include "core/base/check.h"
#include "core/kv/pause.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/answers.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/requests.h"
#include "core/tree/path.h"
#include "core/tree/quota.h"
#include "core/tree/walk.h"

enum {
    PAGE_NODES_MAX = 1000,    /* each is a seek: near 10 ms of a loop's turn */
    PAGE_BYTES_AIM = 1 << 20, /* a page of large nodes ends early */
};

/* --- a subtree --- */

static uint64_t level_of(struct bytes path)
{
    uint64_t level = 0;

    for (size_t i = 0; i < path.len && path.len > 1; i++) level += path.ptr[i] == '/';
    return level;
}

static void put_node(struct buf *out, const struct conn *c, struct bytes path,
                     const struct node *n, bool data)
{
    const struct stat_view stat = node_stat(n);
    const bool wraps = n->created > INT32_MAX; /* cversion no longer reveals the counter */
    const bool has_acl = data && n->acl.len > 0 && c != NULL;

    pack_map(out, 2u + data + wraps + has_acl);
    if (has_acl) {
        pack_cstr(out, "acl");
        if (conn_sees_acl(c, path, n->acl)) pack_bin(out, n->acl);
        else pack_bool(out, true);
    }
    if (wraps) put_uint(out, "sequence", n->created);
    pack_cstr(out, "path");
    pack_str(out, path);
    answer_put_stat(out, &stat);
    if (!data) return;
    pack_cstr(out, "data");
    pack_bin(out, n->data);
}

struct nodes_page {
    struct buf *nodes; /* packed */
    uint32_t count;
    bool more;
    struct hidden hidden;
    uint64_t steps;  /* counted here, because other threads make pages too */
    bool hides_data; /* a hidden node is outside /tidelock */
    /* If not 0, the page has no nodes yet, and its walk has climbed to this prefix of `after`. */
    size_t climbed_len;
};

/* Only the time shows what a seek costs, because that depends on the neighbors of its key. */
static bool climb_ends_page(struct nodes_page *page, const struct tree_walk *w,
                            uint64_t began_us)
{
    page->steps += WALK_CLIMB_LEVELS_MAX * METER_NAME_STEPS +
                   (kv_took_us(w->view) - began_us) * METER_STEPS_OF_A_US;
    if (page->steps <= METER_PAGE_STEPS) return false;
    if (page->count > 0) page->more = true;
    else if (page->hidden.count == 0) page->climbed_len = w->path.len;
    else if (page->steps > METER_ATOMIC_STEPS) page->hidden.count = HIDDEN_MAX + 1;
    else return false;
    return true;
}

/* A cursor can lead into a directory whose ACL forbids listing it. The walk then leaves that directory
 * without a trace, because `partial` would reveal whether a name follows the cursor. Checking all the
 * cursor's ancestors beforehand could load hundreds of large nodes at once. */
static bool leaves_private_directory(struct tree_walk *w, const struct read_args *args,
                                     const struct conn *c, size_t *checked_len)
{
    if (c == NULL || args->after.len == 0 || w->path.len <= args->path.len) return false;
    const struct bytes parent = path_parent(buf_bytes(&w->path));

    if (parent.len <= args->path.len || parent.len >= *checked_len) return false;
    if (!path_is_within(args->after, parent)) return false;
    *checked_len = parent.len;
    if (!conn_acl_hides_path(c, w->view, parent)) return false;
    w->path.len = parent.len;
    w->has_left = true;
    return true;
}

/* Only the data of a configuration's version is private. */
static bool omits(struct nodes_page *page, const struct read_args *args, struct bytes path)
{
    if (args->data || visibility_config_of(path).len == 0) return hidden_is(&page->hidden, path, false);
    return hidden_is(&page->hidden, path_parent(path), false) || hidden_is(&page->hidden, path, true);
}

/* `c` is NULL on a thread that only prefetches. */
static struct nodes_page tree_page(struct kv_view *view, const struct read_args *args,
                                   size_t climbed_len, const struct conn *c, struct buf *nodes)
{
    struct permission_request *who = c == NULL ? NULL : conn_authorize(c);
    const uint64_t top = level_of(args->path);
    struct nodes_page page = { .nodes = nodes, .hidden = { .who = who } };
    uint64_t limit = args->limit;
    size_t checked_len = SIZE_MAX;
    struct tree_walk w;
    struct node n;

    if (limit == 0 || limit > PAGE_NODES_MAX) limit = PAGE_NODES_MAX;
    buf_clear(nodes);
    /* Otherwise `partial` would let a client search for hidden names with its cursor. */
    if (args->after.len > 0 && omits(&page, args, args->after))
        page.hides_data = !path_is_reserved(args->after);
    tree_walk_init(&w, view, args->path, args->after);
    w.omits_data = true;
    w.has_left = climbed_len > 0;
    if (w.has_left) w.path.len = climbed_len;
    for (;;) {
        const uint64_t began_us = kv_took_us(view);
        const enum walk_step step =
            tree_walk_step(&w, level_of(buf_bytes(&w.path)) - top < args->depth, &n);

        if (step == WALK_END) break;
        if (step == WALK_CLIMBED) {
            if (climb_ends_page(&page, &w, began_us)) break;
            continue;
        }
        if (leaves_private_directory(&w, args, c, &checked_len)) continue;
        page.steps += METER_NODE_STEPS + METER_NAME_STEPS + w.path.len / 4 + node_bytes(&n) / METER_DATA_BYTES;
        /* Half of the measured time, so that a slow machine rarely shortens an ordinary page. */
        const uint64_t measured = c == NULL ? 0 : meter_cpu_steps(c->service) / 2;
        const uint64_t steps = measured > page.steps ? measured : page.steps;

        page.more = page.count == limit || nodes->len >= PAGE_BYTES_AIM ||
                    (page.count > 0 && steps > METER_PAGE_STEPS);
        if (!page.more && (steps > METER_ATOMIC_STEPS || 2 * measured > METER_ATOMIC_STEPS))
            page.hidden.count = HIDDEN_MAX + 1;
        if (page.more || page.hidden.count > HIDDEN_MAX) break;
        /* An ACL that denies reading a node also denies listing its children. */
        w.has_left = c != NULL && conn_acl_hides(c, buf_bytes(&w.path), &n);
        page.hidden.count += w.has_left;
        if (w.has_left || omits(&page, args, buf_bytes(&w.path))) {
            page.hides_data |= !path_is_reserved(buf_bytes(&w.path));
            continue;
        }
        if (args->data && node_lacks_data(&n)) {
            const bool is_loaded = node_load_data(view, buf_bytes(&w.path), &n);

            CHECK(is_loaded || c == NULL);
            if (!is_loaded) break;
            page.steps += n.data.len / METER_DATA_BYTES;
        }
        put_node(nodes, c, buf_bytes(&w.path), &n, args->data);
        page.count++;
    }
    tree_walk_fini(&w);
    return page;
}

void answer_tree_touch(const struct job *j, struct kv_view *disk)
{
    const struct read_args args = read_args_of(j);
    struct buf nodes = { 0 };

    /* answer_node_read() reports such mistakes only later. */
    if (path_check_long(args.path) != 0) return;
    if (args.after.len > 0 &&
        (path_check_long(args.after) != 0 || !path_is_within(args.after, args.path))) {
        return;
    }
    (void) tree_page(disk, &args, 0, NULL, &nodes);
    buf_fini(&nodes);
}

int answer_tree(struct buf *out, struct job *j, struct listing_page *listing, struct buf *scratch)
{
    struct kv_pausable pausable;
    struct kv_view *view = kv_pausable_init(&pausable, listing->view, j->tries, &j->unfinished);
    const struct read_args args = read_args_of(j);
    const struct nodes_page page =
        tree_page(view, &args, j->items_done, j->conn, scratch);
    const bool partial = page.hidden.count > 0;

    meter_add(j->conn, page.steps);
    if (j->unfinished) return 0;
    j->items_done = (uint32_t) page.climbed_len;
    j->unfinished = page.climbed_len > 0;
    if (j->unfinished) return 0;
    if (page.hidden.count > HIDDEN_MAX) return answer_too_hidden(out, j);
    const uint64_t snapshot = listing_page_end(listing, page.more, j->wants_snapshot);

    rpc_response_begin(out, j->id);
    pack_map(out, 3u + (j->class == JOB_LOCAL) + partial + page.hides_data + (snapshot != 0) + args.data);
    if (args.data) put_bool(out, "acls", true);
    if (snapshot != 0) put_uint(out, "snapshot", snapshot);
    answer_put_age(out, j);
    if (partial) put_bool(out, "partial", true);
    if (page.hides_data) put_bool(out, "partial_data", true);
    pack_cstr(out, "nodes");
    pack_array(out, page.count);
    buf_put_bytes_raw(out, buf_bytes(page.nodes));
    put_bool(out, "more", page.more);
    put_uint(out, "zxid", listing->zxid);
    return 0;
}

/* --- quotas --- */

void answer_quotas(struct buf *out, const struct job *j)
{
    struct driver *d = j->conn->service->driver;
    const struct tree_tally *tally = driver_tally(d);
    struct kv_view *view = driver_view(d);
    struct buf path = { 0 }, list = { 0 };
    struct hidden hidden = { .who = conn_authorize(j->conn) };
    uint32_t count = 0;
    struct quota q;

    while (quota_next(view, &path)) {
        meter_add(j->conn, METER_NAME_STEPS);
        if (hidden_is(&hidden, buf_bytes(&path), false)) continue;
        CHECK(quota_read(view, buf_bytes(&path), &q));
        count++;
        pack_map(&list, 5);
        pack_cstr(&list, "path");
        pack_str(&list, buf_bytes(&path));
        put_uint(&list, "nodes", q.nodes_max);
        put_uint(&list, "bytes", q.bytes_max);
        put_uint(&list, "nodes_used", q.nodes);
        put_uint(&list, "bytes_used", q.bytes);
    }
    rpc_response_begin(out, j->id);
    pack_map(out, 4);
    pack_cstr(out, "quotas");
    pack_array(out, count);
    buf_put_bytes_raw(out, buf_bytes(&list));
    put_uint(out, "nodes", tally->nodes);
    put_uint(out, "bytes", tally->bytes);
    put_uint(out, "zxid", driver_zxid(d));
    buf_fini(&path);
    buf_fini(&list);
}
