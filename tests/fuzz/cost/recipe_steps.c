#include "tests/fuzz/cost/recipe_steps.h"

#include <stdio.h>

#include "core/resolver/deployment/recipe_ownership.h"
#include "core/machine/script.h"
#include "tests/fuzz/cost/operations.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/sources.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

enum {
    RECIPE_NAMES = 4,
    RECONNECTS_MAX = 20,
    OPERATIONS_OF_STEP = 4,
    OPERATION_CALLS_MAX = 8
};

struct job { /* the arguments of load.lua */
    const char *op, *kind;
    uint32_t first, count, size;
    bool waits, returns, cancels;
    uint32_t burns;      /* Lua instructions of a run that does not wait, and of `cancel` */
    uint32_t timeout_ms; /* of the call */
    const struct job *timer; /* for "later"; by default, one put */
};

static void pack_job(struct buf *out, const struct job *job)
{
    const bool is_timer = strcmp(job->op, "later") == 0;

    pack_map(out, 11 + is_timer);
    pack_cstr(out, "op"), pack_cstr(out, job->op);
    pack_cstr(out, "directory"), pack_str(out, buf_bytes(&shape_family->directory));
    pack_cstr(out, "padding"), pack_str(out, buf_bytes(&shape_family->padding));
    pack_number(out, "first", job->first);
    pack_number(out, "count", job->count);
    pack_number(out, "size", job->size);
    pack_number(out, "burns", job->burns);
    pack_flag(out, "waits", job->waits);
    pack_flag(out, "returns", job->returns);
    pack_flag(out, "cancels", job->cancels);
    pack_cstr(out, "options");
    pack_map(out, 1 + (job->kind != NULL));
    pack_flag(out, "parents", true);
    if (job->kind != NULL) pack_flag(out, job->kind, true);
    if (!is_timer) return;
    pack_cstr(out, "later");
    const struct job put = { .op = "put", .count = 1, .size = job->size };

    pack_job(out, job->timer != NULL ? job->timer : &put);
}

static void send_job(struct client *c, const char *function, const struct job *job)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, function);
    pack_job(&params, job);
    send_write_within(c, METHOD_CALL, &params, job->timeout_ms);
}

void populate_by_recipe(struct client *c)
{
    static const char *const kinds[] = { "attached", "attached", "transient", "ephemeral" };
    struct job job = { .op = "create", .kind = "transient", .count = 1 };
    const char *kind = CHOOSE_IN(kinds);

    while (job.first < shape_family->members) {
        send_job(c, "app_load.run", &job);
        job = (struct job){ "create", kind, job.first + job.count, .count = 50 };
    }
    flush(c);
}

static void send_any_job(struct client *c, uint32_t waits)
{
    static const char *const names[] = { "exists",   "exists",     "get", "stat",
                                         "children", "touch",      "put", "delete",
                                         "later",    "delete_tree" };
    struct job job = { .op = waits && !one_in(4) ? "exists" : CHOOSE_IN(names),
                       .waits = waits };

    job.count = one_in(2) ? 1 : shape_amount(waits ? MULTI_OPS_MAX : CALL_OPS_MAX / 2);
    job.size = one_in(2) ? 1 : shape_amount(TX_BYTES_MAX / (job.count + 2));
    job.returns = one_in(3);
    job.cancels = one_in(4);
    job.first = one_in(2) ? 0 : job.count * shape_cursor++;
    send_job(c, "app_load.run", &job);
}

void recipe_calls(struct client *c)
{
    repeat(c, repetitions(), send_any_job, false);
    flush(c);
}

void busy_timers(struct client *c)
{
    const struct job timer = { .op = "churn", .count = shape_amount(CALL_OPS_MAX / 4) };

    fill_directory(c);
    send_job(c, "app_load.run",
             &(struct job){
                 .op = "later", .count = shape_amount(200), .size = 50, .timer = &timer });
    flush(c);
}

static void slow_calls(struct client *c, const struct job *job)
{
    for (uint32_t i = shape_amount(SESSION_CALLS_MAX - 1); i > 0; i--)
        send_job(c, "app_load.run", job);
}

static void slow_held_calls(struct client *c, uint32_t burns)
{
    const uint64_t gap = ++c->seq;

    slow_calls(c, &(struct job){ .op = "exists", .burns = burns });
    const uint64_t last = c->seq;

    c->seq = gap - 1;
    send_job(c, "app_load.run", &(struct job){ .op = "exists" });
    c->seq = last;
}

static void slow_waiting_calls(struct client *c, uint32_t burns)
{
    slow_calls(c, &(struct job){
                      .op = "exists", .waits = true, .burns = burns, .timeout_ms = 150 });
}

static void slow_timers(struct client *c, uint32_t burns)
{
    const struct job timer = { .op = "exists", .burns = burns };
    char name[32];

    for (uint32_t i = shape_amount(OWNER_RECIPES_MAX - 2 * RECIPE_NAMES); i > 0; i--) {
        snprintf(name, sizeof name, "app_timer%u", i);
        deploy(c, name, bytes_of(COST_RECIPES->source, COST_RECIPES->len));
        strcat(name, ".run");
        send_job(c, name,
                 &(struct job){ .op = "later", .count = 8, .size = 150, .timer = &timer });
    }
}

static void slow_health_timeouts(struct client *c, uint32_t burns)
{
    struct job job = { .op = "join", .count = 20 };
    struct buf source = { 0 };

    buf_printf(&source,
               "return { on = { { path = '/a/groups/*/members/m', react = '_f' } },"
               "_f = function(tx) if tx.session == 0 then for _ = 1, %u do end end end }",
               burns);
    deploy(c, "app_health", value_keep(&source));
    for (uint32_t i = shape_amount(100); i > 0; i--, job.first += job.count)
        send_job(c, "app_load.run", &job);
}

void slow_backlog(struct client *c)
{
    static void (*const routes[])(struct client *,
                                  uint32_t) = { slow_held_calls, slow_waiting_calls,
                                                slow_timers, slow_health_timeouts };

    CHOOSE_IN(routes)(c, shape_amount(SCRIPT_FUEL_MAX * 3 / 4));
    traffic_allow(STEP_WORK / 4 * 3); /* the rest is left for the neighbour to meet */
    flush(c);
}

/* The session reaches its limit of results among writes that arrive out of order. */
void disorder_at_the_limit(struct client *c)
{
    enum { LAST = 6 };
    const struct job job = { .op = "exists" };
    const uint32_t first = choose(LAST);

    while (c->seq + LAST / 2 < SESSION_RESULTS_MAX && traffic_has_room(c)) {
        struct buf params = { 0 };

        pack_array(&params, 2);
        pack_cstr(&params, "/");
        send_write(c, METHOD_TOUCH, &params);
        if (c->seq % 1000 == 0) flush(c);
    }
    const uint64_t before = c->seq;

    for (uint32_t i = 0; i < LAST; i++) {
        c->seq = before + (first + i) % LAST;
        send_job(c, "app_load.run", &job);
    }
    c->seq = before + LAST;
    flush(c);
}

/* Writes wait behind a missing one. The origin server has rejected those with a surplus parameter. */
void writes_behind_a_gap(struct client *c)
{
    c->seq++;
    for (uint32_t i = shape_amount(SESSION_CALLS_MAX); i > 0; i--) {
        struct buf params = { 0 };

        pack_array(&params, 2 + i % 2);
        pack_cstr(&params, "/a");
        if (i % 2 == 1) pack_nil(&params);
        send_write(c, METHOD_TOUCH, &params);
    }
    flush(c);
}

void rebuild_everywhere(struct client *c)
{
    const struct job job = { .op = "rebuild",
                             .count = 1,
                             .size = 2 * shape_amount(STEP_NODES_MAX) };

    for (c = &clients[CLIENT_MAIN]; c <= &clients[CLIENT_THIRD]; c++) {
        traffic_allow(STEP_WORK / 4);
        traffic_begin(c);
        send_job(c, "app_load.run", &job);
        flush(c);
    }
}

void wait_for_long_name(struct client *c)
{
    const struct job job = {
        .op = "reserve", .count = 1, .size = shape_amount(TX_BYTES_MAX), .waits = true
    };

    for (uint32_t i = shape_amount(200); i > 0; i--) send_job(c, "app_load.run", &job);
    flush(c);
    every_listing(c);
}

static void resend(struct client *c)
{
    oracles_set_activity("resend", c->last_request);
    for (uint32_t i = shape_amount(RECONNECTS_MAX); i > 0 && traffic_has_budget(); i--)
        traffic_resend(c);
}

void repeat_result(struct client *c)
{
    const struct job job = { .op = "get", .count = 1, .returns = true };
    const uint32_t times = shape_amount(SESSION_CALLS_MAX);

    add_op(c, "set", 0, 0, 1, DATA_BYTES_MAX);
    pack_filler(&ops, shape_amount(DATA_BYTES_MAX));
    send_ops(c);
    for (uint32_t i = 0; i <= times && traffic_has_room(c); i++) {
        c->seq -= i > 0;
        send_job(c, "app_load.run", &job);
    }
    flush(c);
}

void waiting_calls(struct client *c)
{
    repeat(c, shape_amount(SESSION_CALLS_MAX), send_any_job, true);
    flush(c);
    if (one_in(2)) resend(c);
}

void deploy(struct client *c, const char *name, struct bytes source)
{
    struct buf path = { 0 };

    buf_printf(&path, SCRIPT_DIRECTORY "/%s", name);
    put_node(c, value_keep(&path), source);
}

static void deploy_and_call(struct client *c, void (*put_source)(struct buf *))
{
    const uint32_t number = choose(RECIPE_NAMES);
    struct buf source = { 0 };
    char name[32];

    put_source(&source);
    snprintf(name, sizeof name, "app_%u", number);
    deploy(c, name, value_keep(&source));
    flush(c);
    traffic_begin(c);
    snprintf(name, sizeof name, "app_%u.run", number);
    send_job(c, name, &(struct job){ .op = "exists" });
    flush(c);
}

void large_source(struct client *c)
{
    deploy_and_call(c, sources_put_repetitive);
}

void triggers(struct client *c)
{
    deploy_and_call(c, sources_put_triggers);
}

/* Runs a generated function in a burst of calls, as woken calls, and as a trigger. */
static void run_operation(struct client *c)
{
    const struct job job = { .op = "exists", .waits = one_in(4) };
    const struct bytes directory = buf_bytes(&shape_family->directory);
    struct buf source = { 0 };

    traffic_begin(c);
    operations_put_source(&source);
    if (trace_messages) fwrite(source.ptr, 1, source.len, stderr);
    deploy(c, "app_operation", value_keep(&source));
    put_node(c, directory, BYTES_LIT(""));
    flush(c);
    for (uint32_t i = one_in(3) ? OPERATION_CALLS_MAX : 1; i > 0; i--)
        send_job(c, "app_operation.run", &job);
    flush(c);
    if (job.waits) put_node(c, directory, BYTES_LIT("go"));
    for (uint32_t i = shape_amount(64); i > 0; i--) {
        add_op(c, "set", 0, 0, 1, 1);
        pack_filler(&ops, 1);
    }
    send_ops(c);
    flush(c);
}

void operations(struct client *c)
{
    for (int i = 0; i < OPERATIONS_OF_STEP && traffic_has_budget(); i++) run_operation(c);
}
