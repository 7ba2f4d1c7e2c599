#include "core/tree/containers.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/tree/path.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"

/* Returns false if an administrator has put an ephemeral node in its place. */
static bool ensure_directory(struct tx *t, struct bytes path, enum node_life life)
{
    struct node n;

    if (node_find(&t->over.view, path, &n)) return n.owner == 0;
    tx_append_uncounted(t, &(struct op){ .kind = OP_CREATE, .path = path, .life = life });
    return true;
}

/* The directory's counter makes the name unique, unless an administrator has taken it. */
static void record_create(struct tx *t, struct bytes paths, uint64_t pause_ms)
{
    const struct bytes directory = BYTES_LIT(TREE_EMPTIED);
    struct op op = {
        .kind = OP_CREATE, .data = paths, .life = NODE_TTL, .life_ms = pause_ms
    };
    char path[sizeof TREE_EMPTIED + 48];
    struct node n;

    if (!ensure_directory(t, path_parent(directory), NODE_STAYS) ||
        !ensure_directory(t, directory, NODE_CONTAINER) ||
        !node_find(&t->over.view, directory, &n)) {
        return;
    }
    snprintf(path, sizeof path, TREE_EMPTIED "/%" PRIu64 "-%" PRIu64, t->zxid, n.created);
    op.path = bytes_str(path);
    if (node_find(&t->over.view, op.path, &n)) return;
    tx_append_uncounted(t, &op);
}

static void records_create(struct tx *t, struct bytes paths, uint64_t pause_ms)
{
    const struct tx_unasked unasked = tx_unasked_begin(t);

    for (struct reader r = reader_of(paths); reader_left(&r) > 0;) {
        const uint8_t *first = r.at;

        while (reader_left(&r) > 0 && (size_t) (r.at - first) < REQUEST_BYTES_MAX / 2) {
            (void) read_bytes(&r, LONG_PATH_BYTES_MAX);
        }
        record_create(t, bytes_of(first, (size_t) (r.at - first)), pause_ms);
    }
    tx_unasked_end(t, unasked);
}

/* An empty first entry distinguishes its record from a list of containers. */
void containers_defer_directory(struct tx *t, struct bytes path)
{
    struct buf entries = { 0 };

    buf_put_bytes(&entries, BYTES_LIT(""));
    buf_put_bytes(&entries, path);
    records_create(t, buf_bytes(&entries), DIRECTORY_STEP_PAUSE_MS);
    buf_fini(&entries);
}

struct bytes containers_deferred_directory(struct bytes path, const struct node *n)
{
    struct reader r = reader_of(n->data);

    if (!bytes_equal(path_parent(path), BYTES_LIT(TREE_EMPTIED)))
        return (struct bytes){ 0 };
    const struct bytes first = read_bytes(&r, LONG_PATH_BYTES_MAX);
    const struct bytes directory = read_bytes(&r, LONG_PATH_BYTES_MAX);

    return first.len == 0 && !r.bad && path_check(directory) == 0 ? directory
                                                                  : (struct bytes){ 0 };
}

/* An administrator can write anything to a record. */
void containers_resume(struct tx *t, struct bytes path, const struct node *n)
{
    if (!bytes_equal(path_parent(path), BYTES_LIT(TREE_EMPTIED))) return;
    t->resumes_cleanup = true;
    for (struct reader r = reader_of(n->data); reader_left(&r) > 0 && !r.bad;) {
        const struct bytes container = read_bytes(&r, LONG_PATH_BYTES_MAX);

        if (container.len == 0) return; /* the record of a directory */
        if (!r.bad && path_check_long(container) == 0)
            buf_put_bytes(&t->emptied, container);
    }
}

static bool is_empty_container(const struct node *n)
{
    return n->life == NODE_CONTAINER && n->children == 0 && n->created > 0;
}

/* One that went already, or got another child, or was made anew, is passed over. */
static bool is_left_empty(struct tx *t, struct bytes path)
{
    struct node n;

    if (path_is_root(path) || !node_read_head(&t->over.view, path, &n)) return false;
    if (is_empty_container(&n)) return true;
    if (t->resumes_cleanup)
        tx_charge(t, cost_of_load(&n)); /* else it has just been changed */
    return false;
}

struct cleanup {
    struct reader todo;
    struct buf left; /* the containers that did not fit */
    uint64_t examined, deleted, deleted_path_bytes;
    uint64_t
        began_us; /* by kv_took_us(), less the time of the transaction's earlier cleanups */
};

/* A resumed cleanup is no longer atomic, so it takes small steps that delay no other request. */
static bool step_is_full(const struct tx *t, const struct cleanup *c)
{
    return c->deleted >= CONTAINERS_STEP_MAX ||
           c->deleted_path_bytes >= CONTAINER_STEP_PATHS_BYTES || tx_step_is_full(t);
}

static uint64_t reads_us(const struct tx *t, const struct cleanup *c)
{
    return kv_took_us(&t->over.view) - c->began_us;
}

/* The deletion may empty the parent, which must still fit into a record. */
static bool has_room(const struct tx *t, const struct cleanup *c, struct bytes path)
{
    const size_t reserved = reader_left(&c->todo) + c->left.len + CONTAINER_RECORDS_BYTES;

    if (t->resumes_cleanup && c->examined > 0 && step_is_full(t, c)) return false;
    if (t->cleanup_ops >= CONTAINERS_ALWAYS && reads_us(t, c) >= CONTAINER_READS_US)
        return false;
    return t->cleanup_ops < CONTAINERS_MAX &&
           c->deleted_path_bytes < CONTAINER_PATHS_BYTES && t->cost < TX_COST_MAX / 4 &&
           t->over.bytes < tx_held_bytes_max(t) &&
           t->ops.len + reserved + 2 * (path.len + OP_HEAD_BYTES_MAX) <= TX_BYTES_MAX;
}

static void delete_chain(struct tx *t, struct cleanup *c, struct bytes path)
{
    for (; has_room(t, c, path); path = path_parent(path)) {
        c->examined++;
        if (!is_left_empty(t, path)) return;
        c->deleted++;
        c->deleted_path_bytes += path.len;
        t->cleanup_ops++;
        tx_append_uncounted(t, &(struct op){ .kind = OP_DELETE, .path = path });
    }
    if (!path_is_root(path)) buf_put_bytes(&c->left, path);
}

/* A transaction can empty and refill one container thousands of times. Only what it has changed is
 * checked, because that needs no read. */
static void drop_needless(struct tx *t, struct buf *paths)
{
    struct buf needed = { 0 }, key = { 0 };
    struct kv_overlay seen;
    struct bytes unused;
    struct node n;

    kv_overlay_init(&seen, NULL, t->over.view.seed);
    for (struct reader r = reader_of(buf_bytes(paths)); reader_left(&r) > 0;) {
        const struct bytes path = read_bytes(&r, LONG_PATH_BYTES_MAX);

        node_key(&key, path);
        const struct bytes cell = buf_bytes(&key);

        if (kv_overlay_changes(&t->over, cell, kv_hash(cell, t->over.view.seed))) {
            if (kv_get(&seen.view, cell, &unused)) continue;
            kv_put(&seen, cell, BYTES_LIT(""), 0);
            if (!node_read_head(&t->over.view, path, &n) || !is_empty_container(&n))
                continue;
        }
        buf_put_bytes(&needed, path);
    }
    kv_overlay_fini(&seen);
    buf_fini(&key);
    buf_fini(paths);
    *paths = needed;
}

/* Followers must have applied this transaction before the next step reaches them. */
static uint64_t pause_after(const struct tx *t, const struct cleanup *c)
{
    if (t->resumes_cleanup) return CONTAINER_STEP_PAUSE_MS;
    return step_is_full(t, c) || t->cleanup_ops >= CONTAINERS_STEP_MAX
               ? CONTAINER_FIRST_PAUSE_MS
               : 1;
}

void tx_finish(struct tx *t)
{
    /* Each discarded attempt would cache more containers for the last one to delete at once. */
    if (t->emptied.len == 0 || tx_is_put_off(t)) return;
    struct cleanup c = { .todo = reader_of(buf_bytes(&t->emptied)),
                         .began_us = kv_took_us(&t->over.view) - t->cleanup_us };

    while (reader_left(&c.todo) > 0) {
        delete_chain(t, &c, read_bytes(&c.todo, LONG_PATH_BYTES_MAX));
    }
    t->cleanup_us = reads_us(t, &c);
    buf_clear(&t->emptied);
    if (c.left.len > 0) drop_needless(t, &c.left);
    if (c.left.len > 0) records_create(t, buf_bytes(&c.left), pause_after(t, &c));
    buf_fini(&c.left);
}
