#include "core/resolver/locks/waits.h"

#include "core/base/check.h"
#include "core/resolver/calls/runs.h"
#include "core/resolver/locks/fields.h"
#include "core/tree/grant_layouts.h"
#include "core/resolver/locks/table.h"
#include "core/tree/path.h"

enum { WAIT_LOCKS_MAX = 64, WATCHES_VISITED_MAX = 8, LABEL_BYTES_MAX = 100 };

struct request wait_request(const struct parked_call *c)
{
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    return q;
}

bool request_calls(const struct request *q, const char *recipe, const char *function)
{
    return bytes_equal(q->recipe, bytes_str(recipe)) &&
           bytes_equal(q->function, bytes_str(function));
}

struct bytes request_label(const struct request *q)
{
    struct reader field = packed_field(q->args, BYTES_LIT("label"));
    const struct bytes label = packed_text(&field);

    return label.len <= LABEL_BYTES_MAX ? label : (struct bytes){ 0 };
}

uint64_t wait_age_ms(const struct resolver *r, const struct parked_call *c)
{
    return r->wall_ms > c->since_ms ? (uint64_t) (r->wall_ms - c->since_ms) : 0;
}

static void put_partition(const struct request *q, struct bytes path, struct buf *paths)
{
    struct reader field = packed_field(q->args, BYTES_LIT("partition"));
    struct buf lock = { 0 };

    buf_put_bytes_raw(&lock, path);
    buf_printf(&lock, "/%" PRIu64, packed_uint(&field, 0));
    buf_put_bytes(paths, buf_bytes(&lock));
    buf_fini(&lock);
}

static void put_from_arguments(const struct request *q, struct buf *paths)
{
    struct reader field = packed_field(q->args, BYTES_LIT("path"));
    struct bytes path = packed_path(&field);

    if (path.len > 0 && request_calls(q, "partitions", "acquire")) {
        put_partition(q, path, paths);
    } else if (path.len > 0) {
        if (request_calls(q, "rwlock", "upgrade")) (void) layout_of_node(path, &path);
        buf_put_bytes(paths, path);
    } else {
        field = packed_field(q->args, BYTES_LIT("paths"));
        const uint64_t count = packed_list(&field);

        for (uint64_t i = 0; i < count && i < WAIT_LOCKS_MAX; i++) {
            path = packed_path(&field);
            if (path.len > 0 && !script_names_have(buf_bytes(paths), path))
                buf_put_bytes(paths, path);
        }
    }
}

/* The lock of the first holder among these nodes, or else that of a place in a queue; or null. */
static struct bytes lock_of_nodes(const struct resolver *r, struct bytes nodes)
{
    struct reader each = reader_of(nodes);
    struct bytes lock = { 0 };

    for (int i = 0; i < WATCHES_VISITED_MAX && reader_left(&each) > 0; i++) {
        const struct bytes node = read_bytes(&each, SIZE_MAX);
        const struct known_grant *g = grant_find(r, node);

        if (g != NULL) return g->lock->path;
        if (node.len < 2 || path_is_root(path_parent(node))) continue;
        if (bytes_equal(path_name(path_parent(node)), BYTES_LIT("queue")))
            lock = path_parent(path_parent(node));
    }
    return lock;
}

/* The arguments of a user's recipe may mean anything, so the awaited nodes come first. */
void wait_put_locks(const struct resolver *r, const struct parked_call *c,
                    const struct request *q, struct buf *paths)
{
    struct buf watched = { 0 };
    struct bytes lock = { 0 };

    if (!call_is_built_in(r, q)) {
        watches_list_first(c, WATCHES_VISITED_MAX, &watched);
        lock =
            lock_of_nodes(r, buf_bytes(c->until_gone.len > 0 ? &c->until_gone : &watched));
    }
    if (lock.len > 0) buf_put_bytes(paths, lock);
    else put_from_arguments(q, paths);
    if (paths->len == 0 && watched.len > 0) {
        struct reader first = reader_of(buf_bytes(&watched));

        buf_put_bytes(paths, read_bytes(&first, SIZE_MAX));
    }
    buf_fini(&watched);
}

bool wait_find_note(struct resolver *r, const struct parked_call *c, struct bytes lock,
                    struct node *note)
{
    struct buf path = { 0 };

    buf_put_bytes_raw(&path, lock);
    buf_printf(&path, "/calls/s%" PRIu64 "-%" PRIu64, c->asker.session, c->asker.seq);
    const bool found = node_read(&r->pending.view, buf_bytes(&path), note);

    buf_fini(&path);
    return found && note->owner == c->asker.session;
}
