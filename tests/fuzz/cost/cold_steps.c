#include "tests/fuzz/cost/cold_steps.h"

#include "tests/fuzz/cost/cold_reads.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

enum { COUNT_MAX = 4000, PART = 500, LOOK_MS = 20 };

static const char BODY[] =
    "local m, GATE = {}, '/a/gate'\n"
    "local function node(i) return '/a/cold/' .. i end\n"
    "function m.fill(tx, first) for i = first, first + 499 do\n"
    "  if not tx:exists(node(i)) then tx:create(node(i), nil, { parents = true }) end end "
    "end\n"
    "function m.open(tx) if tx:exists(GATE) then tx:delete(GATE) end end\n"
    "function m.read(tx) for i = 0, COUNT - 1 do tx:exists(node(i)) end end\n"
    "function m.gone(tx, i) if tx:exists(GATE) then return tx:wait_gone(GATE, node(i)) end "
    "end\n"
    "function m.fail(tx) if tx:exists(GATE) then return tx:wait() end tx:fail('no') end\n"
    "function m.cancel(tx, i) if i == COUNT then m.read(tx) end end\n"
    "function m._step(tx, e)\n"
    "  if e.at then if tx:exists(GATE) then return e.at + 1 end tx:fail('undo it') end\n"
    "  for i = 0, math.min(COUNT, 1000) - 1 do tx:set(node(i), 'x') end\n"
    "  return 1\n"
    "end\n"
    "m.on = MIGRATES and { { version = 2, migrate = '_step' } } or nil\n"
    "return m";

static void deploy_cold(struct client *c, const char *name, uint32_t count, bool migrates)
{
    struct buf source = { 0 };

    buf_printf(&source, "local COUNT, MIGRATES = %u, %s\n%s", count,
               migrates ? "true" : "false", BODY);
    deploy(c, name, value_keep(&source));
}

static void call_out_of_order(struct client *c)
{
    c->seq++;
    send_call(c, "app_cold.read", 0);
    c->seq -= 2;
    send_call(c, "app_cold.open", 0);
    c->seq++;
}

/* The steps of a running migration would keep flush() waiting. */
static void start_migration(struct client *c, uint32_t count)
{
    deploy_cold(c, "app_undone", count, false);
    deploy_cold(c, "app_undone", count, true);
    traffic_deliver(c);
    traffic_wait(LOOK_MS);
    cold_reads_chill();
}

void unnamed_nodes(struct client *c)
{
    const uint32_t count = shape_amount(COUNT_MAX), way = choose(4);

    traffic_allow(4 * (int64_t) STEP_WORK);
    deploy_cold(c, "app_cold", count, false);
    put_node(c, BYTES_LIT("/a/gate"), BYTES_LIT(""));
    for (uint32_t i = 0; i < count; i += PART) send_call(c, "app_cold.fill", i);
    for (uint32_t i = 0; way == 0 && i < count; i++) send_call(c, "app_cold.gone", i);
    if (way == 1) send_call(c, "app_cold.fail", count);
    flush(c);
    if (way == 2) start_migration(c, count);
    if (way == 3) call_out_of_order(c);
    else send_call(c, "app_cold.open", 0);
    flush(c);
}
