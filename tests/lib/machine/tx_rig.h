/* tx_rig.h -- a tree in memory and one transaction on it, for the tests of core/tree/tx.h.
 * A test program includes it once and has its own. */
#ifndef TESTS_LIB_TX_RIG_H
#define TESTS_LIB_TX_RIG_H


#include "core/tree/tree.h"
#include "core/tree/tx.h"
#include "tests/lib/tap.h"

enum { SESSION = 5, ZXID = 100, TIME = 1700000000 };

static uint64_t seed; /* of the tree's tables */
static struct kv_overlay state;
static struct tx t;
static struct buf created;
static struct tree_tally tally; /* of `state`, if the test keeps it: keep_tx() */
static uint64_t clock_ms;       /* the service's, for the transactions to come */

/* The tree asks no more of a session than that its cell is there, with a timeout. */
static inline void put_session(struct kv_overlay *o, uint64_t id)
{
    uint8_t room[KV_ID_KEY_BYTES];

    kv_put(o, kv_id_key(room, 's', id), BYTES_LIT("\1is alive"), 0);
}

static inline void begin_tx(uint64_t zxid)
{
    tx_reset(&t);
    t.zxid = zxid;
    t.time_ms = TIME + (int64_t) zxid;
    t.session = SESSION;
    t.clock_ms = clock_ms;
    t.tally = tally;
}

/* For large setups, in which checking the whole tree each time would take long. */
static inline void keep_tx_unchecked(void)
{
    uint64_t zxid = t.zxid;

    tx_finish(&t);
    tally = t.tally;
    kv_overlay_move(&t.over, &state, zxid);
    begin_tx(zxid + 1);
}

/* What was built becomes the state that the next transaction stands on. */
static inline void keep_tx(void)
{
    keep_tx_unchecked();
    tree_check(&state.view);
}

static inline void begin(void)
{
    kv_overlay_init(&state, NULL, seed);
    tx_init(&t, &state.view, seed + 1);
    tree_found(&state);
    put_session(&state, SESSION);
    tally = (struct tree_tally){ .nodes = 1, .expires_first = UINT64_MAX };
    clock_ms = 1000;
    begin_tx(ZXID);
}

static inline void end(void)
{
    tx_fini(&t);
    kv_overlay_fini(&state);
}

static inline void fresh(void)
{
    end();
    begin();
}

static inline int create(const char *path, unsigned flags)
{
    return tx_create(&t, bytes_str(path), BYTES_LIT("data"), flags, &created);
}

static inline bool exists(const char *path)
{
    struct node n;

    return tx_read(&t, bytes_str(path), &n);
}

#endif
