#include "tests/fuzz/cost/expiries.h"

#include <stdio.h>

#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

enum { DUE_MS = 20000, DEPTH_MAX = 495, CHAINS_MAX = 4, PATTERN_RECIPES_MAX = 14 };

/* All nodes are due at once, those with a slow trigger first. */
static const char MAKER[] =
    "local m = { on = { { path = '" SHAPE_ROOT "/slow/*', react = '_slow' } } }\n"
    "function m._slow(tx, e) if e.kind == 'delete' then for _ = 1, 1000000 do end end end\n"
    "local function create(tx, path, later)\n"
    "  if not tx:exists('" SHAPE_ROOT "/due') then tx:create('" SHAPE_ROOT
    "/due', '' .. tx:now()) end\n"
    "  local due = tonumber((tx:get('" SHAPE_ROOT "/due'))) + 20000 + later\n"
    "  tx:create(path, nil, { parents = true, ttl = math.max(1, due - tx:now()) })\n"
    "end\n"
    "function m.slow(tx, n) for i = 1, 100 do create(tx, '" SHAPE_ROOT
    "/slow/' .. n .. '-' .. i, 0) end end\n"
    "function m.plain(tx, n) for i = 1, 1000 do create(tx, '" SHAPE_ROOT
    "/plain/' .. n .. '-' .. i, 1) end end\n"
    "function m.chain(tx, n)\n"
    "  local path = '" SHAPE_ROOT "/c' .. n // 1000\n"
    "  for _ = 1, n % 1000 do tx:create(path, nil, { container = true }) path = path .. "
    "'/x' end\n"
    "  create(tx, path, 1)\n"
    "end\n"
    "return m";

static void make(struct client *c, const char *function, uint32_t argument)
{
    send_call(c, function, argument);
    flush(c);
}

/* They match each path of a chain up to its end, and never fire. */
static void deploy_deep_patterns(struct client *c)
{
    char name[32];

    for (uint32_t i = shape_amount(PATTERN_RECIPES_MAX); i > 0; i--) {
        snprintf(name, sizeof name, "app_deep%u", i);
        deploy(c, name,
               BYTES_LIT("local on, path = {}, '" SHAPE_ROOT
                         "' .. ('/*'):rep(500) .. '/z'\n"
                         "for i = 1, 16 do on[i] = { path = path, react = '_f' } end\n"
                         "return { on = on, _f = function() end }"));
    }
    flush(c);
}

void expiry_backlog(struct client *c)
{
    struct buf data = { 0 };

    traffic_allow(2 * (int64_t) STEP_WORK);
    deploy(c, "app_maker", BYTES_LIT(MAKER));
    for (uint32_t i = choose(2) * shape_amount(6); i > 0; i--) make(c, "app_maker.slow", i);
    for (uint32_t i = choose(2) * shape_amount(60); i > 0; i--)
        make(c, "app_maker.plain", i);
    for (uint32_t i = choose(CHAINS_MAX); i > 0; i--)
        make(c, "app_maker.chain", 1000 * i + shape_amount(DEPTH_MAX));
    shape_put_repeated(&data, "x", shape_amount(DATA_BYTES_MAX));
    put_node(c, BYTES_LIT(SHAPE_ROOT "/plain"), value_keep(&data));
    if (!one_in(3)) deploy_deep_patterns(c);
    traffic_allow(STEP_WORK / 4 * 3); /* the rest is left for the neighbour to meet */
    traffic_wait(DUE_MS);
}
