#include "tests/fuzz/cost/steps.h"

#include "core/jute/ops.h"
#include "core/machine/script.h"
#include "core/rpc/spec.h"
#include "core/tree/node.h"
#include "core/tree/path.h"
#include "tests/fuzz/cost/acks.h"
#include "tests/fuzz/cost/ancestors.h"
#include "tests/fuzz/cost/charges.h"
#include "tests/fuzz/cost/cold_steps.h"
#include "tests/fuzz/cost/crowd.h"
#include "tests/fuzz/cost/expiries.h"
#include "tests/fuzz/cost/followers.h"
#include "tests/fuzz/cost/large_rules.h"
#include "tests/fuzz/cost/many_recipes.h"
#include "tests/fuzz/cost/migrations.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/records.h"
#include "tests/fuzz/cost/releases.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/shared_budgets.h"
#include "tests/fuzz/cost/teams.h"
#include "tests/fuzz/cost/totals.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/recipes.h"

enum { FILL_BYTES_MAX = 64 << 20, BYSTANDER_MS = 2000 };
static const int64_t BYSTANDER_WORK = 10 * (int64_t) STEP_WORK;

const struct step *steps_current;

/* --- nodes --- */

static void add_create(struct client *c, uint32_t index, uint32_t level, const char *kind)
{
    add_op(c, "create", index, level, 2, 0);
    pack_nil(&ops);
    pack_map(&ops, 1);
    if (strstr(kind, "_ms") != NULL) pack_number(&ops, kind, 20000);
    else pack_flag(&ops, kind, true);
}

static void populate_by_multi(struct client *c)
{
    static const char *const leaves[] = { "parents",   "parents",   "ephemeral",
                                          "ephemeral", "ephemeral", "ttl_ms" };
    const char *leaf = CHOOSE_IN(leaves), *inner = one_in(4) ? "parents" : "container";
    const struct family *f = shape_family;

    put_node(c, buf_bytes(&f->directory), BYTES_LIT(""));
    for (uint32_t i = 0; i < f->members; i++) {
        for (uint32_t level = 0; level <= f->depth; level++)
            add_create(c, i, level, level == f->depth ? leaf : inner);
    }
    send_ops(c);
    flush(c);
}

static void populate(struct client *c)
{
    (shape_family->depth == 0 && one_in(3) ? populate_by_recipe : populate_by_multi)(c);
}

void fill_directory(struct client *c)
{
    struct buf data = { 0 };

    shape_put_repeated(&data, "x", shape_amount(DATA_BYTES_MAX));
    put_node(c, buf_bytes(&shape_family->directory), value_keep(&data));
    flush(c);
}

static void put_quotas(struct client *c, struct bytes at, uint32_t levels_apart)
{
    for (uint32_t level = 1; !path_is_root(at); at = path_parent(at), level++) {
        struct buf params = { 0 };

        if (level % levels_apart != 0) continue;
        pack_array(&params, 2);
        pack_str(&params, at);
        pack_map(&params, 1);
        pack_number(&params, "nodes", UINT32_MAX);
        msgpack_send(c, METHOD_QUOTA_SET, &params);
    }
    flush(c);
}

/* A quota on the directory and on each of its ancestors. */
static void nest_quotas(struct client *c)
{
    put_quotas(c, buf_bytes(&shape_family->directory), 1);
}

static void fill_members(struct client *c)
{
    const uint32_t size = shape_amount(DATA_BYTES_MAX);
    const uint32_t count = 1 + shape_amount(FILL_BYTES_MAX) / size;

    for (uint32_t i = 0; i < count && i < shape_family->members && traffic_has_room(c);
         i++) {
        add_op(c, "set", i, 0, 1, size);
        pack_filler(&ops, size);
    }
    send_ops(c);
    flush(c);
}

/* One operation on every member, or as often on the first. */
static void sweep(struct client *c)
{
    static const char *const names[] = { "set",  "set",    "touch",      "get",
                                         "stat", "delete", "delete_tree" };
    const char *name = CHOOSE_IN(names);
    const bool has_data = strcmp(name, "set") == 0, is_same = one_in(5);
    const uint32_t level = one_in(2) ? shape_family->depth : 0;

    for (uint32_t i = 0; i < shape_family->members; i++) {
        add_op(c, name, is_same ? 0 : i, level, has_data, 0);
        if (has_data) pack_filler(&ops, 1);
    }
    send_ops(c);
    c->last_request = name;
    flush(c);
}

static void whole_subtree(struct client *c)
{
    const bool copies = one_in(2);
    struct buf params = { 0 }, to = { 0 };

    pack_array(&params, 2 + copies);
    pack_str(&params, buf_bytes(&shape_family->directory));
    buf_printf(&to, SHAPE_ROOT "/c%u", choose(10));
    if (copies) pack_str(&params, buf_bytes(&to));
    buf_fini(&to);
    send_write(c, copies ? METHOD_COPY : METHOD_DELETE_TREE, &params);
    flush(c);
}

/* The largest subtree of locks, below a few quotas. No single quantity is extreme. */
static void subtree_of_locks(struct client *c)
{
    const struct family *const before = shape_family;
    const uint32_t linger_ms = one_in(4) ? 0 : LINGER_MS_MAX;
    struct family locks = { .members = shape_amount(SUBTREE_NODES_MAX - 1) };
    struct buf params = { 0 };

    buf_put_text(&locks.directory, SHAPE_ROOT "/locks");
    shape_put_repeated(&locks.directory, "/x", shape_amount(90));
    shape_family = &locks;
    put_node(c, buf_bytes(&locks.directory), BYTES_LIT(""));
    for (uint32_t i = 0; i < locks.members; i++) {
        add_op(c, "create", i, 0, 2, 0);
        pack_nil(&ops);
        pack_map(&ops, 2);
        pack_flag(&ops, "ephemeral", true);
        pack_number(&ops, "linger_ms", linger_ms);
    }
    send_ops(c);
    put_quotas(c, buf_bytes(&locks.directory), shape_amount(12));
    pack_array(&params, 1);
    pack_str(&params, buf_bytes(&locks.directory));
    msgpack_send(c, METHOD_DELETE_TREE, &params); /* not in the holder's session */
    flush(c);
    shape_family = before;
    buf_fini(&locks.directory);
}

/* --- generated requests --- */

static void send_method(struct client *c, uint32_t method)
{
    values_pick_result();
    msgpack_send_generated(c, (enum method) method);
}

static void send_operation(struct client *c, uint32_t type)
{
    zookeeper_send_generated(c, (int32_t) type);
}

static void send_any(struct client *c, uint32_t unused)
{
    (void) unused;
    c->protocol->send(c);
}

static void any_request(struct client *c)
{
    repeat(c, repetitions(), send_any, 0);
    flush(c);
}

static void any_multi(struct client *c)
{
    repeat(c, one_in(4) ? shape_amount(16) : 1, send_method, METHOD_MULTI);
    flush(c);
}

void every_listing(struct client *c)
{
    if (one_in(2)) c = &clients[CLIENT_ADMIN];
    for (enum method m = 1; m < METHOD_COUNT && traffic_has_budget(); m++) {
        const struct spec *spec = spec_of(m);

        if (spec->arguments_count > 0 || m == METHOD_SESSION_OPEN || m == METHOD_TRANSFER)
            continue;
        traffic_begin(c);
        send_method(c, m);
        flush(c);
    }
}

static void zookeeper_requests(struct client *c)
{
    c = &clients[CLIENT_ZOOKEEPER];
    for (uint32_t i = 0; i < 16 && traffic_is_promising(); i++) {
        traffic_begin(c);
        if (i < 2) repeat(c, shape_amount(100), send_operation, JUTE_AUTH);
        else repeat(c, one_in(4) ? repetitions() : 1, send_any, 0);
        flush(c);
    }
}

static void put_directory(struct buf *out)
{
    buf_put_bytes_raw(out, buf_bytes(&shape_family->directory));
}

/* The ZooKeeper port keeps a large listing, and updates it with each change. */
static void list_and_change(struct client *c)
{
    struct value_amplifier directory = SHAPE_AMPLIFIER;
    struct client *lister = &clients[CLIENT_ZOOKEEPER];

    directory.put_path = put_directory;
    traffic_begin(lister);
    value_amplifier = &directory;
    for (int i = 0; i < 2; i++) zookeeper_send_generated(lister, JUTE_GET_CHILDREN);
    value_amplifier = NULL;
    flush(lister);
    (one_in(2) ? whole_subtree : sweep)(c);
}

/* --- watches --- */

static void pack_watch_options(struct buf *out, bool may_snapshot)
{
    const bool is_recursive = one_in(2);

    pack_map(out, 2 + may_snapshot);
    pack_flag(out, is_recursive ? "recursive" : one_in(4) ? "children" : "data", true);
    pack_flag(out, "value", one_in(2));
    if (may_snapshot) pack_flag(out, "snapshot", is_recursive);
}

static void pack_watch(struct buf *out, const void *unused)
{
    (void) unused;
    pack_array(out, 3);
    pack_uint(out, SHAPE_AMPLIFIER.number());
    pack_str(out, value_path());
    pack_watch_options(out, false);
}

static void send_watches(struct client *c, uint32_t is_single)
{
    struct buf params = { 0 };
    uint32_t count;

    pack_array(&params, is_single ? 3 : 1);
    if (is_single) {
        pack_str(&params, value_path());
        pack_uint(&params, SHAPE_AMPLIFIER.number());
        pack_watch_options(&params, true);
    } else {
        const struct bytes list = value_list(WATCH_MANY_MAX, pack_watch, NULL, &count);

        pack_array(&params, count);
        buf_put_bytes_raw(&params, list);
    }
    msgpack_send(c, is_single ? METHOD_WATCH : METHOD_WATCH_MANY, &params);
}

static void watch(struct client *c)
{
    c = &clients[CLIENT_SECOND + choose(2)];
    traffic_begin(c);
    client_pause(c, one_in(4));
    for (int kinds = 0; kinds < 3; kinds++) {
        const bool is_single = one_in(6);
        const uint32_t count = one_in(6) ? CONN_WATCHES_MAX : CONN_WATCHES_MAX / 16;

        repeat(c, shape_amount(count / (is_single ? 8 : WATCH_MANY_MAX)), send_watches,
               is_single);
    }
    flush(c);
}

static void watch_and_change(struct client *c)
{
    watch(c);
    traffic_begin(c);
    if (one_in(2)) fill_directory(c);
    sweep(c);
}

/* --- events --- */

void end_session(struct client *c)
{
    struct buf params = { 0 };

    pack_array(&params, 1);
    pack_uint(&params, c->session);
    msgpack_send(c, METHOD_SESSION_CLOSE, &params);
    flush(c);
}

static void disconnect(struct client *c)
{
    client_close(&clients[CLIENT_MAIN + choose(CLIENTS - CLIENT_MAIN)]);
    (void) c;
    traffic_wait(100);
}

/* The new leader must pass the ended sessions when it loads the others. */
void change_leader(struct client *c)
{
    enum { ENDED_SESSIONS = 5 };
    struct buf params = { 0 };

    for (int i = 0; i < ENDED_SESSIONS && c->protocol == &MSGPACK_GENERATOR; i++) {
        traffic_open_long_session(c);
        pack_array(&params, 1);
        pack_uint(&params, c->session);
        msgpack_send(c, METHOD_SESSION_CLOSE, &params);
        params = (struct buf){ 0 };
        traffic_send(c);
    }
    c = &clients[CLIENT_ADMIN];
    traffic_begin(c);
    pack_array(&params, 0);
    msgpack_send(c, METHOD_TRANSFER, &params);
    flush(c);
}

const struct step STEPS[] = {
    { "guarded calls", guarded_calls, 2, 0 }, /* first, because it needs an idle server */
    { "release behind calls", release_behind_calls, 3, 0 }, /* and so does this */
    { "early ack", early_ack, 2, 0 },
    { "nest quotas", nest_quotas, 10, 1 },
    { "populate", populate, 95, 1 },
    { "fill members", fill_members, 8, 1 },
    { "triggers", triggers, 60, 1 },
    { "waiting calls", waiting_calls, 10, 1 },
    { "watch", watch_and_change, 15, 1 },
    { "operations", operations, 15, 4 },
    { "list and change", list_and_change, 8, 2 },
    { "fill directory", fill_directory, 15, 2 },
    { "sweep", sweep, 10, 4 },
    { "every listing", every_listing, 15, 1 },
    { "large source", large_source, 0, 3 },
    { "whole subtree", whole_subtree, 0, 3 },
    { "subtree of locks", subtree_of_locks, 1, 1 },
    { "any multi", any_multi, 0, 3 },
    { "any request", any_request, 0, 8 },
    { "recipe calls", recipe_calls, 0, 3 },
    { "ZooKeeper", zookeeper_requests, 0, 3 },
    { "end session", end_session, 0, 2 },
    { "disconnect", disconnect, 0, 1 },
    { "change leader", change_leader, 0, 1 },
    { "repeat result", repeat_result, 0, 1 },
    { "busy timers", busy_timers, 0, 2 },
    { "slow backlog", slow_backlog, 0, 3 },
    { "rebuild everywhere", rebuild_everywhere, 0, 2 },
    { "wait for long name", wait_for_long_name, 0, 2 },
    { "recipe churn", recipe_churn, 0, 3 },
    { "kept recipes", kept_recipes, 0, 1 },
    { "removed recipes", removed_recipes, 0, 3 },
    { "heavy recipes", heavy_recipes, 0, 2 },
    { "trigger fan", trigger_fan, 0, 2 },
    { "disorder at the limit", disorder_at_the_limit, 4, 1 },
    { "writes behind a gap", writes_behind_a_gap, 4, 1 },
    { "migration", migration, 8, 2 },
    { "chained migrations", chained_migrations, 2, 0 },
    { "expiry backlog", expiry_backlog, 0, 3 },
    { "crowd", crowd_requests, 10, 3 },
    { "unnamed nodes", unnamed_nodes, 5, 1 },
    { "large rules", large_rules, 3, 2 },
    { "all users", all_users, 1, 1 },
    { "moving charges", moving_charges, 2, 2 },
    { "wake loop", wake_loop, 2, 1 },
    { "many phases", many_phases, 2, 1 },
    { "queued crowd", queued_crowd, 1, 1 },
    { "foreign triggers", foreign_triggers, 2, 1 },
    { "waiting trigger", waiting_trigger, 1, 1 },
    { "called function", called_function, 1, 1 },
    { "watching crowd", watching_crowd, 1, 1 },
    { "paused crowd", paused_crowd, 1, 1 },
    { "repeated cleanups", repeated_cleanups, 1, 1 },
    { "implied operations", implied_operations, 1, 1 },
    { "hidden rows", hidden_rows, 1, 1 },
    { "failed cancel", failed_cancel, 1, 1 },
    { "waiting crowd", waiting_crowd, 1, 1 },
    { "full server", full_server, 1, 1 },
    { "full cluster", full_cluster, 1, 1 },
    { "forwarded backlog", forwarded_backlog, 1, 1 },
    { "unapplied backlog", unapplied_backlog, 1, 1 },
    { "audited copies", audited_copies, 1, 1 },
    { "late batch", late_batch, 1, 1 },
    { "large changes", large_changes, 1, 1 },
    { "large ancestors", large_ancestors, 1, 1 },
    { "cleanup records", cleanup_records, 1, 1 },
};
const size_t STEPS_COUNT = COUNT_OF(STEPS);

bool steps_can_write(void)
{
    const struct bytes path = BYTES_LIT("/bystander");
    struct client *c = &clients[CLIENT_ADMIN];
    struct node n;

    oracles_set_activity("bystander's write", "");
    for (int tries = 0; tries < 2; tries++) { /* the first can meet a change of leader */
        traffic_allow(BYSTANDER_WORK);
        traffic_begin(c);
        put_node(c, path, BYTES_LIT(""));
        traffic_send(c);
        for (int ms = 0; ms < BYSTANDER_MS; ms += 20) {
            if (node_read(cluster_view(), path, &n)) return true;
            traffic_wait(20);
        }
    }
    return cluster_disk_bytes() >= TRAFFIC_DISK_BYTES_MAX; /* then nothing was sent */
}

void steps_prepare(void)
{
    struct client *c = &clients[CLIENT_MAIN];

    allow("ann", "own app_* " SHAPE_ROOT);
    allow("ann", "admin " SHAPE_ROOT);
    traffic_begin(c);
    put_node(c, BYTES_LIT(SHAPE_ROOT), BYTES_LIT(""));
    deploy(c, "app_load", bytes_of(COST_RECIPES->source, COST_RECIPES->len));
    traffic_send(c);
}
