/* rocks_free_space.c -- checks whether the disk has enough free space for a write, and
 * manages the reserved space. */
#include "core/state/rocks_inside.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "core/base/log.h"
#include "core/base/os_space.h"
#include "core/base/os_time.h"

enum {
    /* The reserve's target size is rounded up to a multiple of this size. */
    RESERVE_STEP = 1 << 20,
    REOPEN_DELAY_MS_MAX = 2000,
    YIELD_MARGIN =
        128 << 10, /* for partly used blocks, and for what other threads write meanwhile */
};

/* The free space with which all writes are accepted. The target is unknown during a start. */
static unsigned long long needed_bytes(const struct rocks *r)
{
    const struct reserve *reserve = &r->reserve;

    return SPACE_BYTES_MIN +
           (reserve->target > reserve->bytes ? reserve->target - reserve->bytes : 0);
}

void rocks_set_full(struct rocks *r, bool full)
{
    if (atomic_exchange(&r->full, full) == full) return;
    if (full) {
        log_line(
            LOG_ERROR, "state",
            "msg=\"no space left on the disk; writes are rejected until space is freed\" "
            "needs_bytes=%llu",
            needed_bytes(r));
    } else {
        log_line(LOG_INFO, "state",
                 "msg=\"disk space is available again; %s are accepted\"",
                 atomic_load(&r->nearly_full) ? "deletes and sessions" : "writes");
    }
}

static void set_nearly_full(struct rocks *r, bool nearly_full)
{
    if (atomic_exchange(&r->nearly_full, nearly_full) == nearly_full) return;
    log_line(nearly_full ? LOG_WARN : LOG_INFO, "state",
             "msg=\"%s\" reserve=%llu needs_bytes=%llu",
             nearly_full
                 ? "the disk is nearly full: writes that add data are rejected until "
                   "space is freed. Clients can still delete nodes and use sessions"
                 : "the disk has enough free space again",
             (unsigned long long) r->reserve.bytes, nearly_full ? needed_bytes(r) : 0);
}

uint64_t rocks_space(const struct rocks *r)
{
    struct statvfs disk;

    /* If the free space is unknown, it counts as unlimited. The next write reveals any
     * problem. */
    if (fstatvfs(r->dir_fd, &disk) != 0) return UINT64_MAX;
    return (uint64_t) disk.f_bavail * disk.f_frsize;
}

bool rocks_make_room(struct rocks *r, uint64_t bytes)
{
    const uint64_t space = rocks_space(r);

    if (space >= bytes) return true;
    reserve_yield(&r->reserve, bytes - space + YIELD_MARGIN);
    return rocks_space(r) >= bytes;
}

/* Returns true if a test file of `bytes` can be allocated. This detects disk quotas and file
 * size limits, which the free space does not show. */
static bool can_allocate(const struct rocks *r, uint64_t bytes)
{
    const int fd =
        openat(r->dir_fd, "room.tmp", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0) return false;
    const bool room = posix_fallocate(fd, 0, (off_t) bytes) == 0;
    close(fd);
    (void) unlinkat(r->dir_fd, "room.tmp", 0);
    return room;
}

static bool has_room(struct rocks *r)
{
    const uint64_t needs = r->gathered.bytes + 1;

    if (!rocks_make_room(r, SPACE_BYTES_MIN + 2 * needs)) return false;
    if (!r->failed || can_allocate(r, needs)) return true;
    reserve_yield(&r->reserve, SPACE_BYTES_MIN + 2 * needs);
    return can_allocate(r, needs);
}

bool rocks_asks(const struct rocks *r)
{
    return atomic_load(&r->phase) == ROCKS_ASKS;
}

/* After a failed compaction, RocksDB's thread sleeps for a second. The loop would wait for it when
 * it closes the database. */
static bool closes_quickly(struct rocks *r)
{
    const uint64_t now_ms = os_ms(CLOCK_MONOTONIC);
    uint64_t running = 0;

    (void) rocksdb_property_int(r->db, "rocksdb.num-running-compactions", &running);
    if (r->reopen_by_ms == 0) r->reopen_by_ms = now_ms + REOPEN_DELAY_MS_MAX;
    if (running > 0 && now_ms < r->reopen_by_ms) return false;
    r->reopen_by_ms = 0;
    return true;
}

/* Returns true if a write may be attempted now. The writer thread must not use the database
 * while a request to reopen the database is pending. */
static bool may_write(struct rocks *r)
{
    if (rocks_is_short(r)) os_release_deleted_space(r->dir_fd, &r->release_due_ms);
    if (rocks_asks(r)) return false;
    const bool room = has_room(r), sound = atomic_load(&r->phase) == ROCKS_SOUND;
    if (!room || (sound && !r->failed)) rocks_set_full(r, !room);
    if (!room) r->reopen_by_ms = 0;
    if (room && !sound && closes_quickly(r)) atomic_store(&r->phase, ROCKS_ASKS);
    return room && sound;
}

bool rocks_wait_for_room(struct rocks *r)
{
    const struct timespec pause = { .tv_nsec = ROCKS_LOOK_MS * 1000000L };
    bool waits = r->failed;

    while (!atomic_load(&r->gave_up) && (waits || !may_write(r))) {
        if (atomic_load(&r->closing)) atomic_store(&r->gave_up, true);
        nanosleep(&pause, NULL);
        waits = false;
    }
    return !atomic_load(&r->gave_up);
}

/* Returns the target size of the reserve: room for a flush and for expiry keys, plus the space
 * that RocksDB needs to open and to compact. A flush on a full disk rewrites only what is stored. */
static uint64_t reserve_due(struct rocks *r)
{
    const uint64_t growth = scrub_expiry_room(&r->audit);
    const uint64_t room = reclaim_room_bytes(r, growth);
    const uint64_t rewritten = room < RECLAIM_FLUSH_BYTES ? room : RECLAIM_FLUSH_BYTES;
    const uint64_t flush = rewritten > 2 * r->largest ? rewritten : 2 * r->largest;
    const uint64_t due = 2 * SPACE_BYTES_MIN + flush + room + growth;

    return due + RESERVE_STEP - due % RESERVE_STEP;
}

void rocks_claim_space(struct rocks *r, _Atomic uint64_t *claim)
{
    r->reserve.claim = claim;
    reserve_aim(&r->reserve, reserve_due(r));
}

/* Reclaiming disk space (reclaim.h) shrinks the reserve. This grows the reserve back
 * towards its earlier size, as far as the free space allows. */
static void refill_partly(struct rocks *r)
{
    const uint64_t space = rocks_space(r);

    if (r->reserve.bytes >= r->reclaim.refill_bytes || space <= SPACE_BYTES_MIN) return;
    uint64_t more = r->reclaim.refill_bytes - r->reserve.bytes;

    if (more > space - SPACE_BYTES_MIN) more = space - SPACE_BYTES_MIN;
    (void) reserve_keep(&r->reserve, r->reserve.bytes + more);
}

/* Tries to bring the reserve to its full size, and returns true on success. While a
 * compaction is using the reserve's space (reclaim.h), the reserve grows only if the free
 * space is at least twice its full size. */
static bool keep_reserve(struct rocks *r)
{
    const enum reclaim_phase phase = reclaim_phase(&r->reclaim);
    const bool released = phase != RECLAIM_IDLE && phase != RECLAIM_SETTLING;
    const uint64_t due = reserve_due(r);

    reserve_aim(&r->reserve, due);
    if (released && rocks_space(r) / 2 < due) return false;
    if (reserve_keep(&r->reserve, due)) {
        r->reclaim.refill_bytes = 0;
        return true;
    }
    if (!released) refill_partly(r);
    return false;
}

void rocks_look(struct rocks *r)
{
    bool room = may_write(r);

    if (rocks_asks(r) || r->reopen_by_ms != 0)
        return; /* the database must be reopened first */
    const bool settled = reclaim_phase(&r->reclaim) == RECLAIM_SETTLING;

    reclaim_step(r, room);
    if (room) room = keep_reserve(r);
    if (settled) reclaim_finish(&r->reclaim);
    set_nearly_full(r, !room || rocks_space(r) < SPACE_BYTES_MIN);
    if (rocks_is_short(r)) reclaim_measure(r);
}

bool rocks_is_short(const struct rocks *r)
{
    return atomic_load(&r->nearly_full) || atomic_load(&r->full);
}
