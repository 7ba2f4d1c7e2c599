#include "tests/fuzz/cost/totals.h"

#include <stdio.h>

#include "tests/fuzz/cost/full_server.h"
#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/large_rules.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/values.h"

enum { CROWD_MAX = 600, PARKING_USERS_MAX = 56, PIECE_BYTES = 65536 };

static const char RECIPE[] =
    "local m = { on = { { path = '/a/rounds/*', react = '_next' } } }\n"
    "local function make(tx, path, kind) tx:create(path, nil, { parents = true, [kind] = "
    "true }) end\n"
    "function m.fill(tx, len)\n"
    "  for i = 1, 900 do make(tx, '/a/watched/' .. i .. ('x'):rep(len), 'parents') end "
    "end\n"
    "function m.clear(tx) tx:delete_tree('/a/watched') end\n"
    "function m.attach(tx, n) for i = 1, 1900 do make(tx, '/a/t/' .. n .. '/' .. i, "
    "'attached') end end\n"
    "function m.reserve(tx, count) for n = 0, count do tx:reserve('/a/t', tostring(n)) end "
    "end\n"
    "function m.chains(tx, n)\n"
    "  local top = '/a/rounds/' .. n // 4\n"
    "  if n % 4 == 0 then make(tx, top, 'container') end\n"
    "  for i = n % 4, 479, 4 do for depth = 0, 16 do\n"
    "    make(tx, top .. '/' .. i .. ('/a'):rep(depth), 'container') end end end\n"
    "function m.cut(tx, n)\n"
    "  if not tx:exists('/a/rounds/' .. n) then return end\n"
    "  for i = 0, 479 do tx:delete_tree('/a/rounds/' .. n .. '/' .. i .. ('/a'):rep(16)) "
    "end end\n"
    "function m._next(tx, e) if e.kind == 'delete' then m.cut(tx, tonumber(e.path:sub(11)) "
    "+ 1) end end\n"
    "return m";

static struct client crowd[CROWD_MAX];

static void call(struct client *c, const char *function, uint32_t argument)
{
    struct buf params = { 0 };

    pack_array(&params, 2);
    pack_cstr(&params, function);
    pack_uint(&params, argument);
    msgpack_send(c, METHOD_CALL, &params);
    flush(c);
}

static void connect_crowd_to(const struct client *c, uint32_t users, uint32_t count,
                             uint32_t servers)
{
    large_rules_add_users(users);
    if (oracles_users < users) oracles_users = users;
    oracles_allow_server_output = true;
    for (uint32_t i = 0; i < count; i++) {
        crowd[i] = (struct client){ .protocol = c->protocol,
                                    .identity = IDENTITY_COUNT + i % users,
                                    .server = c->server + i % servers };
        client_connect(&crowd[i], true);
    }
    traffic_wait(200);
}

static void connect_crowd(const struct client *c, uint32_t users, uint32_t count)
{
    connect_crowd_to(c, users, count, 1);
}

static void watch(struct client *c, uint32_t idle)
{
    struct buf params = { 0 };

    pack_array(&params, 1);
    pack_array(&params, 1 + idle);
    for (uint32_t i = 0; i <= idle; i++) {
        pack_array(&params, 3);
        pack_uint(&params, 1 + i);
        pack_cstr(&params, i == 0 ? "/a/watched" : "/a/idle");
        pack_map(&params, 1);
        pack_flag(&params, "recursive", true);
    }
    msgpack_send(c, METHOD_WATCH_MANY, &params);
}

void watching_crowd(struct client *c)
{
    const uint32_t idle = one_in(4) ? 0 : 450;

    deploy(c, "app_totals", BYTES_LIT(RECIPE));
    call(c, "app_totals.fill", choose(1000));
    connect_crowd(c, one_in(2) ? 1 + choose(40) : CROWD_MAX, CROWD_MAX);
    for (uint32_t i = 0; i < CROWD_MAX; i++) {
        client_pause(&crowd[i], true);
        watch(&crowd[i], idle);
        cluster_run(RESPONSE_US);
    }
    traffic_wait(500);
    if (one_in(2)) large_rules_change_before_write("/a/watched");
    call(c, "app_totals.clear", 0);
    for (uint32_t i = 0; i < CROWD_MAX; i++) client_close(&crowd[i]);
}

static void send_in_pieces(struct client *c, struct bytes all)
{
    for (size_t at = 0; at < all.len; at += PIECE_BYTES) {
        const size_t left = all.len - at;

        client_send(c, bytes_of(all.ptr + at, left < PIECE_BYTES ? left : PIECE_BYTES));
        cluster_run(100);
    }
}

static struct bytes query_of_many_values(const struct client *c)
{
    enum { VALUES = 1000000 };
    struct buf params = { 0 }, message = { 0 };
    struct client author = { .protocol = c->protocol, .greeted = true, .batch = &message };

    pack_array(&params, 2);
    pack_cstr(&params, "none.f");
    pack_array(&params, VALUES);
    for (int i = 0; i < VALUES; i++) pack_array(&params, 0);
    msgpack_send(&author, METHOD_QUERY, &params);
    return value_keep(&message);
}

/* The leader holds both writes, because the session's first one never arrives. */
static void fill_request_bytes(struct client *c)
{
    c->seq++;
    for (int i = 0; i < 2; i++) {
        struct buf params = { 0 };

        pack_array(&params, 3);
        pack_cstr(&params, "/a/none");
        pack_filler(&params, USER_REQUEST_BYTES_MAX / 2);
        send_write(c, METHOD_SET, &params);
    }
    cluster_run(RESPONSE_US);
}

void paused_crowd(struct client *c)
{
    const uint32_t users = 8 + choose(12);
    const struct bytes query = query_of_many_values(c);

    connect_crowd(c, users, 2 * users);
    oracles_set_activity(steps_current->name, "");
    for (uint32_t i = 0; i < users; i++)
        send_in_pieces(&crowd[i], bytes_of(query.ptr, query.len - 1));
    traffic_allow(STEP_WORK);
    traffic_wait(200);
    for (uint32_t i = 0; i < users; i++) fill_request_bytes(&crowd[users + i]);
    traffic_wait(200);
    for (uint32_t i = 0; i < users; i++)
        client_send(&crowd[i], bytes_of(query.ptr + query.len - 1, 1));
    traffic_wait(4000);
    for (uint32_t i = 0; i < 2 * users; i++) client_close(&crowd[i]);
}

void repeated_cleanups(struct client *c)
{
    const bool has_containers = one_in(2);
    const uint32_t parts = one_in(4) ? 8 : 24;

    deploy(c, "app_totals", BYTES_LIT(RECIPE));
    for (uint32_t i = 0; i < parts; i++) {
        traffic_allow(STEP_WORK / 4);
        call(c, has_containers ? "app_totals.chains" : "app_totals.attach", i);
    }
    traffic_allow(STEP_WORK);
    if (has_containers) call(c, "app_totals.cut", 0);
    else call(c, "app_totals.reserve", parts);
}

void implied_operations(struct client *c)
{
    struct buf source = { 0 };

    buf_printf(&source,
               "local m, o, deep = { on = {} }, { parents = true }, ('/a'):rep(12)\n"
               "for i = 1, 16 do m.on[i] = { path = '/a/fuse', react = '_f' } end\n"
               "function m._f(tx, e) if e.kind ~= 'delete' then return end\n"
               "  local n = tx:count('/a')\n"
               "  for i = 1, %u do tx:create('/a/' .. n + i .. deep, nil, o) end end\n"
               "function m.f(tx, ms) tx:create('/a/fuse', nil, { ttl = ms }) end return m",
               1 + choose(760));
    deploy(c, "app_implied", value_keep(&source));
    call(c, "app_implied.f", 50);
    traffic_wait(300);
}

void failed_cancel(struct client *c)
{
    struct buf source = { 0 }, params = { 0 };

    buf_printf(&source,
               "return { on = { { path = '/a/queues/*/queue/*', react = '_f' } },\n"
               "  _f = function(tx, e) if e.kind ~= 'delete' then return end\n"
               "    for _ = 1, %u do tx:set('/a/queues', '') end end,\n"
               "  cancel = function() for _ = 1, %u do end error('no') end,\n"
               "  f = function(tx) local n = tx:exists('/a/queues') and "
               "tx:count('/a/queues') or 0\n"
               "    if n >= %u then return tx:wait('/a/none') end\n"
               "    for i = 1, 50 do tx:enter('/a/queues/' .. n + i) end\n"
               "    return tx:wait('/a/none', { within = 10 }) end }",
               shape_amount(5000), shape_amount(2000000), shape_amount(6000));
    deploy(c, "app_failing", value_keep(&source));
    flush(c);
    pack_array(&params, 3);
    pack_cstr(&params, "app_failing.f");
    pack_nil(&params);
    send_write_within(c, METHOD_CALL, &params, 3000);
    flush(c);
    traffic_wait(3500);
}

static void start_waiting_calls(struct client *c, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct buf params = { 0 };

        pack_array(&params, 3);
        pack_cstr(&params, "app_waiting.f");
        pack_nil(&params);
        send_write(c, METHOD_CALL, &params);
    }
    traffic_allow(STEP_WORK);
    traffic_wait(100);
}

static void park_calls(struct client *c, uint32_t users)
{
    deploy(
        c, "app_waiting",
        BYTES_LIT(
            "local paths = {} for i = 1, 45 do paths[i] = '/a/awaited' .. i end\n"
            "return { wake = function(tx, n) for i = 1, n do tx:create(paths[i]) end end,\n"
            "  f = function(tx) return tx:exists(paths[1]) or tx:wait(table.unpack(paths)) "
            "end }"));
    flush(c);
    connect_crowd(c, users, users);
    for (uint32_t i = 0; i < users; i++) traffic_open_long_session(&crowd[i]);
    for (uint32_t i = 0; i < users; i++) start_waiting_calls(&crowd[i], 1000);
}

static void wake_calls(struct client *c, uint32_t users)
{
    traffic_begin(c);
    call(c, "app_waiting.wake", shape_amount(45));
    for (uint32_t i = 0; i < users; i++) client_close(&crowd[i]);
}

void waiting_crowd(struct client *c)
{
    const uint32_t users = shape_amount(PARKING_USERS_MAX);

    park_calls(c, users);
    wake_calls(c, users);
}

void full_server(struct client *c)
{
    if (!input_has_user_limits) return;
    park_calls(c, PARKING_USERS_MAX);
    full_server_flood(c);
    wake_calls(c, PARKING_USERS_MAX);
}

void full_cluster(struct client *c)
{
    enum { CALLS = 1000, USERS = WAITING_CALLS_MAX / CALLS + 2 };

    deploy(c, "app_waiting",
           BYTES_LIT("return { f = function(tx) return tx:wait('/a/awaited') end }"));
    flush(c);
    connect_crowd_to(c, USERS, USERS, USERS);
    for (uint32_t i = 0; i < USERS; i++) traffic_open_long_session(&crowd[i]);
    for (uint32_t i = 0; i < USERS; i++) start_waiting_calls(&crowd[i], CALLS);
    for (uint32_t i = 0; i < USERS; i++) client_close(&crowd[i]);
}

void forwarded_backlog(struct client *c)
{
    enum { USERS = 4, CONNECTIONS = 8 * USERS, ARGUMENT_BYTES = 20000 };
    const uint32_t calls = USER_WAITING_BYTES_MAX / ARGUMENT_BYTES * USERS;
    const struct client like = { .protocol = c->protocol,
                                 .server = clients[CLIENT_NEIGHBOUR].server };

    deploy(c, "app_slow",
           BYTES_LIT("return { f = function() for _ = 1, 900000 do end end }"));
    flush(c);
    connect_crowd(&like, USERS, CONNECTIONS);
    for (uint32_t i = 0; i < calls; i++) {
        struct buf params = { 0 };

        pack_array(&params, 2);
        pack_cstr(&params, "app_slow.f");
        pack_filler(&params, ARGUMENT_BYTES);
        msgpack_send(&crowd[i % CONNECTIONS], METHOD_CALL, &params);
    }
    traffic_allow(STEP_WORK);
    traffic_wait(100);
    for (uint32_t i = 0; i < CONNECTIONS; i++) client_close(&crowd[i]);
}

void unapplied_backlog(struct client *c)
{
    enum { OPS = 60000, SYNC_MS = 100 };
    const uint32_t size = (8u << choose(8)) - choose(8);
    char path[16];

    for (uint32_t i = 0; i < size; i++) {
        snprintf(path, sizeof path, "/a/%u", i);
        put_node(c, bytes_str(path), BYTES_LIT(""));
    }
    flush(c);
    for (uint32_t sent = 0; sent < OPS && traffic_has_room(c); sent += size) {
        struct buf params = { 0 };

        pack_array(&params, 2);
        pack_array(&params, size);
        for (uint32_t i = 0; i < size; i++) {
            snprintf(path, sizeof path, "/a/%u", i);
            pack_array(&params, 3);
            pack_cstr(&params, "set");
            pack_cstr(&params, path);
            pack_filler(&params, 0);
        }
        send_write(c, METHOD_MULTI, &params);
    }
    cluster_stall_syncs(SYNC_MS);
    oracles_watch_backlog(true);
    flush(c);
    traffic_wait(SYNC_MS);
    oracles_watch_backlog(false);
}
