/* election_one.h -- recipes/election.lua on the bench: the office /e, for which session n
 * stands as "host-n". */
#ifndef TESTS_LIB_ELECTION_ONE_H
#define TESTS_LIB_ELECTION_ONE_H

#include "tests/lib/recipes/recipe_one.h"

static inline size_t campaign(uint64_t session)
{
    char args[80];

    snprintf(args, sizeof(args), "{ path = '/e', value = 'host-%d' }", (int) session);
    return bench_call(&bench, session, "election.campaign", args);
}

static inline struct node leader_node(void)
{
    struct node n;

    return bench_node_read(&bench, "/e/leader", &n) ? n : (struct node){ 0 };
}

static inline uint64_t token(void)
{
    return leader_node().czxid;
}

static inline uint64_t leader(void)
{
    return leader_node().owner;
}

static inline const char *resign(void)
{
    return ask(1, "election.resign", "{ path = '/e', token = %d }", (int) token());
}

/* What the campaign of the present leader is answered. */
static inline const char *elected(void)
{
    static char text[120];

    snprintf(text, sizeof(text),
             "{\"path\"=>\"/e/leader\", \"release_with\"=>\"election.resign\", "
             "\"token\"=>%d, \"value\"=>\"host-%d\"}",
             (int) token(), (int) leader());
    return text;
}

#endif
