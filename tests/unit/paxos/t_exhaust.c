/* t_exhaust.c -- no slot has two values, whatever happens in whatever order: every
 * interleaving of a small cluster (tests/lib/paxos/exhaust.h). */
#include <stdlib.h>

#include "tests/lib/paxos/exhaust.h"
#include "tests/lib/tap.h"

static void search_within(struct exhaust_bounds bounds)
{
    const struct exhaust_found f = exhaust_search(bounds);

    printf("# %u slots, server %u crashes: %" PRIu64 " states, %" PRIu64
           " steps, %u deep\n",
           bounds.slots, bounds.victim, f.states, f.steps, f.deepest);
    IS(f.breaches, 0);
    OK(f.states > 1000);
}

static void search_all(uint32_t slots, uint32_t victim, bool quiet)
{
    search_within((struct exhaust_bounds){ .slots = slots, .victim = victim, .quiet = quiet });
}

static void one_slot_has_one_value(void)
{
    search_all(1, 0, false);
}

static void one_slot_has_one_value_whoever_crashes(void)
{
    for (uint32_t id = 1; id <= EXHAUST_SERVERS; id++)
        search_all(1, id, false);
}

static void two_slots_have_one_value_each(void)
{
    search_all(2, 0, true);
}

static void a_slot_that_is_learned_early_is_chosen_whoever_crashes(void)
{
    for (uint32_t id = 1; id <= EXHAUST_SERVERS; id++) {
        search_within(
            (struct exhaust_bounds){ .slots = 1, .victim = id, .quiet = true, .early = true });
    }
}

static void two_slots_that_are_learned_early_are_chosen(void)
{
    search_within((struct exhaust_bounds){ .slots = 2, .quiet = true, .early = true });
}

/* It takes over a minute, so it needs EXHAUST=all, which .ci/nightly sets. */
static void two_slots_have_one_value_each_whoever_crashes(void)
{
    for (uint32_t id = 1; id <= EXHAUST_SERVERS; id++)
        search_all(2, id, true);
}

int main(void)
{
    exhaust_init();
    TEST(one_slot_has_one_value);
    TEST(one_slot_has_one_value_whoever_crashes);
    TEST(two_slots_have_one_value_each);
    TEST(a_slot_that_is_learned_early_is_chosen_whoever_crashes);
    TEST(two_slots_that_are_learned_early_are_chosen);
    if (getenv("EXHAUST") != NULL) TEST(two_slots_have_one_value_each_whoever_crashes);
    return tap_done();
}
