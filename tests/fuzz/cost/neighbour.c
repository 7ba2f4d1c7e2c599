#include "tests/fuzz/cost/neighbour.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/machine/script.h"
#include "core/tree/node.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/recipes.h"

enum { PATIENCE_MS = 3000 };
static const int64_t PATIENCE_WORK = 3 * (int64_t) STEP_WORK;

/* The nodes below /n that neighbour.lua creates. */
static const char *const RESULTS[] = { "call",  "woken call",     "timeout",
                                       "timer", "health timeout", "hand-over" };

void neighbour_prepare(void)
{
    struct client *c = &clients[CLIENT_NEIGHBOUR];
    struct node n;

    allow("bob", "own bob_* /n");
    allow("bob", "registry /n");
    traffic_begin(c);
    put_node(c, BYTES_LIT("/n"), BYTES_LIT(""));
    /* Library time is measured, so a hiccup of the machine can exceed the limit on compiling. */
    for (int tries = 0;
         !node_read(cluster_view(), BYTES_LIT(SCRIPT_DIRECTORY "/bob_probe"), &n);
         tries++) {
        CHECK(tries < 5);
        if (tries > 0) traffic_begin(c);
        deploy(c, "bob_probe", bytes_of(COST_RECIPES[1].source, COST_RECIPES[1].len));
        traffic_send(c);
    }
    client_close(c);
}

static void call(struct client *c, const char *function, uint64_t timeout_ms)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, function);
    pack_nil(&params);
    send_write_within(c, METHOD_CALL, &params, timeout_ms);
}

static bool has_result(const char *name)
{
    char path[32];
    struct node n;

    snprintf(path, sizeof path, "/n/%s", name);
    return node_read(cluster_view(), bytes_str(path), &n);
}

static const char *first_missing(void)
{
    for (size_t i = 0; i < COUNT_OF(RESULTS); i++) {
        if (!has_result(RESULTS[i])) return RESULTS[i];
    }
    return NULL;
}

void neighbour_check(void)
{
    struct client *c = &clients[CLIENT_NEIGHBOUR];
    struct node n;

    /* The busy user may delete it. */
    if (!node_read(cluster_view(), BYTES_LIT("/n"), &n)) return;
    oracles_set_activity("neighbour's work", "");
    traffic_allow(STEP_WORK / 2);
    traffic_begin(c);
    traffic_allow(PATIENCE_WORK);
    call(c, "bob_probe.wait", 0);
    call(c, "bob_probe.standby", 0);
    call(c, "bob_probe.never", 100);
    call(c, "bob_probe.start", 0);
    cluster_turns_take_time = true;
    traffic_deliver(c);
    for (int ms = 0; ms < PATIENCE_MS && first_missing() != NULL; ms += 20)
        traffic_wait(20);
    cluster_turns_take_time = false;
    if (first_missing() == NULL || cluster_disk_bytes() >= TRAFFIC_DISK_BYTES_MAX) return;
    oracles_set_activity("neighbour's", first_missing());
    oracles_report("delay", "it was not done after three seconds");
}
