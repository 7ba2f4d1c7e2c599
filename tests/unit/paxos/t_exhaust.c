/* t_exhaust.c -- no slot has two values, whatever happens in whatever order: every
 * interleaving of a small cluster (tests/lib/exhaust.h). */
#include "tests/lib/exhaust.h"
#include "tests/lib/tap.h"

static void search_all(uint32_t slots, uint32_t victim, bool quiet)
{
    const struct exhaust_found f =
        exhaust_search((struct exhaust_bounds){ slots, victim, quiet });

    printf("# %u slots, server %u crashes: %" PRIu64 " states, %" PRIu64
           " steps, %u deep\n",
           slots, victim, f.states, f.steps, f.deepest);
    IS(f.breaches, 0);
    OK(f.states > 1000);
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

/* Under the address sanitizer it takes minutes, and finds nothing more. */
#ifndef __SANITIZE_ADDRESS__
static void two_slots_have_one_value_each_whoever_crashes(void)
{
    for (uint32_t id = 1; id <= EXHAUST_SERVERS; id++)
        search_all(2, id, true);
}
#endif

int main(void)
{
    exhaust_init();
    TEST(one_slot_has_one_value);
    TEST(one_slot_has_one_value_whoever_crashes);
    TEST(two_slots_have_one_value_each);
#ifndef __SANITIZE_ADDRESS__
    TEST(two_slots_have_one_value_each_whoever_crashes);
#endif
    return tap_done();
}
