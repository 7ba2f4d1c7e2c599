/* feed_fixture.h -- a feed with a log in memory. It records what its owners receive as text. */
#ifndef TESTS_UNIT_WATCH_FEED_FIXTURE_H
#define TESTS_UNIT_WATCH_FEED_FIXTURE_H

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/op.h"
#include "core/watch/feed.h"
#include "tests/lib/tap.h"
#include "tests/lib/client/told.h"
#include "tests/unit/watch/feed_driver.h"

enum { PATHS = 5 };

static bool full; /* every owner must read again */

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
    driver_begin((struct feed_io){ .events = on_events,
                                   .lagged = on_lagged,
                                   .ended = on_ended,
                                   .node = on_node,
                                   .page = on_page });
    full = false;
    told();
}

/* One slot with one transaction for each path given: a SET of it. None: a void batch. */
static void apply(const char *const *paths, uint32_t count)
{
    struct buf ops[4] = { { 0 } };

    CHECK(count <= 4);
    for (uint32_t i = 0; i < count; i++)
        op_encode(&ops[i], &(struct op){ .kind = OP_SET, .path = bytes_str(paths[i]) });
    apply_slot(ops, count);
    for (uint32_t i = 0; i < count; i++) buf_fini(&ops[i]);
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

static bool is_not_on_a(void *ctx, const struct watch_spec *spec)
{
    (void) ctx;
    return !bytes_equal(spec->path, BYTES_LIT("/a"));
}

#endif
