#include "core/server/loop/store.h"

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/machine/machine.h"

/* The slot that the state's place names; 0 = none. */
static uint64_t place_slot(struct bytes cell)
{
    uint64_t slot = 0;

    (void)machine_place_peek(machine_place_key(), cell, &slot);
    return slot;
}

uint64_t store_slot(struct store *s)
{
    struct bytes cell;

    if (!kv_get(&state_applied(s->state)->view, machine_place_key(), &cell)) return 0;
    return place_slot(cell);
}

/* --- the sender's --- */

static int open_copy(void *ctx, uint64_t *slot)
{
    struct store *s = ctx;
    struct buf cell = { 0 };

    *slot = 0;
    state_copy_open(s->state);
    /* A state without members is that of core/replica/first_slot.h, and of no use to others. */
    if (state_copy_get(s->state, roster_key(), &cell) &&
        state_copy_get(s->state, machine_place_key(), &cell)) {
        *slot = place_slot(buf_bytes(&cell));
    }
    buf_fini(&cell);
    if (*slot != 0) return 0;
    state_copy_close(s->state); /* nothing was written behind yet */
    return ERR_NO_NODE;
}

static bool copy_is_ready(void *ctx, struct bytes after)
{
    struct store *s = ctx;

    return state_copy_ready(s->state, after, SNAPSHOT_CHUNK_BYTES);
}

static bool read_copy(void *ctx, struct bytes after, struct buf *cells)
{
    struct store *s = ctx;

    return state_copy_read(s->state, after, SNAPSHOT_CHUNK_BYTES, cells);
}

static void close_copy(void *ctx)
{
    struct store *s = ctx;

    state_copy_close(s->state);
}

/* --- the receiver's --- */

static void begin(void *ctx)
{
    struct store *s = ctx;

    state_stage_begin(s->state);
}

static void put(void *ctx, struct bytes cells)
{
    struct store *s = ctx;

    state_stage_put(s->state, cells);
}

static void seal(void *ctx)
{
    struct store *s = ctx;

    state_stage_seal(s->state);
}

static int staged(void *ctx, uint64_t *done)
{
    struct store *s = ctx;
    char why[512] = "";
    int code = state_staged(s->state, done, why, sizeof why);

    if (code != 0) {
        log_line(LOG_ERROR, "state", "msg=\"cannot store the snapshot received from "
                                     "another server\" why=\"%s\"",
                 why);
    }
    return code;
}

static void drop(void *ctx)
{
    struct store *s = ctx;

    state_stage_drop(s->state);
}

static int install(void *ctx, uint64_t slot)
{
    struct store *s = ctx;
    char why[512] = "";
    int code = state_install(s->state, why, sizeof why);

    s->on_installed(s->ctx);
    if (code == 0) {
        log_line(LOG_INFO, "state", "msg=\"installed a peer's snapshot\" slot=%llu",
                 (unsigned long long)slot);
    } else {
        log_line(LOG_ERROR, "state", "msg=\"cannot install the snapshot received from "
                                     "another server\" why=\"%s\"",
                 why);
    }
    return code;
}

static bool differs(void *ctx)
{
    const struct store *s = ctx;

    return state_differs(s->state);
}

struct snapshot_store store_hooks(struct store *s)
{
    return (struct snapshot_store){ .ctx = s,
                                    .open = open_copy,
                                    .ready = copy_is_ready,
                                    .read = read_copy,
                                    .close = close_copy,
                                    .begin = begin,
                                    .put = put,
                                    .seal = seal,
                                    .staged = staged,
                                    .drop = drop,
                                    .install = install,
                                    .differs = differs };
}
