#include "core/server/clients/zookeeper/descendant_count.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/tree/op.h"
#include "core/tree/path.h"
#include "core/watch/walk.h"

enum { NODE_COST_BYTES = 128 }; /* for conn_note_work(): a seek and a read */

struct zk_count {
    struct list member; /* of all at this server */
    struct conn *conn;
    uint64_t request; /* its number on the connection */
    struct walk walk;
    bool done;
    int64_t nodes;
};

/* The special nodes count whether they are stored or not. */
static bool is_counted(const struct zk_count *n, struct bytes path)
{
    return path.len > n->walk.top.len && path_is_within(path, buf_bytes(&n->walk.top)) &&
           !zk_path_is_hidden(path) && !zk_path_is_special(path);
}

static bool has_passed(const struct zk_count *n, struct bytes path)
{
    return n->done || walk_has_passed(&n->walk, path);
}

/* Returns the work in nodes, where a large one counts as several. */
static uint64_t walk_one(struct zk_count *n, struct kv_view *view)
{
    struct node node;

    n->walk.omits_data = true;
    const enum walk_step step = walk_next(&n->walk, view, &node);
    const struct bytes path = buf_bytes(&n->walk.passed);

    n->done = step == WALK_END;
    if (step != WALK_NODE) return 1;
    n->nodes += is_counted(n, path);
    n->walk.has_left = zk_path_is_hidden(path); /* skips its subtree */
    return 1 + node_bytes(&node) / WALK_WORK_BYTES;
}

static void walk_some(struct zk_count *n, struct conn *c)
{
    if (list_empty(&n->member)) list_push(&((struct zk_all *) c->all)->counts, &n->member);
    for (uint64_t work = 0; !n->done && work < STEP_NODES_MAX && !conn_slice_is_over(c);) {
        meter_begin(c->service);
        work += walk_one(n, driver_view(c->service->driver));
        conn_note_work(c, NODE_COST_BYTES + meter_steps(c->service));
    }
}

/* Until its next step, it does not need to follow transactions. */
static void restart(struct zk_count *n)
{
    list_remove(&n->member);
    buf_clear(&n->walk.passed);
    n->walk.has_left = n->done = false;
    n->nodes = zk_special_count_below(buf_bytes(&n->walk.top));
}

static struct zk_count *count_for(struct conn *c, struct bytes path)
{
    struct zk_conn *own = zk_conn_of(c);

    if (own->count != NULL && own->count->request == c->asked_count + 1) return own->count;
    zk_count_forget(c);
    own->count = mem_zalloc(sizeof *own->count);
    own->count->request = c->asked_count + 1;
    own->count->conn = c;
    walk_init(&own->count->walk, path, true);
    list_init(&own->count->member);
    restart(own->count);
    return own->count;
}

static bool may_count(struct conn *c, struct bytes path)
{
    return path_check_long(path) == 0 &&
           (zk_path_is_special(path) ||
            permission_check(conn_authorize(c), PERMISSION_READ, path));
}

bool zk_count_waits(struct conn *c, struct bytes message)
{
    struct reader r = reader_of(message);

    (void) jute_int(&r);
    if (jute_int(&r) != JUTE_COUNT_CHILDREN) return false;
    if (c->jobs > 0) { /* one of them may still need the previous count */
        c->one_by_one = true;
        return true;
    }
    const struct bytes given = jute_bytes(&r);
    const struct bytes path = given.len == 0 ? BYTES_LIT("/") : given;

    if (r.bad || !may_count(c, path)) {
        zk_count_forget(c);
        return false;
    }
    struct zk_count *n = count_for(c, path);

    walk_some(n, c);
    if (!n->done) conn_wake(c);
    return !n->done;
}

int32_t zk_count_take(struct conn *c)
{
    const struct zk_count *n = zk_conn_of(c)->count;
    const int64_t nodes = n != NULL && n->done ? n->nodes : -1;

    zk_count_forget(c);
    return nodes < INT32_MAX ? (int32_t) nodes : INT32_MAX;
}

void zk_count_forget(struct conn *c)
{
    struct zk_count *n = zk_conn_of(c)->count;

    if (n == NULL) return;
    zk_conn_of(c)->count = NULL;
    list_remove(&n->member);
    walk_fini(&n->walk);
    free(n);
}

static void follow(struct zk_all *all, struct bytes path, int change)
{
    LIST_EACH(at, &all->counts)
    {
        struct zk_count *n = CONTAINER_OF(at, struct zk_count, member);

        if (is_counted(n, path) && has_passed(n, path)) n->nodes += change;
    }
}

/* The work of follow() for one count. */
static uint64_t follow_steps(struct bytes ops)
{
    uint64_t steps = 0;
    struct op op;

    for (struct reader r = reader_of(ops); reader_left(&r) > 0;) {
        CHECK(op_decode_valid(&r, &op) == 0);
        if (op.kind == OP_CREATE || op.kind == OP_DELETE)
            steps += 2 + op.path.len / WATCH_STEP_BYTES;
    }
    return steps;
}

void zk_counts_follow(struct zk_all *all, struct bytes ops)
{
    struct reader r = reader_of(ops);
    struct op op;

    if (list_empty(&all->counts)) return;
    const uint64_t steps = follow_steps(ops);
    uint64_t total = 0;

    LIST_EACH_SAFE(at, after, &all->counts)
    {
        struct zk_count *n = CONTAINER_OF(at, struct zk_count, member);

        if (total > METER_ATOMIC_STEPS) restart(n); /* this cannot wait for its turn */
        total += steps;
    }
    while (!list_empty(&all->counts) && reader_left(&r) > 0) {
        CHECK(op_decode_valid(&r, &op) == 0);
        if (op.kind == OP_CREATE) follow(all, op.path, 1);
        if (op.kind == OP_DELETE) follow(all, op.path, -1);
    }
}
