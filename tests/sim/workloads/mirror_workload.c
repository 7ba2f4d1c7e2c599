#include "tests/sim/workloads/mirror_workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/machine/mirror_subtrees.h"
#include "core/machine/request.h"
#include "core/tree/path.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/workloads/mirror_reader.h"
#include "tests/sim/recipes/uses.h"
#include "tests/sim/world/world.h"
#include "tests/sim/checks/zookeeper_order.h"

enum {
    TAG_MARK = 0xf8, /* where a client's tag has its number */
    READERS_MAX = 8,
    LEASE_MS_MAX_HERE = 600, /* several leases fit into a seed */
};

/* The first two are written only here. The others belong to the library clients, their ephemeral
 * nodes, the direct clients, the recipes, the timers and a ZooKeeper client. */
static const char *const ROOTS[] = { "/calm/a", "/calm/a/b",
                                     "/shared", "/left",
                                     "/key",    USE_TOP,
                                     "/timed",  ZOOKEEPER_ORDER_PREFIX "1" };
enum { ROOTS_COUNT = sizeof ROOTS / sizeof *ROOTS };

struct mirror_workload {
    uint64_t requests;
    struct subtree_copy truth[ROOTS_COUNT];
    bool enabled[ROOTS_COUNT];
    uint32_t count;
    struct mirror_reader *readers[READERS_MAX];
    uint32_t root_of[READERS_MAX];
};

bool mirror_workload_owns(uint64_t tag)
{
    return (tag >> 8 & 0xff) == TAG_MARK;
}

/* --- writes --- */

static void submit(struct world *w, struct want want)
{
    struct server *n = some_node(w);
    struct buf wants = { 0 }, request = { 0 };
    const uint64_t number = ++w->mirror_workload->requests;

    if (!n->up || n->frozen || world_is_full(w)) return;
    want.version = -1;
    want_encode(&wants, &want);
    request_encode(&request, &(struct request){ .kind = REQUEST_WRITE,
                                                .wants_count = 1,
                                                .wants = buf_bytes(&wants) });
    (void) replica_submit(n->replica, node_time(n), number << 16 | TAG_MARK << 8,
                          TAG_MARK + number % 4, buf_bytes(&request));
    buf_fini(&wants);
    buf_fini(&request);
    node_soon(n);
}

static void configure(struct world *w, uint32_t root, bool enables)
{
    struct buf path = { 0 }, lease = { 0 };

    mirror_subtree_node(&path, bytes_str(ROOTS[root]));
    buf_printf(&lease, "%" PRIu64,
               MIRROR_LEASE_MS_MIN + draw(w, LEASE_MS_MAX_HERE - MIRROR_LEASE_MS_MIN));
    submit(w, enables ? (struct want){ .kind = WANT_CREATE,
                                       .path = buf_bytes(&path),
                                       .data = buf_bytes(&lease),
                                       .flags = TX_PARENTS }
                      : (struct want){ .kind = WANT_DELETE, .path = buf_bytes(&path) });
    buf_fini(&path);
    buf_fini(&lease);
}

static void write_calm(struct world *w)
{
    const uint64_t kind = draw(w, 20);
    char text[32];

    snprintf(text, sizeof text, "/calm/a%s/n%u", chance(w, 500) ? "/b" : "",
             (unsigned) draw(w, 2));
    struct want want = { .kind = WANT_SET,
                         .path = bytes_str(text),
                         .data = BYTES_LIT("x") };

    if (kind < 9) {
        want.kind = kind < 4 ? WANT_CREATE_AS : WANT_CREATE;
        want.flags = TX_PARENTS;
        want.ttl_ms = kind < 4 ? 200 + draw(w, 800) : 0;
    } else if (kind < 11) {
        want = (struct want){ .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/calm") };
    } else if (kind == 11) {
        snprintf(text, sizeof text, TREE_ACCESS "/n%u", (unsigned) draw(w, 100));
        want.path = bytes_str(text);
        want.kind = WANT_CREATE;
        want.flags = TX_PARENTS;
    }
    submit(w, want);
}

static void live(struct world *w, void *ctx)
{
    const struct mirror_workload *m = w->mirror_workload;
    const uint32_t root = m->root_of[draw(w, m->count)];

    (void) ctx;
    if (w->healed != 0) return;
    if (!m->enabled[root] || chance(w, 50))
        configure(w, root, !m->enabled[root] || chance(w, 700));
    else write_calm(w);
    world_at(w, 1000 * draw(w, m->enabled[root] ? 400 : 100), live, NULL);
}

/* --- life --- */

void mirror_workload_start(struct world *w)
{
    if (!w->options.mirrors) return;
    struct mirror_workload *m = w->mirror_workload = mem_zalloc(sizeof *m);

    for (uint32_t i = 0; i < ROOTS_COUNT; i++) kv_overlay_init(&m->truth[i].nodes, NULL, i);
    m->count = 3 + (uint32_t) draw(w, READERS_MAX - 2);
    for (uint32_t i = 0; i < m->count; i++) {
        const uint32_t root = m->root_of[i] = (uint32_t) draw(w, i < 2 ? 2 : ROOTS_COUNT);

        m->readers[i] = mirror_reader_new(w, i + 1, ROOTS[root], &m->truth[root]);
    }
    world_at(w, 200000, live, NULL);
}

void mirror_workload_fini(struct world *w)
{
    struct mirror_workload *m = w->mirror_workload;

    if (m == NULL) return;
    for (uint32_t i = 0; i < m->count; i++) mirror_reader_free(m->readers[i]);
    for (uint32_t i = 0; i < ROOTS_COUNT; i++) kv_overlay_fini(&m->truth[i].nodes);
    free(m);
    w->mirror_workload = NULL;
}

/* --- the checks --- */

static void follow_root(struct mirror_workload *m, uint32_t root, uint64_t zxid,
                        const struct op *op)
{
    struct buf node = { 0 };

    if (path_is_within(op->path, bytes_str(ROOTS[root]))) {
        subtree_copy_put(&m->truth[root], op->path, op->kind == OP_DELETE ? 0 : zxid);
    }
    mirror_subtree_node(&node, bytes_str(ROOTS[root]));
    if (bytes_equal(op->path, buf_bytes(&node))) m->enabled[root] = op->kind != OP_DELETE;
    buf_fini(&node);
}

void mirror_workload_op(struct world *w, uint64_t zxid, const struct op *op)
{
    struct mirror_workload *m = w->mirror_workload;

    if (m == NULL || (op->kind != OP_CREATE && op->kind != OP_SET && op->kind != OP_DELETE))
        return;
    const bool concerns_all = path_is_within(op->path, BYTES_LIT(TREE_ACCESS)) ||
                              path_is_within(op->path, BYTES_LIT(MIRROR_DIRECTORY));

    for (uint32_t i = 0; i < m->count; i++) {
        if (!concerns_all && !path_is_within(op->path, bytes_str(ROOTS[m->root_of[i]])))
            continue;
        if (!mirror_reader_holds_lease(m->readers[i])) continue;
        broken(w, "N2: %.*s changes while reader %u holds a lease on %s",
               (int) op->path.len, (const char *) op->path.ptr, i + 1,
               ROOTS[m->root_of[i]]);
    }
    for (uint32_t root = 0; root < ROOTS_COUNT; root++) follow_root(m, root, zxid, op);
}
