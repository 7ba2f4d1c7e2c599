#include "tests/fuzz/cost/teams.h"

#include <stdio.h>

#include "core/tree/node.h"
#include "tests/fuzz/cost/crowd.h"
#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/large_rules.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

enum { CROWD = 600, PATIENCE_MS = 500, FOLLOW_MS = 20 };

static struct client crowd[CROWD];

static void call(struct client *c, const char *function, const char *argument)
{
    struct buf params = { 0 };

    pack_array(&params, 2);
    pack_cstr(&params, function);
    pack_cstr(&params, argument);
    msgpack_send(c, METHOD_CALL, &params);
}

static uint64_t changed_zxid(const char *path)
{
    struct node n;

    return node_read(cluster_view(), bytes_str(path), &n) ? n.mzxid : 0;
}

/* False: the neighbour's requests did not change the node in time. */
static bool neighbour_changes(const char *path, int patience_ms)
{
    struct client *c = &clients[CLIENT_NEIGHBOUR];
    const uint64_t before = changed_zxid(path);

    traffic_allow(2 * (int64_t) STEP_WORK);
    cluster_turns_take_time = true;
    traffic_deliver(c);
    for (int ms = 0; ms < patience_ms && changed_zxid(path) == before; ms += 20)
        traffic_wait(20);
    cluster_turns_take_time = false;
    return changed_zxid(path) != before || cluster_disk_bytes() >= TRAFFIC_DISK_BYTES_MAX;
}

static bool neighbour_sets(const char *function, const char *path)
{
    call(&clients[CLIENT_NEIGHBOUR], function, path);
    return neighbour_changes(path, PATIENCE_MS);
}

static size_t discard(struct client *c, struct bytes in)
{
    (void) c;
    return in.len;
}

static void connect_crowd(const struct client *c, const struct protocol *deaf)
{
    large_rules_add_users(CROWD);
    if (oracles_users < CROWD) oracles_users = CROWD;
    for (uint32_t i = 0; i < CROWD; i++) {
        crowd[i] = (struct client){ .protocol = deaf,
                                    .identity = IDENTITY_COUNT + i,
                                    .server = c->server };
        client_connect(&crowd[i], true);
    }
    traffic_wait(200);
}

void queued_crowd(struct client *c)
{
    struct protocol deaf = *c->protocol;
    struct buf request = { 0 };
    struct client author = { .protocol = c->protocol, .greeted = true, .batch = &request };

    if (!input_has_user_limits || crowd_has_backlog || changed_zxid("/n") == 0) return;
    deaf.receive = discard;
    connect_crowd(c, &deaf);
    traffic_allow(STEP_WORK);
    traffic_begin(&clients[CLIENT_NEIGHBOUR]);
    traffic_send(&clients[CLIENT_NEIGHBOUR]);
    const bool was_prompt = neighbour_sets("bob_probe.set", "/n/probe");

    large_rules_put_role();
    call(&author, "none.f", "");
    for (uint32_t i = 0; i < CROWD; i++) client_send(&crowd[i], buf_bytes(&request));
    oracles_set_activity("queued crowd", "");
    traffic_begin(&clients[CLIENT_NEIGHBOUR]);
    if (was_prompt && !neighbour_sets("bob_probe.set", "/n/probe"))
        oracles_report("delay", "the neighbour's call waited behind a crowd");
    for (uint32_t i = 0; i < CROWD; i++) client_close(&crowd[i]);
    buf_fini(&request);
}

static void share_directory(void)
{
    struct client *admin = &clients[CLIENT_ADMIN];
    struct buf params = { 0 };

    allow("ann", "read write /s");
    allow("bob", "own bob_* /s/bob");
    traffic_begin(admin);
    put_node(admin, BYTES_LIT("/s/bob"), BYTES_LIT(""));
    pack_array(&params, 2);
    pack_cstr(&params, "ann");
    pack_cstr(&params, "read write /s/bob");
    msgpack_send(admin, METHOD_USER_DENY, &params);
    flush(admin);
}

static bool neighbour_fills(void)
{
    traffic_allow(STEP_WORK);
    traffic_begin(&clients[CLIENT_NEIGHBOUR]);
    return neighbour_sets("bob_probe.fill", "/s/bob");
}

void foreign_triggers(struct client *c)
{
    static const char *const patterns[] = { "/s/ann", "/s/**", "/s/*/*/*/*/*/*/none" };
    const char *pattern = CHOOSE_IN(patterns);

    if (!input_has_user_limits) return;
    share_directory();
    if (!neighbour_fills()) return;
    traffic_begin(c);
    for (uint32_t i = 0, count = 1 + choose(15); i < count; i++) {
        struct buf name = { 0 }, source = { 0 };

        buf_printf(&name, "app_foreign%u%c", i, '\0');
        buf_printf(&source,
                   "local m = { on = {}, _f = function() end }\n"
                   "for i = 1, 16 do m.on[i] = { path = '%s', react = '_f' } end return m",
                   pattern);
        deploy(c, (const char *) name.ptr, value_keep(&source));
        buf_fini(&name);
    }
    flush(c);
    if (!neighbour_fills())
        oracles_report("failed neighbour", "the user's triggers made its write fail");
}

static const char ROAMING[] =
    "return { on = { { path = '/members/*', react = '_f' } }, _f = function(tx, e)\n"
    "  if e.kind ~= 'delete' then return end\n"
    "  local top = '/a/roam/' .. tx:clock() % 199\n"
    "  for i = 1, 600 do tx:create(top .. '/' .. i .. ('/a'):rep(14), '', { parents = true "
    "}) end\n"
    "  tx:delete_tree(top) end,\n"
    "  fill = function(tx) for i = 0, 199 do\n"
    "    tx:create('/a/roam/' .. i .. '/c', '', { parents = true }) end end }";

void waiting_trigger(struct client *c)
{
    struct client *admin = &clients[CLIENT_ADMIN], *neighbour = &clients[CLIENT_NEIGHBOUR];
    struct buf params = { 0 };

    if (!input_has_user_limits || crowd_has_backlog) return;
    allow("ann", "read /members");
    allow("bob", "create /members");
    traffic_begin(admin);
    put_node(admin, BYTES_LIT("/members"), BYTES_LIT(""));
    flush(admin);
    traffic_begin(c);
    deploy(c, "app_roaming", BYTES_LIT(ROAMING));
    call(c, "app_roaming.fill", "");
    flush(c);
    traffic_begin(neighbour);
    send_call_with_text(neighbour, "bob_probe.join", "/n/lock");
    flush(neighbour);
    if (changed_zxid("/n/lock") == 0) return;
    params = (struct buf){ 0 };
    pack_array(&params, 1);
    pack_uint(&params, neighbour->session);
    msgpack_send(neighbour, METHOD_SESSION_CLOSE, &params);
    if (!neighbour_changes("/n/lock", 2 * PATIENCE_MS))
        oracles_report("delay", "the neighbour's lock waited for the user's trigger");
}

static const char CALLED[] =
    "return { f = function(tx) if not tx:exists('/a/called') then return tx:wait() end\n"
    "  while tx:fuel() > 10000 do end return tx:wait('/a/none', { within = 10 }) end }";

static bool neighbour_wakes(void)
{
    traffic_begin(&clients[CLIENT_NEIGHBOUR]);
    send_call_with_text(&clients[CLIENT_NEIGHBOUR], "bob_probe.set_soon", "/n/probe");
    return neighbour_changes("/n/probe", 4 * PATIENCE_MS);
}

void called_function(struct client *c)
{
    struct client *neighbour = &clients[CLIENT_NEIGHBOUR];
    struct buf params = { 0 };

    if (!input_has_user_limits || crowd_has_backlog || changed_zxid("/a/called") != 0)
        return;
    traffic_begin(c);
    deploy(c, "app_called", BYTES_LIT(CALLED));
    flush(c);
    allow("bob", "app_called /a");
    if (!neighbour_wakes()) return;
    traffic_begin(neighbour);
    for (int i = 0; i < 100; i++) send_call_with_text(neighbour, "app_called.f", "");
    flush(neighbour);
    traffic_begin(c);
    put_node(c, BYTES_LIT("/a/called"), BYTES_LIT(""));
    traffic_deliver(c);
    if (!neighbour_wakes())
        oracles_report("delay",
                       "the neighbour's woken call waited for the user's function");
    traffic_begin(neighbour);
    pack_array(&params, 1);
    pack_uint(&params, neighbour->session);
    msgpack_send(neighbour, METHOD_SESSION_CLOSE, &params);
    flush(neighbour);
}

static const char WIDE[] =
    "return { f = function(tx) if tx:exists('/a/wide') then return end\n"
    "  for i = 1, 200 do tx:exists('/a/' .. i) end return tx:wait() end }";

static void call_with_guard(struct client *c, const char *path, uint64_t token)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, "app_wide.f");
    pack_nil(&params);
    pack_map(&params, 3);
    pack_number(&params, "session", c->session);
    pack_number(&params, "seq", ++c->seq);
    pack_cstr(&params, "guard");
    pack_array(&params, 1);
    pack_array(&params, 2);
    pack_cstr(&params, path);
    pack_uint(&params, token);
    msgpack_send(c, METHOD_CALL, &params);
}

/* Whether the neighbour's call that waits for /n runs soon after a change there. */
static bool neighbour_follows(const char *path)
{
    struct client *neighbour = &clients[CLIENT_NEIGHBOUR];
    char go[32];

    snprintf(go, sizeof go, "%s-go", path);
    traffic_allow(STEP_WORK);
    traffic_begin(neighbour);
    send_call_with_text(neighbour, "bob_probe.follow", path);
    flush(neighbour);
    traffic_begin(neighbour);
    call(neighbour, "bob_probe.set", go);
    return neighbour_changes(path, FOLLOW_MS);
}

void guarded_calls(struct client *c)
{
    struct node n;

    if (!input_has_user_limits || changed_zxid("/n/idle-go") != 0) return;
    if (input_first_step != NULL && input_first_step != steps_current) return;
    deploy(c, "app_wide", BYTES_LIT(WIDE));
    flush(c);
    if (!neighbour_follows("/n/idle") || !node_read(cluster_view(), BYTES_LIT("/n"), &n))
        return;
    traffic_allow(4 * (int64_t) STEP_WORK);
    for (int i = 0; i < 40 && traffic_has_budget(); i++) {
        traffic_begin(c);
        for (int k = 0; k < 100; k++) call_with_guard(c, "/n", n.czxid);
        flush(c);
    }
    traffic_allow(STEP_WORK);
    traffic_wait(3000);
    if (traffic_has_budget() && !neighbour_follows("/n/busy"))
        oracles_report("delay", "the neighbour's call woke behind the user's calls");
    traffic_begin(c);
    put_node(c, BYTES_LIT("/a/wide"), BYTES_LIT(""));
    flush(c);
}
