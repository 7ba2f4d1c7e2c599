/* t_paused_seeks.c -- the leader passes many deleted keys in slices, with the same results.
 *
 * Method: each piece of work runs twice behind 1,000 deletions that no seek has passed yet. In the
 * second run, seeks pause after about 40 deletions. */
#include "core/base/errors.h"
#include "core/machine/later_share.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/recipe_ownership.h"
#include "core/resolver/inside.h"
#include "core/resolver/inspect.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/pending_names.h"
#include "core/tree/tx_meter.h"
#include "lua/host/host.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum { DEAD = 1000, SEEK_SLICE_US = 10, STEPS = 300, MARKS_MAX = DEAD / 3 };

static const char source[] =
    "local options = %s "
    "local function create(tx, name, count) for i = 1, count do "
    "tx:create(('/d/%%s%%04d'):format(name, i), '', options) end end "
    "local function delete(tx) for i = 1, 1000 do tx:delete(('/d/m%%04d'):format(i)) end "
    "end "
    "return { _nothing = function() end, _last = function(tx) tx:delete('/d/z') end, "
    "fill = function(tx) tx:create('/d/z', 'x', options) %s end, "
    "clear = function(tx) %s end, f = function(tx) %s end }";

struct seeks {
    const char *options;      /* of all nodes */
    const char *fill, *clear; /* replace the creation and deletion of the 1,000 nodes */
    const char *records;      /* or the start of their paths, below /tidelock */
    uint32_t records_kept;    /* after those */
    void (*check)(void);      /* runs before the work */
    const char *body;         /* of a call, or else */
    struct want want;         /* a write, or else */
    bool closes;              /* the end of the session; or else time passes */
    uint32_t deletes;         /* before `want` */
    int code;
    uint64_t seek_us;        /* each seek on the disk is this slow */
    const char *gone, *made; /* afterwards */
};

static struct rig rig;
static bool is_final; /* requests cannot be put off */
static uint64_t session, seq, marks_max, slow_us_max, slow_us_before;

static void note_marks(void)
{
    if (rig.store.marks_passed > marks_max) marks_max = rig.store.marks_passed;
    rig.store.marks_passed = 0;
    if (rig.disk.far.slow_seeks_us - slow_us_before > slow_us_max)
        slow_us_max = rig.disk.far.slow_seeks_us - slow_us_before;
    slow_us_before = rig.disk.far.slow_seeks_us;
}

static void step(void)
{
    (void) resolver_prefetch_subtree(rig.resolver);
    note_marks();
    rig_pass(&rig, 10);
    note_marks();
    while (rig_take(&rig)) rig_apply(&rig);
    note_marks();
}

static uint64_t insist(const struct request *q)
{
    uint64_t tag;

    rig.patient = !is_final;
    rig.tries = 0;
    do {
        resolver_turn(rig.resolver);
        tag = rig_submit(&rig, q);
        note_marks();
        step();
    } while (rig.code == ERR_PENDING && ++rig.tries < STEPS);
    return tag;
}

static int code_of(uint64_t tag)
{
    return rig_answer(&rig, tag)->code;
}

static uint64_t call(const char *function)
{
    seq++;
    return insist(&(struct request){ .kind = REQUEST_CALL,
                                     .session = session,
                                     .seq = seq,
                                     .recipe = BYTES_LIT("r"),
                                     .function = bytes_str(function),
                                     .args = BYTES_LIT("\xc0") });
}

/* Deletes `deletes` of the nodes first. */
static uint64_t write_one(const struct want *w, uint32_t deletes)
{
    struct buf wants = { 0 };
    char path[16];

    for (uint32_t i = 1; i <= deletes; i++) {
        snprintf(path, sizeof path, "/d/m%04u", i % 10000);
        want_encode(
            &wants,
            &(struct want){ .kind = WANT_DELETE, .path = bytes_str(path), .version = -1 });
    }
    want_encode(&wants, w);
    const uint64_t tag = insist(&(struct request){
        .kind = REQUEST_WRITE, .wants_count = deletes + 1, .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    return tag;
}

static const char *or_else(const char *text, const char *otherwise)
{
    return text != NULL ? text : otherwise;
}

static void write_records(const struct seeks *w, enum want_kind kind, uint32_t first,
                          uint32_t count)
{
    struct buf wants = { 0 };

    for (uint32_t i = first; i < first + count; i++) {
        char path[80];

        snprintf(path, sizeof path, "/tidelock/%s%04u", w->records, i);
        want_encode(&wants, &(struct want){ .kind = kind,
                                            .flags = kind == WANT_CREATE ? TX_PARENTS : 0,
                                            .path = bytes_str(path),
                                            .version = -1 });
    }
    IS(code_of(insist(&(struct request){
           .kind = REQUEST_WRITE, .wants_count = count, .wants = buf_bytes(&wants) })),
       0);
    buf_fini(&wants);
}

static void prepare(const struct seeks *w)
{
    char text[1000];

    snprintf(text, sizeof text, source, or_else(w->options, "{ parents = true }"),
             or_else(w->fill, "create(tx, 'm', 1000)"), or_else(w->clear, "delete(tx)"),
             or_else(w->body, ""));
    session = rig_open(&rig);
    seq = 0;
    IS(code_of(write_one(&(struct want){ .kind = WANT_CREATE,
                                         .flags = TX_PARENTS,
                                         .path = BYTES_LIT("/tidelock/recipes/r"),
                                         .data = bytes_str(text) },
                         0)),
       0);
    if (w->records != NULL) write_records(w, WANT_CREATE, 1, DEAD);
    else IS(code_of(call("fill")), 0);
    if (w->records_kept > 0) write_records(w, WANT_CREATE, DEAD + 1, w->records_kept);
    rig_chill(&rig, 0);
    if (w->records != NULL) write_records(w, WANT_DELETE, 1, DEAD);
    else IS(code_of(call("clear")), 0);
    if (w->records != NULL && strncmp(w->records, "migrations/r/", 13) == 0) {
        const struct want old = { .kind = WANT_DELETE,
                                  .path = BYTES_LIT("/tidelock/migrations/r"),
                                  .version = -1 };

        IS(code_of(write_one(&old, 0)), 0);
    }
    for (int i = 0; w->clear != NULL && i < STEPS / 2; i++) step();
    rig_new_reign(&rig, 0);
    kv_overlay_stop_remembering(&rig.store);
    kv_overlay_remember(&rig.store);
}

static struct kv_view fast_disk;
static uint64_t seek_us;

static bool slow_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                      enum kv_direction direction, struct buf *key)
{
    v->far->took_us += seek_us;
    v->far->slow_seeks_us += seek_us;
    return fast_disk.seek(v, prefix, from, direction, key);
}

/* Describes the outcome in `out`. */
static void run(const struct seeks *w, uint64_t slice_us, struct buf *out)
{
    struct lua_host *host =
        host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 0 });
    uint64_t tag = 0;

    rig_init_with(&rig, 1, host_scripts(host));
    prepare(w);
    rig.disk.far.slice_us = slice_us;
    fast_disk = rig.disk.view;
    rig.disk.view.seek = slow_seek;
    seek_us = w->seek_us;
    slow_us_max = slow_us_before = 0;
    rig.store.marks_passed = marks_max = 0;
    if (w->check != NULL) w->check();
    if (w->body != NULL) tag = call("f");
    if (w->want.kind != 0) tag = write_one(&w->want, w->deletes);
    if (w->closes)
        tag =
            insist(&(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = session });
    for (int i = 0; i < STEPS; i++) step();
    OK(tag == 0 || code_of(tag) == w->code);
    OK(w->gone == NULL || !rig_exists(&rig, w->gone));
    OK(w->made == NULL || rig_exists(&rig, w->made));
    buf_printf(out, "%" PRIu64 " %" PRIu64 " ", rig.machine.tally.nodes,
               rig.machine.tally.bytes);
    if (w->records != NULL) buf_printf(out, "%" PRIu64 " ", rig.resolver->zxid);
    if (tag != 0) buf_put_bytes_raw(out, rig_answer(&rig, tag)->value);
    rig.disk.view = fast_disk;
    machine_check(&rig.machine);
    rig_fini(&rig);
    host_free(host);
}

static void compare(const struct seeks *w)
{
    struct buf at_once = { 0 }, in_slices = { 0 };

    run(w, 0, &at_once);
    OK(marks_max >= DEAD);
    run(w, SEEK_SLICE_US, &in_slices);
    OK(marks_max <= MARKS_MAX);
    OK(bytes_equal(buf_bytes(&at_once), buf_bytes(&in_slices)));
    buf_fini(&at_once);
    buf_fini(&in_slices);
}

#define EPHEMERAL "{ parents = true, ephemeral = true }"

static void a_recipe_sees_the_children_behind_deleted_ones(void)
{
    compare(&(struct seeks){ .body = "return tx:children('/d')" });
    compare(&(struct seeks){ .body = "return tx:first('/d')" });
    compare(&(struct seeks){
        .body = "tx:create('/d/a') tx:delete('/d/z') return tx:last('/d')" });
    compare(&(struct seeks){ .body = "for name in tx:each('/d') do return name end" });
    compare(&(struct seeks){ .body = "return { tx:count_holders('/d') }" });
    compare(&(struct seeks){ .body = "return tx:owned('/d')", .options = EPHEMERAL });
}

static void a_subtree_is_deleted_copied_and_counted_whole(void)
{
    const struct bytes d = BYTES_LIT("/d");

    compare(
        &(struct seeks){ .want = { .kind = WANT_DELETE_TREE, .path = d }, .gone = "/d" });
    compare(&(struct seeks){
        .want = { .kind = WANT_DELETE_TREE, .path = d, .partly = true }, .gone = "/d" });
    compare(
        &(struct seeks){ .want = { .kind = WANT_COPY, .path = d, .to = BYTES_LIT("/e") } });
    compare(&(struct seeks){ .want = { .kind = WANT_QUOTA, .path = d, .nodes_max = 10 } });
    compare(&(struct seeks){ .body = "tx:delete_tree('/d')", .gone = "/d" });
}

/* A list in key order passes these deletions in every attempt, but a walk never does. */
static void a_changed_subtree_with_a_deleted_directory_is_deleted_and_copied(void)
{
    struct seeks w = {
        .fill = "create(tx, 'm', 400) create(tx, 'old/', 1000) create(tx, 'p/', 1)",
        .clear = "for i = 1, 1000 do tx:delete(('/d/old/%04d'):format(i)) end "
                 "tx:delete('/d/old')",
        .want = { .kind = WANT_COPY, .path = BYTES_LIT("/d"), .to = BYTES_LIT("/e") },
        .deletes = 1
    };

    compare(&w);
    w.want = (struct want){ .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/d") };
    w.gone = "/d";
    compare(&w);
}

static void a_subtree_is_walked_if_its_list_passes_many_short_runs_of_deletions(void)
{
    struct buf out = { 0 };

    run(&(struct seeks){ .fill =
                             "create(tx, 'm', 300) for i = 1, 10 do create(tx, 'k' .. i "
                             ".. '/', 1) create(tx, 'k' .. i .. '/old/', 100) end",
                         .clear =
                             "for i = 1, 10 do tx:delete_tree('/d/k' .. i .. '/old') end",
                         .want = { .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/d") },
                         .deletes = 1,
                         .seek_us = 200,
                         .gone = "/d" },
        0, &out);
    buf_fini(&out);
}

static void a_session_ends_with_all_its_nodes(void)
{
    compare(&(struct seeks){ .options = EPHEMERAL, .closes = true, .gone = "/d/z" });
}

static void a_node_expires_behind_outdated_times(void)
{
    compare(&(struct seeks){ .options = "{ parents = true, ttl = 2000 }", .gone = "/d/z" });
}

/* The search takes many short slices in one turn, because only their time ends it. */
static void a_large_session_searches_its_locks_behind_deleted_nodes(void)
{
    struct buf out = { 0 };

    run(&(struct seeks){ .options = EPHEMERAL,
                         .body = "create(tx, 'a', 1200)",
                         .closes = true,
                         .gone = "/d/z" },
        SEEK_SLICE_US, &out);
    buf_fini(&out);
}

static void a_timer_runs_behind_those_that_have_run(void)
{
    compare(&(struct seeks){
        .fill = "for _ = 1, 1000 do tx:later(50, '_nothing') end tx:later(2500, '_last')",
        .clear = "",
        .gone = "/d/z" });
}

static void an_unused_directory_is_reclaimed_whole(void)
{
    compare(&(struct seeks){ .options = "{ parents = true, transient = true }",
                             .fill = "create(tx, 'a', 1) create(tx, 'm', 1000)",
                             .body = "tx:reserve('/', 'd')",
                             .gone = "/d" });
}

static void a_transaction_is_not_put_off_for_its_own_deletions(void)
{
    struct buf out = { 0 };

    run(&(struct seeks){ .clear =
                             "for i = 1, 1000, 2 do tx:delete(('/d/m%04d'):format(i)) end",
                         .body =
                             "for i = 2, 1000, 2 do tx:delete(('/d/m%04d'):format(i)) end "
                             "return tx:first('/d')" },
        SEEK_SLICE_US, &out);
    IS(rig.tries, 0);
    buf_fini(&out);
}

/* Each seek is shorter than a slice, and all of them take a second. */
static void run_with_short_seeks(struct seeks w)
{
    struct buf out = { 0 };

    w.seek_us = 1000;
    w.clear = "";
    run(&w, 10 * w.seek_us, &out);
    OK(slow_us_max <= TX_SLOW_SEEKS_US_MAX + 20 * w.seek_us);
    buf_fini(&out);
}

static void many_short_seeks_fail_their_transaction(void)
{
    const struct want copy = { .kind = WANT_COPY,
                               .path = BYTES_LIT("/d"),
                               .to = BYTES_LIT("/e") };

    run_with_short_seeks(
        (struct seeks){ .want = copy, .deletes = DEAD, .code = ERR_TOO_LARGE });
    run_with_short_seeks((struct seeks){ .body = "delete(tx) return tx:first('/d')",
                                         .code = ERR_TOO_LARGE });
    run_with_short_seeks(
        (struct seeks){ .body = "return #tx:children('/d')", .code = ERR_TOO_LARGE });
}

static void a_deep_tree_with_slow_seeks_is_deleted_in_steps(void)
{
    run_with_short_seeks(
        (struct seeks){ .fill = "tx:create(('/d'):rep(200), '', options)",
                        .want = { .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/d") },
                        .gone = "/d" });
}

static void work_that_cannot_be_put_off_fails_instead_of_passing_all_deletions(void)
{
    const struct want copy = { .kind = WANT_COPY,
                               .path = BYTES_LIT("/d"),
                               .to = BYTES_LIT("/e") };
    struct buf out = { 0 };

    is_final = true;
    run(&(struct seeks){ .body = "return tx:first('/d')",
                         .seek_us = 1000,
                         .code = ERR_TOO_LARGE },
        SEEK_SLICE_US, &out);
    OK(marks_max <= MARKS_MAX);
    run(
        &(struct seeks){
            .want = copy, .seek_us = 1000, .code = ERR_TOO_LARGE, .gone = "/e" },
        SEEK_SLICE_US, &out);
    OK(marks_max <= MARKS_MAX);
    run(&(struct seeks){ .body = "return tx:first('/d')", .seek_us = 10 }, SEEK_SLICE_US,
        &out); /* its one slice is long */
    is_final = false;
    buf_fini(&out);
}

/* --- deployments --- */

static struct want put_of(const char *text)
{
    return (struct want){ .kind = WANT_SET,
                          .path = BYTES_LIT("/tidelock/recipes/r"),
                          .data = bytes_str(text),
                          .version = -1 };
}

#define MIGRATION(step)                                                                    \
    put_of("return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) " step \
           " end }")

static void a_migration_ends_behind_the_deleted_records_of_earlier_ones(void)
{
    static const char *const records[] = { "migrations/r/000000", "migrations/r/later-",
                                           "migrations/other" };

    for (size_t i = 0; i < sizeof records / sizeof *records; i++) {
        compare(&(struct seeks){ .records = records[i],
                                 .want = MIGRATION("tx:create('/new')"),
                                 .gone = "/tidelock/migrations/r",
                                 .made = "/new" });
    }
}

/* The second step writes nothing, so the undo searches for its slice. */
static void a_migration_is_undone_behind_the_deleted_records_of_an_earlier_one(void)
{
    compare(&(struct seeks){
        .records = "migrations/r/000000",
        .want = MIGRATION("if e.at == 2 then error('no') end "
                          "if not e.at then tx:create('/new') end return (e.at or 0) + 1"),
        .gone = "/new" });
}

static void find_the_kept_record(void)
{
    const struct migration_state s = { .lead = BYTES_LIT("q"),
                                       .phase = MIGRATION_RUNNING,
                                       .slices = DEAD + 2 };
    struct deployments *d = rig.resolver->deployments;
    struct undo_steps steps = { 0 };
    int tries = 0;

    do {
        note_marks();
        d->is_paused = false;
        (void) kv_pausable_init(&d->records, &rig.resolver->pending.view, 0, &d->is_paused);
    } while (!undo_load_steps(rig.resolver, &s, &steps) && ++tries < STEPS);
    IS(steps.zxids.len, sizeof(uint64_t));
    buf_fini(&steps.zxids);
}

static void find_the_kept_name(void)
{
    const struct bytes directory = BYTES_LIT("/tidelock/migrations/q");
    struct buf name = { 0 };

    for (int tries = 0; tries < STEPS; tries++) {
        note_marks();
        if (pending_next_name(rig.resolver, directory, &name) != KV_PAUSED) break;
    }
    OK(bytes_equal(buf_bytes(&name), BYTES_LIT("0000001001")));
    buf_fini(&name);
}

static void a_pause_is_not_taken_for_the_end_of_the_records(void)
{
    struct seeks w = { .records = "migrations/q/000000", .records_kept = 1 };

    w.check = find_the_kept_record;
    compare(&w);
    w.check = find_the_kept_name;
    compare(&w);
}

static void a_put_finds_the_dependent_recipes_behind_removed_ones(void)
{
    compare(&(struct seeks){ .records = "recipes/gone",
                             .want = put_of("return { f = function() end }") });
}

static void a_put_forgets_the_schedules_behind_removed_ones(void)
{
    compare(&(struct seeks){ .records = "times/r/gone",
                             .records_kept = 1,
                             .want = put_of("return { f = function() end }"),
                             .gone = "/tidelock/times/r" });
}

static void with_retries(void (*attempt)(struct resolver *r))
{
    struct resolver *r = rig.resolver;
    struct io_budget budget;
    int tries = 0;

    r->permissions.mode = ACCESS_CLOSED;
    do {
        note_marks();
        budget = io_budget_of(&r->pending.view, 0);
        txn_begin(r, 0, CALL_OPS_MAX);
        r->tx.io_budget = &budget;
        r->tx.reserved_allowed = true;
        attempt(r);
        r->tx.io_budget = NULL;
    } while (budget.gave_way && ++tries < STEPS);
    OK(!budget.gave_way);
    r->permissions.mode = ACCESS_OPEN;
}

static void admit_timer(struct resolver *r)
{
    const struct later_charge timer = { .recipe = BYTES_LIT("r"), .user = "ann" };
    struct later_payer payer = { 0 };

    IS(later_share_admit(&r->tx, &payer, &timer), 0);
    OK(payer.reads > 0 || tx_is_put_off(&r->tx));
}

static void count_for_a_timer(void)
{
    with_retries(admit_timer);
}

/* The kept entries are stale, so a complete count deletes them. */
static void admit_recipe(struct resolver *r)
{
    struct node n;

    IS(tx_create(&r->tx, BYTES_LIT(RECIPE_OWNERS "/r"), BYTES_LIT("ann"), TX_PARENTS,
                 &r->created),
       0);
    IS(ownership_admit(r, tx_seek_view(&r->tx), BYTES_LIT("r"), BYTES_LIT("")), 0);
    OK(node_read(&r->tx.over.view, BYTES_LIT(RECIPES_OWNED "/@ann"), &n));
    OK(n.children == 1 || tx_is_put_off(&r->tx));
}

static void count_for_a_put(void)
{
    with_retries(admit_recipe);
}

static void an_owners_recipes_are_counted_behind_removed_ones(void)
{
    struct seeks w = { .records = "owned/@ann/gone", .records_kept = 1 };

    w.check = count_for_a_timer;
    compare(&w);
    w.check = count_for_a_put;
    w.records_kept = OWNER_RECIPES_MAX;
    compare(&w);
}

static void load_triggers(void)
{
    const struct want put = { .kind = WANT_CREATE,
                              .path = BYTES_LIT("/tidelock/recipes/z"),
                              .data =
                                  BYTES_LIT("return { _t = function() end, "
                                            "on = { { path = '/t', react = '_t' } } }") };

    IS(code_of(write_one(&put, 0)), 0);
    kv_overlay_stop_remembering(&rig.resolver->pending);
    kv_overlay_remember(&rig.resolver->pending);
    bindings_load_begin(rig.resolver);
    for (int i = 0; i < STEPS && !bindings_load_some(rig.resolver); i++) note_marks();
    IS(rig.resolver->triggers->bindings_count, 1);
}

static void explain_on_a_follower(void)
{
    const struct query query = { .recipe = BYTES_LIT("r"),
                                 .function = BYTES_LIT("f"),
                                 .args = BYTES_LIT("\xc0") };
    struct explained explained = { 0 };

    resolver_stop(rig.resolver);
    kv_overlay_stop_remembering(&rig.store);
    kv_overlay_remember(&rig.store);
    OK(resolver_explain(rig.resolver, &query, &explained));
    OK(explained.fuel < TURN_FUEL_MAX);
    explained_fini(&explained);
    resolver_start(rig.resolver, rig.resolver->now_ms);
}

static void loading_triggers_adds_no_fuel_to_an_explained_call(void)
{
    struct buf out = { 0 };

    run(&(struct seeks){ .records = "events/gone", .check = explain_on_a_follower },
        SEEK_SLICE_US, &out);
    buf_fini(&out);
}

static void a_new_leader_loads_the_triggers_behind_removed_recipes(void)
{
    compare(&(struct seeks){ .records = "events/gone", .check = load_triggers });
}

static void restart_behind_ended_sessions(void)
{
    static uint64_t ended[DEAD];

    for (int i = 0; i < DEAD; i++) ended[i] = rig_open(&rig);
    const uint64_t last = rig_open(&rig);

    rig_create(&rig, (struct rig_id){ last, 1 }, "/held", TX_EPHEMERAL);
    rig_settle(&rig);
    rig_chill(&rig, 0);
    for (int i = 0; i < DEAD; i++) rig_close(&rig, ended[i]);
    rig_settle(&rig);
    rig.store.marks_passed = 0;
    rig_new_reign(&rig, 0);
    note_marks();
    for (int i = 0; i < STEPS; i++) step();
    OK(rig_exists(&rig, "/held"));
    rig_pass(&rig, SESSION_TIMEOUT_MAX_MS);
}

static void a_new_leader_loads_the_sessions_behind_ended_ones(void)
{
    compare(&(struct seeks){
        .fill = "", .clear = "", .check = restart_behind_ended_sessions, .gone = "/held" });
}

static void restart_with_many_sessions(void)
{
    for (int i = 0; i < DEAD; i++) rig_open(&rig);
    rig_chill(&rig, 0);
    rig_new_reign(&rig, 0);
    note_marks();
}

static void a_new_leader_loads_sessions_in_short_steps_if_each_seek_is_slow(void)
{
    struct buf out = { 0 };

    run(
        &(struct seeks){
            .fill = "", .clear = "", .check = restart_with_many_sessions, .seek_us = 200 },
        0, &out);
    OK(slow_us_max > 0 && slow_us_max <= 25000);
    buf_fini(&out);
}

static void a_put_that_cannot_be_put_off_does_not_pass_all_pruned_versions(void)
{
    struct buf out = { 0 };

    is_final = true;
    run(&(struct seeks){ .records = "history/r/0000000000000000",
                         .records_kept = SCRIPT_HISTORY_MAX,
                         .want = put_of("return { f = function() end }"),
                         .seek_us = 1000,
                         .code = ERR_TOO_LARGE },
        SEEK_SLICE_US, &out);
    OK(marks_max <= MARKS_MAX);
    is_final = false;
    buf_fini(&out);
}

int main(void)
{
    TEST(a_recipe_sees_the_children_behind_deleted_ones);
    TEST(a_subtree_is_deleted_copied_and_counted_whole);
    TEST(a_changed_subtree_with_a_deleted_directory_is_deleted_and_copied);
    TEST(a_subtree_is_walked_if_its_list_passes_many_short_runs_of_deletions);
    TEST(a_session_ends_with_all_its_nodes);
    TEST(a_node_expires_behind_outdated_times);
    TEST(a_large_session_searches_its_locks_behind_deleted_nodes);
    TEST(a_timer_runs_behind_those_that_have_run);
    TEST(an_unused_directory_is_reclaimed_whole);
    TEST(a_transaction_is_not_put_off_for_its_own_deletions);
    TEST(many_short_seeks_fail_their_transaction);
    TEST(a_deep_tree_with_slow_seeks_is_deleted_in_steps);
    TEST(work_that_cannot_be_put_off_fails_instead_of_passing_all_deletions);
    TEST(a_migration_ends_behind_the_deleted_records_of_earlier_ones);
    TEST(a_migration_is_undone_behind_the_deleted_records_of_an_earlier_one);
    TEST(a_pause_is_not_taken_for_the_end_of_the_records);
    TEST(a_put_finds_the_dependent_recipes_behind_removed_ones);
    TEST(a_put_forgets_the_schedules_behind_removed_ones);
    TEST(an_owners_recipes_are_counted_behind_removed_ones);
    TEST(a_new_leader_loads_the_sessions_behind_ended_ones);
    TEST(a_new_leader_loads_sessions_in_short_steps_if_each_seek_is_slow);
    TEST(a_new_leader_loads_the_triggers_behind_removed_recipes);
    TEST(loading_triggers_adds_no_fuel_to_an_explained_call);
    TEST(a_put_that_cannot_be_put_off_does_not_pass_all_pruned_versions);
    return tap_done();
}
