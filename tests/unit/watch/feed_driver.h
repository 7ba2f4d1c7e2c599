/* feed_driver.h -- runs a feed's steps in place of the scheduler, for the owners 1 to OWNERS. */
#ifndef TESTS_UNIT_WATCH_FEED_DRIVER_H
#define TESTS_UNIT_WATCH_FEED_DRIVER_H

#include "core/base/check.h"
#include "core/watch/feed.h"

enum { OWNERS = 6, SLOTS = 8000 };

static struct feed feed;
static struct kv_overlay tree; /* what snapshots show */
static struct replay_group group;
static struct blob *slots[SLOTS];
static uint64_t slot, zxid; /* the newest */
static uint64_t log_first;  /* slots below are no longer kept */
static uint64_t slots_read;
static bool slow, hurried; /* no owner has room; there is no time */

static bool on_has_room(void *ctx, uint64_t owner, size_t bytes)
{
    (void) ctx, (void) owner, (void) bytes;
    return !slow;
}

static bool on_has_time(void *ctx, uint64_t steps)
{
    (void) ctx, (void) steps;
    return !hurried;
}

static void on_wake(void *ctx, uint64_t owner)
{
    (void) ctx, (void) owner;
}

static struct replay_group *on_wake_replays(void *ctx, uint64_t owner)
{
    (void) ctx, (void) owner;
    return &group;
}

static struct blob *on_batch(void *ctx, uint64_t s)
{
    (void) ctx;
    slots_read++;
    return s < log_first ? NULL : blob_ref(slots[s]);
}

static inline void driver_begin(struct feed_io io)
{
    io.has_room = on_has_room;
    io.has_time = on_has_time;
    io.fell_behind = io.wake = on_wake;
    io.wake_replays = on_wake_replays;
    io.batch = on_batch;
    feed_init(&feed, &io, 7);
    kv_overlay_init(&tree, NULL, 7);
    group = (struct replay_group){ 0 };
    list_init(&group.replays);
    slot = zxid = log_first = slots_read = 0;
    slow = hurried = false;
}

static inline void end(void)
{
    for (uint64_t owner = 1; owner <= OWNERS; owner++) feed_forget(&feed, owner);
    feed_fini(&feed);
    kv_overlay_fini(&tree);
    for (int i = 0; i < SLOTS; i++) {
        blob_unref(slots[i]);
        slots[i] = NULL;
    }
}

/* One slot with a transaction for each of `ops`. None: a void batch. */
static inline void apply_slot(const struct buf *ops, uint32_t count)
{
    struct buf batch = { 0 };

    CHECK(++slot < SLOTS);
    batch_begin(&batch, &(struct batch){ .zxid_first = zxid + 1, .time_ms = 1 });
    buf_put_uint(&batch, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct txn t = { .flags = TXN_FINAL, .ops = buf_bytes(&ops[i]) };

        txn_encode(&batch, &t);
        feed_txn(&feed, &t, ++zxid);
    }
    feed_applied(&feed, slot);
    slots[slot] = blob_new(buf_bytes(&batch));
    buf_fini(&batch);
}

static inline bool is_behind(uint64_t owner)
{
    return feed_position(&feed, owner) != UINT64_MAX;
}

/* One step of each kind. */
static inline void turn(void)
{
    for (uint64_t owner = 1; owner <= OWNERS; owner++) {
        feed_catch_up(&feed, owner);
        if (is_behind(owner) || slow) continue;
        feed_resume_replays(&feed, owner);
        if (feed_has_page(&feed, owner)) feed_send_page(&feed, owner, &tree.view, zxid);
    }
    feed_replay(&feed, &group);
    feed_reclaim(&feed);
}

static inline bool has_work(void)
{
    return feed.loaders.count > 0 || feed_can_reclaim(&feed);
}

static inline void run(void)
{
    while (has_work()) turn();
}

#endif
