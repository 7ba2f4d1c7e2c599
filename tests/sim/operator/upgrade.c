#include "tests/sim/operator/upgrade.h"

#include "core/base/level.h"
#include "core/machine/request.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/world/world.h"

enum { ASK_AGAIN_US = 200000, UPGRADE_MARK = 0xfa };

uint32_t upgrade_level_spoken(const struct world *w)
{
    return w->now_us / 1000 < w->options.upgrade_ms ? LEVEL_NEWEST - 1 : LEVEL_NEWEST;
}

bool upgrade_owns(uint64_t tag)
{
    return (tag >> 8 & 0xff) == UPGRADE_MARK;
}

/* The operator ignores the responses, so the request also arrives too early and too often. */
static void ask(struct world *w, void *ctx)
{
    struct server *n = some_node(w);
    const struct request q = { .kind = REQUEST_LEVEL,
                               .level = { .number = LEVEL_NEWEST, .founding = n->founding },
                               .by = auth_workload_by(w) };
    struct buf request = { 0 };

    if (w->healed != 0) return;
    world_at(w, ASK_AGAIN_US, ask, ctx);
    if (!n->up || n->frozen) return;
    request_encode(&request, &q);
    (void) replica_submit(n->replica, node_time(n), w->now_us << 16 | UPGRADE_MARK << 8, 0,
                          buf_bytes(&request));
    buf_fini(&request);
    node_soon(n);
}

void upgrade_start(struct world *w)
{
    if (w->options.upgrade_ms > 0) world_at(w, ASK_AGAIN_US, ask, NULL);
}
