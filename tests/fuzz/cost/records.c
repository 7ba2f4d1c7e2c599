#include "tests/fuzz/cost/records.h"

#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

#define NAME "app_records"

enum { ROUNDS = 24 };

enum way { BY_TIMER, BY_EXPIRY, BY_EMPTYING, BY_REFILLING };

static const char SOURCE[] =
    "local GRANTS, BOX = '" SHAPE_ROOT "/grants', '" SHAPE_ROOT "/' .. ('b'):rep(290)\n"
    "local m = { on = { { path = '" SHAPE_ROOT "/revoke', react = '_expired' },\n"
    "  { path = '" SHAPE_ROOT "/boxes/*', react = '_emptied' } } }\n"
    "function m.grant(tx, n) tx:create(GRANTS)\n"
    "  local prefix = GRANTS .. '/' .. n .. '-'\n"
    "  local options = { ephemeral = true, linger = 60000 }\n"
    "  for i = 1, 3800 do tx:create(prefix .. i, nil, options) end end\n"
    "function m.revoke(tx) tx:delete_tree(GRANTS) end\n"
    "function m._expired(tx, e) if e.kind == 'delete' then m.revoke(tx) end end\n"
    "function m.by_timer(tx, n) m.grant(tx, n) tx:later(1, 'revoke') end\n"
    "function m.by_expiry(tx, n)\n"
    "  m.grant(tx, n) tx:create('" SHAPE_ROOT "/revoke', nil, { ttl = 1 }) end\n"
    "function m.by_emptying(tx)\n"
    "  local child = BOX .. '/child'\n"
    "  if not tx:exists(BOX) then\n"
    "    tx:create(BOX, '', { container = true }) tx:create(child) end\n"
    "  tx:set(BOX, '')\n"
    "  for _ = 1, 2000 do tx:delete(child) tx:create(child) end\n"
    "  tx:set(BOX, ('x'):rep(1000):rep(1000))\n"
    "  for _ = 1, 300 do tx:touch(BOX) end end\n"
    "function m._emptied(tx, e)\n"
    "  if e.kind == 'delete' and not tx:exists(e.path) then m.by_refilling(tx) end end\n"
    "function m.by_refilling(tx)\n"
    "  if not tx:exists(BOX) then return tx:create(BOX, ('x'):rep(1000):rep(1000)) end\n"
    "  local prefix = '" SHAPE_ROOT "/boxes/' .. ('b'):rep(900)\n"
    "  for i = 1, 300 do\n"
    "    if not tx:exists(prefix .. i) then\n"
    "      tx:create(prefix .. i, '', { container = true, parents = true }) end\n"
    "    tx:delete(tx:create(prefix .. i .. '/c')) end\n"
    "  for _ = 1, 300 do tx:touch(BOX) end end\n"
    "return m";

void cleanup_records(struct client *c)
{
    static const char *const functions[] = { NAME ".by_timer", NAME ".by_expiry",
                                             NAME ".by_emptying", NAME ".by_refilling" };
    const enum way way = (enum way) choose(COUNT_OF(functions));

    traffic_allow(30 * (int64_t) STEP_WORK);
    deploy(c, NAME, BYTES_LIT(SOURCE));
    flush(c);
    for (uint32_t i = 0; i < ROUNDS && traffic_has_budget(); i++) {
        if (i < 2 || way != BY_REFILLING) send_call(c, functions[way], i);
        /* flush() would wait until the containers are cleaned up. */
        if (way >= BY_EMPTYING) traffic_deliver(c);
        else flush(c);
        traffic_wait(way == BY_REFILLING ? 300 : 30);
    }
}
