#include "tests/fuzz/cost/ancestors.h"

#include <stdio.h>

#include "core/jute/jute.h"
#include "core/jute/ops.h"
#include "core/tree/node.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

#define NAME "app_branches"
#define TWIG SHAPE_ROOT "/twig"

enum { BRANCHES = 240, DEPTH_MAX = 8, TTL_MS = 50000 };
enum removal { BY_CALL, BY_MIGRATION, BY_FAILED_MIGRATION, BY_EXPIRY, BY_END, REMOVALS };

static const char BODY[] =
    "local m = { on = VERSION > 1 and { { version = VERSION, migrate = 'prune' } } or nil "
    "}\n"
    "function m.twig(tx, n)\n"
    "  tx:create('" TWIG "' .. ('/x'):rep(n // 2), nil, { container = n % 2 == 1 }) end\n"
    "function m.grow(tx)\n"
    "  for i = 1, BRANCHES do\n"
    "    tx:create('" SHAPE_ROOT "/branch' .. i .. LEAF, nil, OPTIONS) end end\n"
    "function m.fill(tx, i) tx:set('" SHAPE_ROOT
    "/branch' .. i, ('x'):rep(1000):rep(1000)) end\n"
    "function m.prune(tx, e)\n"
    "  if FAILS and e.at then tx:fail('undo it') end\n"
    "  for i = 1, BRANCHES do tx:delete('" SHAPE_ROOT "/branch' .. i .. LEAF) end\n"
    "  return FAILS or nil\n"
    "end\n"
    "return m";

static void deploy_version(struct client *c, uint32_t version, uint32_t depth,
                           enum removal removal)
{
    struct buf source = { 0 };

    buf_printf(&source, "local VERSION, BRANCHES = %u, %d\n", version, BRANCHES);
    buf_printf(&source, "local LEAF = ('/x'):rep(%u)\n", depth + 1);
    buf_printf(&source, "local FAILS = %s\n",
               removal == BY_FAILED_MIGRATION ? "true" : "false");
    if (removal == BY_EXPIRY) buf_printf(&source, "local OPTIONS = { ttl = %d }\n", TTL_MS);
    if (removal == BY_END) buf_put_text(&source, "local OPTIONS = { ephemeral = true }\n");
    if (removal < BY_EXPIRY) buf_put_text(&source, "local OPTIONS = {}\n");
    buf_put_text(&source, BODY);
    deploy(c, NAME, value_keep(&source));
    flush(c);
}

static void create_zookeeper_container(uint32_t level)
{
    enum { ALL_PERMISSIONS = 31, CONTAINER_MODE = 4 };
    struct client *c = &clients[CLIENT_ZOOKEEPER];
    struct buf b = { 0 }, path = { 0 };

    buf_put_text(&path, TWIG);
    shape_put_repeated(&path, "/x", level);
    jute_put_int(&b, 0);
    jute_put_int(&b, 1);
    jute_put_int(&b, JUTE_CREATE_CONTAINER);
    jute_put_bytes(&b, buf_bytes(&path));
    jute_put_bytes(&b, BYTES_LIT(""));
    jute_put_int(&b, 1);
    jute_put_int(&b, ALL_PERMISSIONS);
    jute_put_bytes(&b, BYTES_LIT("world"));
    jute_put_bytes(&b, BYTES_LIT("anyone"));
    jute_put_int(&b, CONTAINER_MODE);
    jute_set_int(&b, 0, (int32_t) b.len - 4);
    traffic_begin(c);
    client_send(c, buf_bytes(&b));
    flush(c);
    buf_fini(&b);
    buf_fini(&path);
}

static void copy_twig(struct client *c, uint32_t branch)
{
    struct buf params = { 0 };
    char path[32];

    snprintf(path, sizeof path, SHAPE_ROOT "/branch%u", branch);
    pack_array(&params, 3);
    pack_cstr(&params, TWIG);
    pack_cstr(&params, path);
    send_write(c, METHOD_COPY, &params);
}

void large_ancestors(struct client *c)
{
    const enum removal removal = (enum removal) choose(REMOVALS);
    const uint32_t depth = 1 + choose(DEPTH_MAX);
    const uint32_t native_percent = 50 * choose(3);
    struct node n;

    if (node_find(cluster_view(), BYTES_LIT(TWIG), &n)) return;
    traffic_allow(12 * (int64_t) STEP_WORK);
    deploy_version(c, 1, depth, removal);
    send_call(c, NAME ".twig", 0);
    for (uint32_t level = 1; level <= depth; level++) {
        flush(c);
        if (choose(100) >= native_percent) create_zookeeper_container(level);
        else send_call(c, NAME ".twig", 2 * level + choose(2));
    }
    for (uint32_t i = 1; i <= BRANCHES; i++) copy_twig(c, i);
    send_call(c, NAME ".grow", 0);
    for (uint32_t i = 1; i <= BRANCHES; i++) send_call(c, NAME ".fill", i);
    flush(c);
    if (removal == BY_CALL) send_call(c, NAME ".prune", 0);
    else if (removal == BY_END) end_session(c);
    else if (removal != BY_EXPIRY) deploy_version(c, 2, depth, removal);
    flush(c);
    traffic_wait(removal == BY_EXPIRY ? TTL_MS : 1000);
}
