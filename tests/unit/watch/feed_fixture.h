/* feed_fixture.h -- a feed with a log in memory. It records what its owners receive as text. */
#ifndef TESTS_UNIT_WATCH_FEED_FIXTURE_H
#define TESTS_UNIT_WATCH_FEED_FIXTURE_H

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/op.h"
#include "core/watch/feed.h"
#include "tests/lib/tap.h"
#include "tests/lib/client/told.h"

enum { SLOTS = 4000, OWNERS = 6, PATHS = 5 };

static struct feed feed;
static struct kv_overlay tree; /* what snapshots show */
static struct blob *slots[SLOTS];
static uint64_t slot, zxid; /* the newest */
static uint64_t log_first;  /* slots below are no longer kept */
static bool full, slow;     /* no owner can be told more; none reads */
static uint64_t poor;       /* this owner can afford nothing */
static uint64_t charged[FEED_REPLAY_VISITS_A_TURN], waits_asked;

static bool on_events(void *ctx, uint64_t owner, uint64_t z, const struct changes *c,
                      const struct watch_firing *f, size_t count)
{
    (void) ctx;
    if (full) return false;
    tell("%" PRIu64 "@%" PRIu64 ":", owner, z);
    for (size_t i = 0; i < count; i++) {
        const struct event *e = changes_at(c, f[i].event);

        tell(" %" PRIu64 " %s %.*s", f[i].id, event_name(e->kind), (int) e->path.len,
             (const char *) e->path.ptr);
    }
    tell("; ");
    return true;
}

static void on_lagged(void *ctx, uint64_t owner, uint64_t z, const uint64_t *ids,
                      size_t count)
{
    (void) ctx;
    tell("%" PRIu64 " lagged %" PRIu64 ":", owner, z);
    for (size_t i = 0; i < count; i++) tell(" %" PRIu64, ids[i]);
    tell("; ");
}

static bool on_waits(void *ctx, uint64_t owner)
{
    (void) ctx, (void) owner;
    waits_asked++;
    return slow;
}

static bool on_afford(void *ctx, uint64_t owner, uint64_t steps, size_t watches)
{
    (void) ctx, (void) watches;
    charged[owner] += steps;
    return owner != poor;
}

static struct blob *on_batch(void *ctx, uint64_t s)
{
    (void) ctx;
    return s < log_first ? NULL : blob_ref(slots[s]);
}

static void on_ended(void *ctx, uint64_t tag, int code)
{
    (void) ctx;
    tell("tag %" PRIu64 " %d; ", tag, code);
}

static void on_node(void *ctx, uint64_t owner, struct bytes path, uint64_t mzxid,
                    bool value, struct bytes data)
{
    (void) owner;
    (void) ctx, (void) value, (void) data;
    tell("%.*s@%" PRIu64 " ", (int) path.len, (const char *) path.ptr, mzxid);
}

static void on_page(void *ctx, uint64_t owner, uint64_t id, uint64_t z, bool more)
{
    (void) ctx;
    tell("%s of %" PRIu64 " %" PRIu64 " @%" PRIu64 "; ", more ? "page" : "last page", owner,
         id, z);
}

static void begin(void)
{
    const struct feed_io io = { .events = on_events,
                                .lagged = on_lagged,
                                .waits = on_waits,
                                .afford = on_afford,
                                .batch = on_batch,
                                .ended = on_ended,
                                .node = on_node,
                                .page = on_page };

    feed_init(&feed, &io, 7);
    kv_overlay_init(&tree, NULL, 7);
    slot = zxid = log_first = 0;
    full = slow = false;
    poor = waits_asked = 0;
    memset(charged, 0, sizeof charged);
    told();
}

static void end(void)
{
    for (uint64_t owner = 1; owner <= OWNERS; owner++) feed_forget(&feed, owner);
    feed_fini(&feed);
    kv_overlay_fini(&tree);
    for (int i = 0; i < SLOTS; i++) {
        blob_unref(slots[i]);
        slots[i] = NULL;
    }
}

/* One slot with one transaction for each path given: a SET of it. None: a void batch. */
static void apply(const char *const *paths, uint32_t count)
{
    struct buf batch = { 0 }, ops = { 0 };
    const uint64_t first = zxid + 1;

    slot++;
    batch_begin(&batch, &(struct batch){ .zxid_first = first, .time_ms = 1 });
    buf_put_uint(&batch, count);
    for (uint32_t i = 0; i < count; i++) {
        buf_clear(&ops);
        op_encode(&ops, &(struct op){ .kind = OP_SET, .path = bytes_str(paths[i]) });
        const struct txn t = { .flags = TXN_FINAL, .ops = buf_bytes(&ops) };

        txn_encode(&batch, &t);
        feed_txn(&feed, &t, ++zxid);
    }
    feed_applied(&feed, slot);
    slots[slot] = blob_new(buf_bytes(&batch));
    buf_fini(&batch);
    buf_fini(&ops);
}

static void set(const char *path)
{
    apply(&path, 1);
}

static int arm_since(uint64_t owner, uint64_t id, const char *path, uint64_t since)
{
    const struct feed_wish wish = { .spec = { .owner = owner,
                                              .id = id,
                                              .path = bytes_str(path),
                                              .what = WATCH_DATA,
                                              .since = since },
                                    .resumes = true,
                                    .tag = id };

    return feed_arm(&feed, &wish, zxid);
}

static int arm(uint64_t owner, uint64_t id, const char *path)
{
    return arm_since(owner, id, path, zxid);
}

static void turn(void)
{
    feed_turn(&feed, &tree.view, zxid);
}

static void run(void)
{
    while (feed_again(&feed)) turn();
}

static bool is_not_on_a(void *ctx, const struct watch_spec *spec)
{
    (void) ctx;
    return !bytes_equal(spec->path, BYTES_LIT("/a"));
}

#endif
