#include "tests/fuzz/cost/migrations.h"

#include "core/machine/machine.h"
#include "core/machine/migration_state.h"
#include "core/machine/script.h"
#include "core/tree/node.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

#define NAME "app_migrated"

enum { FIRST_NODES = 8, STEPS_MAX = 20, LOOKS = 100, LOOK_MS = 10 };

/* The trigger replaces each expired node with up to two others. */
static const char BODY[] =
    "local m = { on = { { path = '/a/expiring/*', react = '_react' },\n"
    "                   { version = VERSION, migrate = '_step' } } }\n"
    "local function add(tx, count) for _ = 1, count do\n"
    "  tx:create('/a/expiring/', '', { sequential = true, parents = true, ttl = 1 }) end "
    "end\n"
    "function m._react(tx, e)\n"
    "  if e.kind == 'delete' and e.path < '/a/expiring/0000000200' then add(tx, "
    "SUCCESSORS) end\n"
    "  for _ = 1, e.kind == 'delete' and BURNS or 0 do end\n"
    "end\n"
    "function m._step(tx, e)\n"
    "  local step, data = (e.at or 0) + 1, ('x'):rep(1024):rep(SIZE // 1024)\n"
    "  if step == 1 then add(tx, FIRST_NODES) end\n"
    "  for i = (step - 1) * COUNT, step * COUNT - 1 do\n"
    "    local path = ('%s/%05d%s'):format(DIRECTORY, i, PADDING)\n"
    "    if tx:exists(path) and DELETES then tx:delete(path)\n"
    "    elseif tx:exists(path) then tx:set(path, data) end\n"
    "  end\n"
    "  for _ = 1, BURNS do end\n"
    "  if step < STEPS then return step end\n"
    "  if FAILS then tx:fail('undo it') end\n"
    "end\n"
    "return m";

static void put_source(struct buf *out)
{
    static uint32_t version = 1;
    const uint32_t count = shape_amount(200);

    buf_printf(out, "local VERSION = %u\n", ++version);
    buf_printf(out, "local FIRST_NODES, COUNT = %d, %u\n", FIRST_NODES, count);
    buf_printf(out, "local SUCCESSORS = %u\n", choose(3));
    buf_printf(out, "local BURNS = %u\n", shape_amount(SCRIPT_FUEL_MAX / 2));
    buf_printf(out, "local STEPS = %u\n", shape_amount(STEPS_MAX));
    buf_printf(out, "local SIZE = %u\n", shape_amount(REQUEST_BYTES_MAX / (count + 2)));
    buf_printf(out, "local DELETES = %s\n", one_in(3) ? "true" : "false");
    buf_printf(out, "local FAILS = %s\n", one_in(3) ? "true" : "false");
    buf_put_text(out, "local DIRECTORY, PADDING = '");
    buf_put_bytes_raw(out, buf_bytes(&shape_family->directory));
    buf_put_text(out, "', '");
    buf_put_bytes_raw(out, buf_bytes(&shape_family->padding));
    buf_put_text(out, "'\n");
    buf_put_text(out, BODY);
}

/* How many entries the finishing migration has had in its queue, or 0. */
static uint64_t queued_so_far(void)
{
    struct migration_state s;
    struct node n;

    if (!migration_state_read(cluster_view(), BYTES_LIT(NAME), &s) ||
        s.phase != MIGRATION_FINISHING)
        return 0;
    return node_read(cluster_view(), BYTES_LIT(SCRIPT_MIGRATIONS "/" NAME), &n) ? n.created
                                                                                : 0;
}

/* The trigger stops by itself, to keep the input short. So the test is whether the queue grows. */
static void migrate(struct client *c)
{
    struct buf source = { 0 };
    uint64_t first = 0;

    put_source(&source);
    deploy(c, NAME, value_keep(&source));
    traffic_deliver(c);
    for (int i = 0; i < LOOKS && traffic_has_budget(); i++) {
        traffic_wait(LOOK_MS);
        const uint64_t queued = queued_so_far();

        if (first == 0) first = queued;
        if (queued <= first + FIRST_NODES) continue;
        oracles_report("endless migration", "its deferred triggers refill its queue");
        break;
    }
    flush(c);
}

/* The second migration meets the deleted records of the first. */
void migration(struct client *c)
{
    deploy(c, NAME, BYTES_LIT("return { f = function() end }"));
    migrate(c);
    if (one_in(2)) migrate(c);
}

/* --- a migration that waits for a later one --- */

enum { CHAIN_LOOKS = 20, CHAIN_LOOK_MS = 100 };

static void deploy_link(struct client *c, const char *name, const char *step)
{
    struct buf source = { 0 };

    /* A step of almost a turn causes a pause, and leaves room to visit the next migration. */
    buf_printf(&source,
               "return { on = { { version = 2, migrate = '_step' } }, f = function() end,\n"
               "  _step = function(tx, e) while tx:fuel() > %u do end %s\n"
               "    if (e.at or 0) < 200 then return (e.at or 0) + 1 end end }",
               SCRIPT_FUEL_MAX - shape_amount(TURN_FUEL_MAX), step);
    deploy(c, name, value_keep(&source));
}

/* It changes with every step. 0: the migration has ended. */
static uint64_t progress_of_callee(void)
{
    struct node n;

    return node_read(cluster_view(), BYTES_LIT(SCRIPT_MIGRATIONS "/app_callee"), &n)
               ? n.mzxid
               : 0;
}

static void wait_beside_neighbour(void)
{
    struct client *c = &clients[CLIENT_NEIGHBOUR];

    for (int i = 0; i < CHAIN_LOOKS && traffic_has_budget(); i++) {
        traffic_begin(c);
        put_node(c, BYTES_LIT("/n"), BYTES_LIT(""));
        traffic_deliver(c);
        traffic_wait(CHAIN_LOOK_MS);
    }
}

void chained_migrations(struct client *c)
{
    traffic_allow(12 * (int64_t) STEP_WORK);
    deploy(c, "app_waiter", BYTES_LIT("return { f = function() end }"));
    deploy(c, "app_callee", BYTES_LIT("return { f = function() end }"));
    flush(c);
    deploy_link(c, "app_waiter", "tx:call('app_callee.f', {})");
    deploy_link(c, "app_callee", "");
    traffic_deliver(c);
    wait_beside_neighbour();
    const uint64_t before = progress_of_callee();

    if (before != 0) wait_beside_neighbour();
    if (before != 0 && traffic_has_budget() && progress_of_callee() == before)
        oracles_report("endless migration", "it gets no turn behind one that waits for it");
    client_close(&clients[CLIENT_NEIGHBOUR]);
    flush(c);
}
