#include "core/server/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/blob.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_file.h"
#include "core/server/loop/stats.h"
#include "core/server/net/counters.h"

enum {
    LOOK_MS = 1000,
    AGAIN_MS = 10,          /* while there is more than one look takes */
    LOOK_BYTES = 256 << 10, /* read from the log at once */
    LOOK_SLOTS = 512,
    FILE_BYTES = 16 << 20,
    LEADER_MS = 55000, /* so that at most a minute is lost */
    OTHERS_MS = 70000, /* ... they find what the leader wrote */
};

/* --- the thread --- */

static int write_file(const struct archive *a)
{
    char path[CONFIG_PATH_MAX + ARCHIVED_NAME_MAX], part[sizeof path + 32];

    snprintf(path, sizeof path, "%s/%s", a->folder, a->name);
    snprintf(part, sizeof part, "%s.%ld.part", path, (long) getpid());
    const int fd = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const bool done = fd >= 0 && os_write_all(fd, buf_bytes(&a->bytes)) && fsync(fd) == 0 &&
                      rename(part, path) == 0;
    const int error = done ? 0 : errno;
    if (fd >= 0) close(fd);
    if (!done && fd >= 0) (void) unlink(part);
    return error;
}

static void on_work(uv_work_t *work)
{
    struct archive *a = work->data;
    char name[ARCHIVED_NAME_MAX];
    uint64_t next;

    a->error = 0;
    if (mkdir(a->folder, 0700) != 0 && errno != EEXIST) a->error = errno;
    if (a->from == 0) {
        a->there = archived_last(a->folder, a->founding);
        return;
    }
    a->there = archived_find(a->folder, a->founding, a->from, name, &next);
    if (a->there == UINT64_MAX) a->there = 0;
    if (a->there == 0) a->error = write_file(a);
}

/* --- the loop --- */

static void forget(struct archive *a)
{
    buf_fini(&a->bytes);
    a->first = 0;
    a->ended = false;
    counters.archive_since_ms = 0;
}

/* Continues where the directory ends. An empty directory gets the whole log: it may be
 * empty because of a crash or pruning, and a backup may need any of those slots. */
static void on_looked(struct archive *a)
{
    const uint64_t applied = driver_status(a->driver).applied;
    const uint64_t next =
        a->there > 0 ? a->there + 1 : driver_stats(a->driver).log_slot_first;

    a->next = next > 0 && next <= applied ? next : applied + 1;
    counters.archive_since_ms = 0;
}

static void on_worked(uv_work_t *work, int status)
{
    struct archive *a = work->data;

    a->busy = false;
    a->failed = a->error != 0;
    if (status != 0 || a->driver == NULL) return;
    if (a->error != 0) {
        log_line(LOG_WARN, "archive",
                 "msg=\"the archive cannot be written\" in=%s why=\"%s\"", a->folder,
                 strerror(a->error));
        a->begun_ms = uv_now(a->timer.loop); /* the same again, after the usual time */
        if (counters.archive_since_ms == 0) counters.archive_since_ms = a->begun_ms;
    } else if (a->from == 0) {
        on_looked(a);
    } else {
        if (a->there > 0) a->next = a->there + 1;
        forget(a);
    }
}

static void start_work(struct archive *a)
{
    a->founding = driver_founding(a->driver);
    a->from = a->first;
    a->busy = true;
    CHECK(uv_queue_work(a->timer.loop, &a->work, on_work, on_worked) == 0);
}

static void begin_file(struct archive *a, uint64_t slot)
{
    struct slots_head head = { .founding = driver_founding(a->driver), .first = slot };

    snprintf(head.cluster, sizeof head.cluster, "%s", a->config->cluster);
    slots_begin(&a->out, &a->bytes, &head);
    a->first = slot;
    a->begun_ms = uv_now(a->timer.loop);
    counters.archive_since_ms = a->begun_ms;
}

/* What is there goes out, and the next file begins behind it. */
static void end_file(struct archive *a, uint64_t last)
{
    if (a->first == 0) return;
    records_end(&a->out, &a->bytes);
    archived_name(a->name, driver_founding(a->driver), a->first, last);
    a->ended = true;
}

static void leave_gap(struct archive *a, uint64_t applied)
{
    log_line(
        LOG_WARN, "archive",
        "msg=\"the archive has a gap: take a new backup\" slot_first=%llu slot_last=%llu",
        (unsigned long long) a->next, (unsigned long long) applied);
    end_file(a, a->next - 1);
    a->next = applied + 1;
}

/* False: there is nothing more to read now. */
static bool take_slot(struct archive *a, uint64_t applied)
{
    struct proposal p;

    if (a->next > applied || a->ended) return false;
    if (driver_read_log(a->driver, a->next, &p) != 0) {
        leave_gap(a, applied);
        return false;
    }
    if (a->first == 0) begin_file(a, a->next);
    slots_put(&a->out, &a->bytes, &p);
    blob_unref(p.batch);
    a->next++;
    if (a->bytes.len >= FILE_BYTES) end_file(a, a->next - 1);
    return true;
}

static void take_slots(struct archive *a, uint64_t applied)
{
    const size_t before = a->bytes.len;

    for (uint32_t i = 0; i < LOOK_SLOTS && a->bytes.len - before < LOOK_BYTES; i++) {
        if (!take_slot(a, applied)) return;
    }
}

static void look(struct archive *a, const struct replica_status *s)
{
    const uint64_t wait_ms = s->leader == a->config->id ? LEADER_MS : OTHERS_MS;

    take_slots(a, s->applied);
    const bool is_due = uv_now(a->timer.loop) - a->begun_ms >= wait_ms;
    if (a->first != 0 && !a->ended && is_due) end_file(a, a->next - 1);
    if (a->ended && (is_due || !a->failed)) start_work(a);
}

static void on_look(uv_timer_t *timer)
{
    struct archive *a = timer->data;
    const struct replica_status s = driver_status(a->driver);

    if (!a->busy && s.applied > 0 && driver_founding(a->driver) != 0) {
        const bool rests = a->failed && uv_now(a->timer.loop) - a->begun_ms < LEADER_MS;
        if (a->next != 0) look(a, &s);
        else if (!rests) start_work(a);
    }
    const bool more = !a->busy && !a->ended && a->next != 0 && a->next <= s.applied;
    uv_timer_start(timer, on_look, more ? AGAIN_MS : LOOK_MS, 0);
}

void archive_start(struct archive *a, uv_loop_t *loop, const struct config *config,
                   struct driver *driver)
{
    *a = (struct archive){ 0 };
    if (config->archive[0] == '\0') return;
    a->config = config;
    a->driver = driver;
    snprintf(a->folder, sizeof a->folder, "%s", config->archive);
    a->work.data = a;
    CHECK(uv_timer_init(loop, &a->timer) == 0);
    a->timer.data = a;
    uv_timer_start(&a->timer, on_look, LOOK_MS, 0);
}

/* The process ends: what is left goes out at once, one file at most. */
static void write_rest(struct archive *a)
{
    if (a->busy || a->next == 0 || driver_founding(a->driver) == 0) return;
    while (take_slot(a, driver_status(a->driver).applied)) continue;
    if (a->first != 0 && !a->ended) end_file(a, a->next - 1);
    if (!a->ended) return;
    a->founding = driver_founding(a->driver);
    a->from = a->first;
    on_work(&a->work);
    /* Another server's file may end earlier, and there is no later chance to add the rest.
     */
    if (a->there != 0 && a->there < a->next - 1) a->error = write_file(a);
}

/* For a server that stops before it has found the end of the archive. The thread may be
 * searching for it in `a` right now, so this uses a separate structure. */
static void find_end_and_write_rest(const struct archive *a)
{
    struct archive rest = { .config = a->config, .driver = a->driver };

    rest.timer.loop = a->timer.loop;
    rest.work.data = &rest;
    snprintf(rest.folder, sizeof rest.folder, "%s", a->folder);
    rest.there = archived_last(rest.folder, driver_founding(a->driver));
    on_looked(&rest);
    write_rest(&rest);
    archive_fini(&rest);
}

void archive_close(struct archive *a)
{
    if (a->driver == NULL) return;
    if (a->next == 0) {
        find_end_and_write_rest(a);
    } else {
        write_rest(a);
    }
    a->driver = NULL;
    uv_close((uv_handle_t *) &a->timer, NULL);
}

void archive_fini(struct archive *a)
{
    CHECK(!a->busy);
    buf_fini(&a->bytes);
}
