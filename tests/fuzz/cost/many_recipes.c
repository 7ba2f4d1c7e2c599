#include "tests/fuzz/cost/many_recipes.h"

#include <stdio.h>

#include "core/machine/later.h"
#include "core/resolver/deployment/recipe_ownership.h"
#include "core/resolver/deployment/recipe_totals.h"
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

void kept_recipes(struct client *c)
{
    char prefix[32];

    c = &clients[CLIENT_ADMIN];
    traffic_begin(c);
    traffic_allow(12 * (int64_t) STEP_WORK);
    for (uint32_t i = shape_amount(ROUNDS_MAX); i > 0 && traffic_has_budget(); i--) {
        snprintf(prefix, sizeof prefix, "app_k%x_", i);
        if (oracles_library_pairs < RECIPE_TOTALS_MAX.pairs)
            oracles_library_pairs += 60 * GROUP;
        change_group(c, prefix,
                     BYTES_LIT("for i = 1, 60 do pcall(require, ('l'):rep(60) .. i) end\n"
                               "return { n = 1 }"));
        flush(c);
    }
    traffic_allow(12 * (int64_t) STEP_WORK);
    change_leader(c);
    traffic_begin(c);
    deploy(c, "app_last", BYTES_LIT("return { n = 1 }"));
    flush(c);
}

static void call_group(struct client *c, const char *prefix)
{
    char name[64];

    for (unsigned i = 0; i < GROUP; i++) {
        snprintf(name, sizeof name, "%s%u.run", prefix, i);
        send_call_with_text(c, name, prefix);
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

static void put_each(struct client *c, enum method method, uint32_t count,
                     struct bytes source)
{
    char path[64];

    for (uint32_t i = 0; i < count && traffic_has_budget(); i++) {
        struct buf params = { 0 };

        snprintf(path, sizeof path, SCRIPT_DIRECTORY "/app_h%u", i);
        pack_array(&params, 2);
        pack_cstr(&params, path);
        pack_bin(&params, source);
        msgpack_send(c, method, &params);
        if (i % 16 == 15 && source.len > 1000) flush(c);
    }
    flush(c);
}

/* One `multi` that sets the recipes from `first` on, or removes them if there is no source. */
static void change_all(struct client *c, uint32_t first, uint32_t count, const char *source)
{
    struct buf params = { 0 };
    char path[64];

    pack_array(&params, 2);
    pack_array(&params, count);
    for (uint32_t i = first; i < first + count; i++) {
        snprintf(path, sizeof path, SCRIPT_DIRECTORY "/app_h%u", i);
        pack_array(&params, source != NULL ? 3 : 2);
        pack_cstr(&params, source != NULL ? "set" : "delete");
        pack_cstr(&params, path);
        if (source != NULL) pack_bin(&params, bytes_str(source));
    }
    send_write(c, METHOD_MULTI, &params);
}

static void put_heavy_source(struct buf *out, bool migrates)
{
    const uint32_t kilobytes = one_in(4) ? shape_amount(1000) : 1000;

    buf_put_text(
        out, "local m = { on = { { path = require('app_heavy').path, react = 'run' } } }\n"
             "function m.run() end\n");
    if (migrates) {
        buf_printf(
            out,
            "m.on[2] = { version = 2, migrate = '_step' }\n"
            "function m._step(tx, e) return (e.at and e.at:byte() == 97 and 'b' or 'a')\n"
            "  .. ('x'):rep(1000):rep(%u) end\n",
            kilobytes);
    }
    buf_put_text(out, "return m --");
    if (!migrates) shape_put_repeated(out, "0123456789", 100 * (size_t) kilobytes);
}

static bool has_large_record(uint32_t number)
{
    char path[64];
    struct node n;

    snprintf(path, sizeof path, SCRIPT_MIGRATIONS "/app_h%u", number);
    return node_read(cluster_view(), bytes_str(path), &n) && n.data.len > 1000;
}

void heavy_recipes(struct client *c)
{
    static const char *const LIBRARIES[] = {
        "return { path = '" SHAPE_ROOT "/heavier' }",
        "return { path = '" SHAPE_ROOT
        "/heaviest', on = { { version = 2, migrate = '_f' } },\n"
        "  _f = function(tx) tx:fail('undo it') end }",
    };
    static const char *const SOURCES[] = {
        "return { run = function() end }",
        "for i = 0, 239 do pcall(require, 'app_h' .. (i + 224) % 240) end return { n = 1 }",
    };
    const uint32_t count = one_in(4) ? shape_amount(4 * GROUP) : 4 * GROUP;
    const bool migrates = one_in(2);
    struct buf source = { 0 };

    traffic_allow(12 * (int64_t) STEP_WORK);
    deploy(c, "app_heavy", BYTES_LIT("return { path = '" SHAPE_ROOT "/heavy' }"));
    if (migrates) put_each(c, METHOD_CREATE, count, bytes_str(SOURCES[0]));
    put_heavy_source(&source, migrates);
    put_each(c, migrates ? METHOD_SET : METHOD_CREATE, count, buf_bytes(&source));
    buf_fini(&source);
    for (int i = 0; i < 100 && migrates && !has_large_record(count - 1); i++)
        traffic_wait(200);
    traffic_allow(4 * (int64_t) STEP_WORK);
    for (uint32_t i = 0, start = choose(5); i < 5; i++) {
        const uint32_t choice = (start + i) % 5;

        if (choice == 0) put_node(c, BYTES_LIT(SHAPE_ROOT "/heavy"), BYTES_LIT(""));
        else if (choice == 1) deploy(c, "app_heavy", bytes_str(LIBRARIES[!one_in(4)]));
        else if (choice == 2) change_all(c, count - count / 15, count / 15, SOURCES[1]);
        else if (choice == 3) change_all(c, 0, count, SOURCES[0]);
        else if (one_in(2)) change_all(c, 0, count, NULL);
        traffic_deliver(c);
        traffic_wait(migrates ? 100 : 2000); /* a put loads all dependents first */
    }
    flush(c);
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
