/* subtree_workload.c -- a workload that creates a subtree of several hundred nodes, sets a
 * quota on the whole tree while other clients write, and copies the subtree. It then deletes
 * one subtree atomically and the other in steps. Each action exceeds one loop iteration of the
 * leader (core/tree/subtree_prefetch.h). The workload retries one request at a time, on any
 * server, until it gets a result. Each subtree has a unique name, because a duplicate request
 * may be applied late. Checks:
 *
 *     W1  A copy or an atomic delete covers the whole subtree.
 *     W2  Every rejection is explained by an earlier attempt of the same request.
 *     T6  A quota's counts match its subtree: machine_check(). */
#include "tests/sim/workloads/subtree_workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/request.h"
#include "core/machine/result.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/world/world.h"

enum {
    ASK_AGAIN_MS = 400,
    STEPS_DISTANCE_US_MAX = 40000,
    SUBTREE_WORKLOAD_MARK = 0xfd, /* replaces the client number in a tag */
    TREES_MIN = STEP_NODES_MAX + 10,
    TREES_MAX = 2 * STEP_NODES_MAX,
};

enum work { REST = 0, PLANT, BOUND, COPY, FELL_COPY, FELL, UNBOUND, WORKS };

struct subtree_workload {
    enum work work;
    uint32_t trees;
    char wood[24], copse[24];
    uint32_t subtree_workload; /* subtrees so far */
    uint32_t asked;            /* attempts of the current request */
    uint64_t tag, generation, asked_us;
};

void subtree_workload_init(struct world *w)
{
    w->subtree_workload = mem_zalloc(sizeof *w->subtree_workload);
}

void subtree_workload_fini(struct world *w)
{
    free(w->subtree_workload);
}

bool subtree_workload_owns(uint64_t tag)
{
    return (tag >> 8 & 0xff) == SUBTREE_WORKLOAD_MARK;
}

/* --- requests --- */

static void put_want(struct request *q, struct buf *wants, struct want want)
{
    want.version = -1;
    want_encode(wants, &want);
    q->wants_count++;
}

static void put_trees(const struct subtree_workload *f, struct request *q,
                      struct buf *wants)
{
    char path[64];

    put_want(q, wants, (struct want){ .kind = WANT_CREATE, .path = bytes_str(f->wood) });
    for (uint32_t i = 0; i < f->trees; i++) {
        if (i % 20 == 0) {
            snprintf(path, sizeof path, "%s/%u", f->wood, i / 20);
        } else {
            snprintf(path, sizeof path, "%s/%u/%u", f->wood, i / 20, i % 20);
        }
        put_want(q, wants, (struct want){ .kind = WANT_CREATE, .path = bytes_str(path) });
    }
}

/* On a cold disk, a delete takes up to 60 steps. Each needs two round trips, which over a long
 * distance exceeds the time that life.c allows for progress. */
static bool deletes_in_steps(const struct world *w)
{
    return w->healed == 0 || w->options.distance_us <= STEPS_DISTANCE_US_MAX;
}

static void put_work(const struct world *w, struct request *q, struct buf *wants)
{
    const struct subtree_workload *f = w->subtree_workload;
    const struct bytes wood = bytes_str(f->wood), copse = bytes_str(f->copse);

    switch (f->work) {
    case PLANT:
        put_trees(f, q, wants);
        break;
    case BOUND:
    case UNBOUND:
        put_want(q, wants,
                 (struct want){ .kind = WANT_QUOTA,
                                .path = BYTES_LIT("/"),
                                .nodes_max = f->work == BOUND ? UINT32_MAX : 0 });
        break;
    case COPY:
        put_want(q, wants, (struct want){ .kind = WANT_COPY, .path = wood, .to = copse });
        break;
    case FELL_COPY:
        put_want(q, wants, (struct want){ .kind = WANT_DELETE_TREE, .path = copse });
        break;
    case FELL:
        put_want(q, wants,
                 (struct want){ .kind = WANT_DELETE_TREE,
                                .path = wood,
                                .partly = deletes_in_steps(w) });
        break;
    case REST:
    case WORKS:
        CHECK(false);
    }
}

static void ask(struct world *w)
{
    struct subtree_workload *f = w->subtree_workload;
    struct server *n = some_node(w);
    struct request q = { .kind = REQUEST_WRITE };
    struct buf request = { 0 }, wants = { 0 };

    f->asked_us = 0;
    if (!n->up || n->frozen) return;
    f->asked_us = w->now_us;
    f->asked++;
    f->tag = ++f->generation << 16 | SUBTREE_WORKLOAD_MARK << 8;
    put_work(w, &q, &wants);
    q.wants = buf_bytes(&wants);
    q.by = auth_workload_by(w);
    request_encode(&request, &q);
    trace(w, "the forester asks node %u for work %d", n->id, (int) f->work);
    (void) replica_submit(n->replica, node_time(n), f->tag, SUBTREE_WORKLOAD_MARK,
                          buf_bytes(&request));
    buf_fini(&request);
    buf_fini(&wants);
    node_soon(n);
}

/* --- results --- */

static struct result_part last_part(struct world *w, const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part = { 0 };

    for (uint32_t i = 0; i < r->parts_count; i++) {
        if (result_part_next(&parts, &part) != 0)
            broken(w, "the forester's answer is cut off");
    }
    return part;
}

/* True if the error shows that an earlier, unanswered attempt has succeeded. */
static bool is_done_already(const struct subtree_workload *f, int code)
{
    const int done = f->work == PLANT || f->work == COPY ? ERR_NODE_EXISTS : ERR_NO_NODE;

    return f->asked > 1 && f->work != BOUND && f->work != UNBOUND && code == done;
}

static bool is_whole(const struct subtree_workload *f, const struct result_part *part)
{
    return (f->work != COPY && f->work != FELL_COPY) || part->id == f->trees + 1;
}

void subtree_workload_answer(struct world *w, uint64_t tag, int code, struct bytes bytes)
{
    struct subtree_workload *f = w->subtree_workload;
    struct result_part part = { 0 };
    struct result r;

    if (f->work == REST || tag != f->tag || code != 0) return;
    if (result_decode(bytes, &r) != 0) broken(w, "the forester's answer is no result");
    trace(w, "the forester is told of work %d: %s", (int) f->work, error_name(r.code));
    if (r.code == ERR_DISK_FULL) return; /* subtree_workload_idle() retries */
    if (r.code == 0) {
        part = last_part(w, &r);
        if (!is_whole(f, &part)) { /* W1 */
            broken(w, "%u trees, and %u were copied or felled", f->trees + 1,
                   (unsigned) part.id);
        }
    } else if (!is_done_already(f, r.code)) { /* W2 */
        broken(w, "the forester's work %d is refused: %s", (int) f->work,
               error_name(r.code));
    }
    if (part.more) {
        ask(w);
        return;
    }
    f->work = f->work + 1 == WORKS ? REST : f->work + 1;
    f->asked = 0;
}

/* --- lifecycle --- */

/* A retry abandons the earlier attempt, so after the faults it must allow for two round trips. */
static uint64_t retry_us(const struct world *w)
{
    return 1000 * ASK_AGAIN_MS +
           (w->healed == 0 ? 0 : 4 * (uint64_t) w->options.distance_us);
}

bool subtree_workload_idle(struct world *w)
{
    struct subtree_workload *f = w->subtree_workload;

    if (f->work != REST && w->now_us - f->asked_us > retry_us(w)) ask(w);
    return f->work == REST;
}

static void live(struct world *w, void *ctx)
{
    struct subtree_workload *f = w->subtree_workload;

    (void) ctx;
    if (subtree_workload_idle(w) && w->healed == 0) {
        f->work = PLANT;
        f->trees = TREES_MIN + (uint32_t) rng_below(&w->rng, TREES_MAX - TREES_MIN);
        snprintf(f->wood, sizeof f->wood, "/wood%u", (unsigned) ++f->subtree_workload);
        snprintf(f->copse, sizeof f->copse, "/copse%u", (unsigned) f->subtree_workload);
    }
    if (f->work != REST && f->asked == 0) ask(w);
    if (f->work != REST || w->healed == 0) world_at(w, 20000, live, NULL);
}

void subtree_workload_start(struct world *w)
{
    if (w->options.subtree_workload) world_at(w, 500000, live, NULL);
}
