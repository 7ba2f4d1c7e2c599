/* t_election_storm.c -- recipes/election.lua in a seeded storm.
 *
 * Method: the shipped recipe runs in the real host on a tree in memory
 * (tests/lib/recipes/recipe_bench.h). The storm campaigns, resigns, transfers, withdraws and kills
 * at random, runs woken calls in any order, and asks after every step whether the right one
 * leads and nothing is left over. Replay it with SEED=<n>. */
#include "core/base/rng.h"
#include "core/tree/tree.h"
#include "tests/lib/recipes/election_one.h"

static const char *transfer(const char *place)
{
    return ask(1, "election.transfer", "{ path = '/e', token = %d, to = '%s' }",
               (int) token(), place);
}

static bool is_campaign(size_t call)
{
    return strcmp(bench.calls[call].function, "election.campaign") == 0;
}

static void check_storm(void)
{
    uint64_t waiting = 0;

    for (size_t i = 0; i < bench.calls_count; i++) {
        waiting += is_campaign(i) && bench_waits(&bench, i) ? 1 : 0;
    }
    IS(children("/e/queue"), waiting);
    IS(children("/e/calls"), waiting);
    OK(waiting == 0 || leader() != 0); /* nobody waits for an office that is free */
    tree_check(&bench.state.view);
}

/* The n-th of the waiting campaigns, or its place; the oldest is the first. */
static bool waiting_campaign(uint64_t n, size_t *call, char place[40])
{
    for (size_t i = 0; i < bench.calls_count; i++) {
        struct node note;
        char path[80];

        if (!is_campaign(i) || !bench_waits(&bench, i) || n-- > 0) continue;
        snprintf(path, sizeof(path), "/e/calls/s%d-%d", (int) bench.calls[i].session,
                 (int) bench.calls[i].seq);
        OK(bench_node_read(&bench, path, &note));
        snprintf(place, 40, "%.*s", (int) note.data.len - 9, (char *) note.data.ptr + 9);
        *call = i;
        return true;
    }
    return false;
}

/* Whoever leads next is the first in the queue, or whom the leader named. */
static void end_a_term(struct rng *rng, bool by_transfer)
{
    char place[40];
    size_t next;
    uint64_t n = by_transfer ? rng_below(rng, 5) : 0;
    bool found = waiting_campaign(n, &next, place);

    if (leader() == 0 || (by_transfer && !found)) return;
    if (by_transfer) {
        transfer(place);
    } else {
        resign();
    }
    if (!found) return;
    STR(bench_text(&bench, next), elected());
    IS(leader(), bench.calls[next].session);
}

static void storm_step(struct rng *rng)
{
    uint64_t session = 1 + rng_below(rng, 8);
    char place[40];
    size_t call;

    bench.newest_first = rng_below(rng, 2) == 1;
    switch (rng_below(rng, 8)) {
    case 0: case 1: case 2: campaign(session); break;
    case 3: end_a_term(rng, false); break;
    case 4: case 5: end_a_term(rng, true); break;
    case 6:
        if (waiting_campaign(rng_below(rng, 5), &call, place)) bench_cancel(&bench, call);
        break;
    case 7:
        if (rng_below(rng, 4) != 0) break;
        bench_session_close(&bench, session);
        bench_session_open(&bench, session);
        break;
    }
}

static void the_invariants_hold_in_a_random_storm(void)
{
    uint64_t newest = 0;
    struct rng rng;

    rng_init(&rng, tap_seed(20240601));
    fresh();
    for (int i = 0; i < 1500; i++) {
        storm_step(&rng);
        check_storm();
        OK(token() == 0 || token() >= newest); /* E2 */
        if (token() != 0) newest = token();
    }
    bench_fini(&bench);
}

int main(void)
{
    TEST(the_invariants_hold_in_a_random_storm);
    return tap_done();
}
