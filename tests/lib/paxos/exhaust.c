/* exhaust.c -- depth first over every action from every state. */
#include "tests/lib/paxos/exhaust.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "tests/lib/paxos/exhaust_inside.h"

enum { DEPTH_MAX = 128, TABLE_SIZE = 1 << 25 };

struct exhaust_bounds exhaust_bounds;

static struct {
    struct exhaust_found found;
    uint32_t depth;
    struct {
        uint32_t action, node, which;
    } path[DEPTH_MAX];
} search;

static uint64_t *table;

static void print_path(void)
{
    static const char *const names[] = { "hears", "syncs",  "campaigns", "proposes",
                                         "beats", "learns", "crashes" };

    for (uint32_t i = 0; i < search.depth; i++) {
        const struct paxos_message *m = &world->messages[search.path[i].which].message;

        printf("# %2u  %u %s", i + 1, search.path[i].node, names[search.path[i].action]);
        if (search.path[i].action == DELIVER) {
            printf(" %s slot %" PRIu64 " of %u at %" PRIu64 ".%u",
                   paxos_message_name(m->kind), m->slot, m->from, m->ballot.round,
                   m->ballot.node);
        }
        printf("\n");
    }
    fflush(stdout);
}

void exhaust_breach(const char *what, uint64_t slot)
{
    if (search.found.breaches++ != 0) return;
    printf("# BROKEN: %s, slot %" PRIu64 ", after these actions:\n", what, slot);
    print_path();
}

static void on_abort(int number)
{
    (void)number;
    printf("# a CHECK failed after these actions:\n");
    print_path();
    _exit(1);
}

/* True when this state was not seen before. */
static bool state_is_new(void)
{
    uint64_t h = exhaust_hash_world();

    for (uint64_t i = h;; i++) {
        uint64_t *at = &table[i % TABLE_SIZE];

        if (*at == h) return false;
        if (*at == 0) {
            *at = h;
            CHECK(++search.found.states < TABLE_SIZE * 3ull / 4);
            return true;
        }
    }
}

struct before { /* what one action may change */
    struct server server;
    struct value votes[SLOTS_MAX + 1][ROUNDS_MAX + 1][SERVERS + 1];
    uint64_t chosen[SLOTS_MAX + 1];
    uint64_t hash;
    uint32_t messages_count, crashes_left;
};

static void save(struct before *b, uint32_t at)
{
    b->server = world->servers[at];
    memcpy(b->votes, world->votes, sizeof b->votes);
    memcpy(b->chosen, world->chosen, sizeof b->chosen);
    b->messages_count = world->messages_count;
    b->crashes_left = world->crashes_left;
    b->hash = world->hashes[at];
}

static void back(const struct before *b, uint32_t at)
{
    world->servers[at] = b->server;
    memcpy(world->votes, b->votes, sizeof b->votes);
    memcpy(world->chosen, b->chosen, sizeof b->chosen);
    world->messages_count = b->messages_count;
    world->crashes_left = b->crashes_left;
    world->hashes[at] = b->hash;
    exhaust_blobs_refresh();
}

static void explore(void);

static void attempt(enum action action, uint32_t at, uint32_t which)
{
    struct before b;

    if (search.found.breaches != 0) return;
    save(&b, at);
    search.path[search.depth].action = action;
    search.path[search.depth].node = at + 1;
    search.path[search.depth++].which = which;
    if (exhaust_act(action, &world->servers[at], which)) {
        search.found.steps++;
        world->hashes[at] = exhaust_hash_server(&world->servers[at]);
        if (search.found.breaches == 0 && state_is_new()) explore();
    }
    search.depth--;
    back(&b, at);
}

static void explore(void)
{
    uint32_t messages = world->messages_count;

    CHECK(search.depth < DEPTH_MAX);
    if (search.depth > search.found.deepest) search.found.deepest = search.depth;
    for (uint32_t i = 0; i < messages; i++) {
        if (!exhaust_is_dead(&world->messages[i]))
            attempt(DELIVER, world->messages[i].to - 1, i);
    }
    for (uint32_t at = 0; at < SERVERS; at++) {
        for (enum action a = SYNC; a < (bounds->quiet ? BEAT : CRASH); a++) {
            for (uint32_t which = 0; which < (a == LEARN ? SERVERS : 1); which++) {
                attempt(a, at, which);
            }
        }
        if (!may_crash(&world->servers[at])) continue;
        for (uint32_t kept = 0; kept <= LOG_MAX; kept++)
            attempt(CRASH, at, kept);
    }
}

void exhaust_init(void)
{
    table = mem_alloc(TABLE_SIZE * sizeof *table);
    signal(SIGABRT, on_abort);
}

struct exhaust_found exhaust_search(struct exhaust_bounds of)
{
    exhaust_bounds = of;
    memset(&search, 0, sizeof search);
    memset(table, 0, TABLE_SIZE * sizeof *table);
    exhaust_begin();
    for (uint32_t i = 0; i < SERVERS; i++) {
        world->hashes[i] = exhaust_hash_server(&world->servers[i]);
    }
    explore();
    return search.found;
}
