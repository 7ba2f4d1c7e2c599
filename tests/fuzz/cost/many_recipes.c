#include "tests/fuzz/cost/many_recipes.h"

#include <stdio.h>

#include "core/machine/later.h"
#include "core/machine/resolver/deployment/recipe_ownership.h"
#include "core/machine/script.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

enum { GROUP = 60, ROUNDS_MAX = 400, LISTENERS_MAX = 14, FAN_WRITES_MAX = 3000 };
enum { TIMERS_MAX = 50, QUEUES_MAX = 2 * OWNER_RECIPES_MAX + GROUP };

/* What a recipe does while it loads. */
static const char *const LOADS[] = {
    "for i = 0, 59 do pcall(require, 'app_l' .. i) end",
    "local s, t = ('x'):rep(1000), {} for i = 1, 1100 do t[i] = s end "
    "pcall(msgpack.encode, t)",
    "pcall(json.encode, ('x'):rep(1000):rep(900))",
    "m.kept = ('x'):rep(1000):rep(900)",
};

/* Calls a recipe with as much fuel as is asked for, which may be too little to run it. */
static const char CALLER[] = "return { run = function(tx, a) local s = ('x'):rep(20000)\n"
                             "  while tx:fuel() > a.fuel do utf8.len(s, 1, 1) end\n"
                             "  tx:call(a.name, {}) end }";

/* One `multi` for the recipes PREFIX0 and so on. Without a source, it removes them. */
static void change_group(struct client *c, const char *prefix, struct bytes source)
{
    struct buf params = { 0 };
    char path[64];

    pack_array(&params, 2);
    pack_array(&params, GROUP);
    for (unsigned i = 0; i < GROUP; i++) {
        snprintf(path, sizeof path, SCRIPT_DIRECTORY "/%s%u", prefix, i);
        pack_array(&params, source.len > 0 ? 3 : 2);
        pack_cstr(&params, source.len > 0 ? "create" : "delete");
        pack_cstr(&params, path);
        if (source.len > 0) pack_bin(&params, source);
    }
    send_write(c, METHOD_MULTI, &params);
}

static void query_group(struct client *c, const char *prefix, uint32_t fuel)
{
    char name[64];

    for (unsigned i = 0; i < 2 * GROUP;
         i++) { /* the second use gets a place in the cache */
        struct buf params = { 0 };

        snprintf(name, sizeof name, "%s%u.run", prefix, i / 2);
        pack_array(&params, 2);
        pack_cstr(&params, "app_caller.run");
        pack_map(&params, 2);
        pack_cstr(&params, "name"), pack_cstr(&params, name);
        pack_number(&params, "fuel", fuel);
        msgpack_send(c, METHOD_QUERY, &params);
    }
}

void recipe_churn(struct client *c)
{
    const uint32_t fuel = one_in(3) ? 0 : 8192u << choose(3);
    char source[256], prefix[32];

    snprintf(source, sizeof source, "local m = { run = function() end } %s return m",
             CHOOSE_IN(LOADS));
    traffic_allow(4 * (int64_t) STEP_WORK);
    deploy(c, "app_caller", BYTES_LIT(CALLER));
    for (uint32_t i = shape_amount(ROUNDS_MAX); i > 0 && traffic_has_budget(); i--) {
        snprintf(prefix, sizeof prefix, "app_%x_", i);
        change_group(c, prefix, bytes_str(source));
        if (fuel > 0) query_group(c, prefix, fuel);
        change_group(c, prefix, BYTES_LIT(""));
        flush(c);
    }
    traffic_allow(STEP_WORK);
    change_group(c, "app_l", BYTES_LIT("return { n = 1 }"));
    change_group(c, "app_l", BYTES_LIT(""));
    flush(c);
}

static void call_group(struct client *c, const char *prefix)
{
    char name[64];

    for (unsigned i = 0; i < GROUP; i++) {
        struct buf params = { 0 };

        snprintf(name, sizeof name, "%s%u.run", prefix, i);
        pack_array(&params, 3);
        pack_cstr(&params, name);
        pack_cstr(&params, prefix);
        send_write(c, METHOD_CALL, &params);
    }
}

void removed_recipes(struct client *c)
{
    const bool wakes_after_removal = one_in(2);
    char source[256], prefix[32], path[64];
    struct node queues;

    snprintf(source, sizeof source,
             "return { run = function(tx, name)\n"
             "  if not tx:exists('" SHAPE_ROOT "/' .. name) then return tx:wait() end\n"
             "  for _ = 1, %u do tx:later(1000000000, 'run', name) end end }",
             shape_amount(TIMERS_MAX));
    for (uint32_t i = shape_amount(ROUNDS_MAX); i > 0 && traffic_has_budget(); i--) {
        snprintf(prefix, sizeof prefix, "app_r%x_", i);
        snprintf(path, sizeof path, SHAPE_ROOT "/%s", prefix);
        change_group(c, prefix, bytes_str(source));
        if (!wakes_after_removal) put_node(c, bytes_str(path), BYTES_LIT(""));
        call_group(c, prefix);
        change_group(c, prefix, BYTES_LIT(""));
        put_node(c, bytes_str(path), BYTES_LIT(""));
        flush(c);
    }
    if (node_read(cluster_view(), BYTES_LIT(LATER_DIRECTORY), &queues) &&
        queues.children > QUEUES_MAX)
        oracles_report("retained queues",
                       "more timer queues than the users' recipes can have");
}

void trigger_fan(struct client *c)
{
    struct buf source = { 0 }, params = { 0 };
    char name[32];

    put_node(c, BYTES_LIT(SHAPE_ROOT "/fan"), BYTES_LIT(""));
    for (uint32_t i = shape_amount(LISTENERS_MAX); i > 0; i--) {
        snprintf(name, sizeof name, "app_fan%u", i);
        deploy(c, name,
               BYTES_LIT("local on = {}\n"
                         "for i = 1, 16 do on[i] = { path = '" SHAPE_ROOT
                         "/fan', react = '_f' } end\n"
                         "return { on = on, _f = function() end }"));
    }
    const uint32_t writes = shape_amount(FAN_WRITES_MAX);
    const uint32_t creates =
        one_in(2) ? 0 : CALL_OPS_MAX - writes; /* these fill the transaction */

    buf_printf(&source,
               "return { on = { { path = '" SHAPE_ROOT "/fuse', react = '_f' } },\n"
               "  _f = function(tx, event) if event.kind ~= 'delete' then return end\n"
               "    for _ = 1, %u do tx:set('" SHAPE_ROOT "/fan', '') end\n"
               "    for left = %u, 1, -100 do\n"
               "      local below = ('/d'):rep(math.min(left, 100) - 1)\n"
               "      tx:create('" SHAPE_ROOT
               "/d' .. left .. below, '', { parents = true })\n"
               "    end end }",
               writes, creates);
    deploy(c, "app_fuse", value_keep(&source));
    pack_array(&params, 3);
    pack_cstr(&params, SHAPE_ROOT "/fuse");
    pack_bin(&params, BYTES_LIT(""));
    pack_map(&params, 1);
    pack_number(&params, "ttl_ms", 1000);
    msgpack_send(c, METHOD_CREATE, &params);
    flush(c);
    traffic_wait(2000);
}
