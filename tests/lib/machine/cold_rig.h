/* cold_rig.h -- resolver_rig.h with a real recipe `r`, for tests of the disk waits in one iteration.
 * Include this file once in a program. */
#ifndef TESTS_LIB_COLD_RIG_H
#define TESTS_LIB_COLD_RIG_H

#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "lua/host/host.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum { TREE = 40, TRIES_MAX = 1000, TICK_MS = 10 };

static const struct rig_id nobody;
static struct rig rig;
static struct lua_host *host;
static uint64_t session;
static uint64_t longest_us; /* the longest wait of one step */

static inline void begin(const char *source)
{
    char path[32];

    host = host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 0 });
    rig_init_with(&rig, 1, host_scripts(host));
    for (int i = 0; i < TREE; i++) {
        snprintf(path, sizeof path, "/tree/%02d", i);
        rig_create(&rig, nobody, path, TX_PARENTS);
        rig_set(&rig, nobody, path, "x");
    }
    rig_create(&rig, nobody, "/sum", 0);
    rig_create(&rig, nobody, "/bell", 0);
    const uint64_t put = rig_want(&rig, nobody,
                                  &(struct want){ .kind = WANT_CREATE,
                                                  .flags = TX_PARENTS,
                                                  .path = BYTES_LIT("/tidelock/recipes/r"),
                                                  .data = bytes_str(source) });
    session = rig_open(&rig);
    IS(rig_answer(&rig, put)->code, 0);
    longest_us = 0;
}

static inline void end(void)
{
    machine_check(&rig.machine);
    rig_fini(&rig);
    host_free(host);
}

static inline void note_wait(uint64_t before_us)
{
    const uint64_t waited_us = rig.disk.far.waited_us - before_us;

    if (waited_us > longest_us) longest_us = waited_us;
}

/* Runs one iteration and one tick, and applies their batches. */
static inline void step(void)
{
    const uint64_t before_us = rig.disk.far.waited_us;

    (void) resolver_prefetch_subtree(rig.resolver);
    rig_pass(&rig, TICK_MS);
    note_wait(before_us);
    while (rig_take(&rig)) rig_apply(&rig);
}

/* Retries as a replica does, and returns the tag of the last attempt. */
static inline uint64_t insist(const struct request *q)
{
    uint64_t tag;

    rig.patient = true;
    rig.tries = 0;
    do {
        const uint64_t before_us = rig.disk.far.waited_us;

        resolver_turn(rig.resolver);
        tag = rig_submit(&rig, q);
        note_wait(before_us);
        step();
    } while (rig.code == ERR_PENDING && ++rig.tries < TRIES_MAX);
    rig.patient = false;
    return tag;
}

static inline uint64_t call(void)
{
    return insist(&(struct request){ .kind = REQUEST_CALL,
                                     .session = session,
                                     .seq = 1,
                                     .recipe = BYTES_LIT("r"),
                                     .function = BYTES_LIT("f"),
                                     .args = BYTES_LIT("\xc0") });
}

static inline uint64_t write_one(const struct want *w)
{
    struct buf wants = { 0 };

    want_encode(&wants, w);
    const uint64_t tag = insist(&(struct request){
        .kind = REQUEST_WRITE, .wants_count = 1, .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    return tag;
}

static inline bool exists(const char *path)
{
    struct node n;

    return node_read(&rig.twin_store.view, bytes_str(path), &n);
}

#endif
