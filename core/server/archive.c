#include "core/server/archive.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "core/archive/trim.h"
#include "core/backup/last_backup.h"
#include "core/base/blob.h"
#include "core/base/check.h"
#include "core/base/log.h"
#include "core/server/loop/stats.h"
#include "core/server/net/counters.h"

enum {
    LOOK_MS = 1000,
    AGAIN_MS = 2,           /* the delay between log reads while there is a backlog */
    LOOK_BYTES = 256 << 10, /* the number of bytes to read from the log at once */
    LOOK_SLOTS = 512,
    FILE_BYTES = 16 << 20,
    /* The leader writes a file after this time, so that at most a minute of changes is lost. */
    LEADER_MS = 55000,
    /* A follower writes a file after this time. By then the leader has usually archived the
     * same slots, and the follower can skip them. */
    OTHERS_MS = 70000,
    /* How often an idle archiver checks that the directory is writable. */
    CHECK_MS = 60000,
    RETRY_MS = 5000,
    /* The state's reserve is smaller. If more is free, space is not why writes fail. */
    RESERVE_BYTES_MAX = 1 << 30,
    TRIM_LOG_MS = 3600000, /* an archive at its limit deletes a file for each new one */
};

/* --- filling a file from the log --- */

static void file_clear(struct archive_file *f)
{
    buf_fini(&f->bytes);
    *f = (struct archive_file){ 0 };
}

static void file_begin(const struct archive *a, struct archive_file *f)
{
    struct slots_head head = { .founding = driver_founding(a->driver), .first = a->next };

    snprintf(head.cluster, sizeof head.cluster, "%s", a->config->cluster);
    slots_begin(&f->out, &f->bytes, &head);
    f->first = a->next;
}

static void file_end(struct archive_file *f)
{
    if (f->first == 0 || f->ended) return;
    records_end(&f->out, &f->bytes);
    f->ended = true;
}

/* Skips slots that were truncated from the log before this server archived them. No gap is
 * reported here, because another server may have archived them. */
static void skip_lost_slots(struct archive *a, struct archive_file *f, uint64_t applied)
{
    const uint64_t first = driver_stats(a->driver).log_slot_first;

    file_end(f);
    a->next = first > a->next && first <= applied ? first : applied + 1;
}

/* Returns false if there is nothing more to read now. */
static bool take_slot(struct archive *a, struct archive_file *f, uint64_t applied)
{
    struct proposal p;

    if (a->next > applied || f->ended) return false;
    if (driver_read_log(a->driver, a->next, &p) != 0) {
        skip_lost_slots(a, f, applied);
        return true;
    }
    if (f->first == 0) file_begin(a, f);
    slots_put(&f->out, &f->bytes, &p);
    blob_unref(p.batch);
    f->last = a->next++;
    if (f->bytes.len >= FILE_BYTES) file_end(f);
    return true;
}

static void take_some_slots(struct archive *a, uint64_t applied)
{
    const size_t before = a->file.bytes.len;
    const bool was_empty = a->file.first == 0;

    for (uint32_t i = 0; i < LOOK_SLOTS && a->file.bytes.len - before < LOOK_BYTES; i++) {
        if (!take_slot(a, &a->file, applied)) break;
    }
    if (!was_empty || a->file.first == 0) return;
    a->begun_ms = counters.archive_since_ms = uv_now(a->timer.loop);
}

static int file_write(const char *folder, uint64_t founding, const struct archive_file *f)
{
    char name[ARCHIVED_NAME_MAX];

    archived_name(name, founding, f->first, f->last);
    return archived_write(folder, name, buf_bytes(&f->bytes));
}

static struct archive_limits limits_of(const struct config *c)
{
    return (struct archive_limits){ c->archive_bytes_max, c->log_segment_bytes };
}

/* --- health --- */

static void report_trim(struct archive *a)
{
    if (a->job.deleted_files == 0) return;
    if (a->trim_logged_ms != 0 && a->checked_ms - a->trim_logged_ms < TRIM_LOG_MS) return;
    a->trim_logged_ms = a->checked_ms;
    log_line(
        LOG_WARN, "archive",
        "msg=\"the oldest archive files were deleted to free space\" in=%s to_do=\"see "
        "what is still restorable with `tidelock backup list`. To keep more, enlarge the "
        "disk or raise archive-bytes-max\"",
        a->config->archive);
}

static void report_error(const struct archive *a, int error)
{
    if (error != 0 && error != counters.archive_error) {
        log_line(LOG_WARN, "archive",
                 "msg=\"the archive cannot be written\" in=%s why=\"%s\" to_do=\"free "
                 "space, or make the "
                 "archive directory writable by the server's account; under systemd, also "
                 "add the directory to ReadWritePaths\"",
                 a->config->archive, strerror(error));
    } else if (error == 0 && counters.archive_error != 0) {
        log_line(LOG_INFO, "archive", "msg=\"the archive can be written again\" in=%s",
                 a->config->archive);
    }
    counters.archive_error = error;
}

/* Reports a gap only if it is after the last scheduled backup. Earlier slots are not needed to
 * restore the current state. */
static void report_gap(const struct archive *a)
{
    const bool has_any = a->found.first != 0;
    const uint64_t saved =
        has_any ? last_backup_slot(driver_view(a->driver), driver_founding(a->driver)) : 0;
    uint64_t missing = a->found.gap_last;

    if (missing == 0 && saved != 0) missing = a->found.first - 1;
    if (missing > saved && !counters.archive_gap) {
        log_line(LOG_WARN, "archive",
                 "msg=\"the archive has a gap: take a new backup\" in=%s slot_last=%llu",
                 a->config->archive, (unsigned long long) missing);
    }
    counters.archive_gap = missing > saved;
}

static void on_mark(uv_fs_t *mark)
{
    struct archive *a = mark->data;

    counters.archive_uploaded_s = mark->result == 0 ? mark->statbuf.st_mtim.tv_sec : 0;
    a->reads_mark = false;
    uv_fs_req_cleanup(mark);
}

static void read_mark(struct archive *a)
{
    char path[CONFIG_PATH_MAX + sizeof "/" ARCHIVED_UPLOAD_MARK];

    if (a->reads_mark) return;
    snprintf(path, sizeof path, "%s/" ARCHIVED_UPLOAD_MARK, a->config->archive);
    a->mark.data = a;
    a->reads_mark = true;
    if (uv_fs_stat(a->timer.loop, &a->mark, path, on_mark) != 0) a->reads_mark = false;
}

/* --- the thread --- */

static bool shares_data_disk(const struct config *c)
{
    struct stat archive, data;

    return stat(c->archive, &archive) == 0 && stat(c->data, &data) == 0 &&
           archive.st_dev == data.st_dev;
}

/* Returns false if a new file would take space that writes need. The free space of a full disk is
 * its reserve, which a compaction has released. */
static bool make_room(struct archive *a, uint64_t new_bytes)
{
    const struct archive_limits limits = limits_of(a->config);
    const bool is_full = a->job.shares_data_disk && a->job.is_data_disk_full;
    const bool is_tight =
        archive_space_of(a->config->archive, &limits).free < RESERVE_BYTES_MAX;
    const struct archive_trimmed t = archive_trim(a->config->archive, &limits, new_bytes,
                                                  is_full && is_tight ? FILE_BYTES : 0);

    a->job.deleted_files += t.files;
    return !is_full && (t.has_room || !a->job.shares_data_disk);
}

/* Runs on the worker thread. Checks that the archive directory is writable, and writes the
 * pending file, if any.
 *
 * If another server has archived some of the file's slots, the file is not written, and the
 * event loop builds a new file from the remaining slots. If the Paxos log no longer has
 * those slots, the file is written despite the overlap. */
static void on_work(uv_work_t *work)
{
    struct archive *a = work->data;
    const char *folder = a->config->archive;
    const struct archive_file *f = a->job.file;

    a->job.deleted_files = 0;
    a->job.shares_data_disk = shares_data_disk(a->config);
    const bool has_room = make_room(a, f != NULL ? f->bytes.len : 0);
    int error = archived_probe(folder);

    if (error == 0)
        error = archived_survey(folder, a->job.founding, a->job.from, &a->job.survey);
    const uint64_t missing = a->job.survey.missing;
    if (error == 0 && f != NULL && missing <= f->last &&
        (missing == f->first || missing < a->job.log_first)) {
        error = has_room ? file_write(folder, a->job.founding, f) : ENOSPC;
        if (error == 0)
            error = archived_survey(folder, a->job.founding, a->job.from, &a->job.survey);
    }
    a->job.error = error;
}

/* --- the loop --- */

static uint64_t log_first(const struct archive *a)
{
    const uint64_t first = driver_stats(a->driver).log_slot_first;

    return first != 0 ? first : driver_status(a->driver).applied + 1;
}

/* Chooses the next slot to archive, based on the directory scan. At startup, this is the
 * oldest slot that is in the log but not in the archive. The server thus also fills gaps
 * that other servers left. */
static void take_survey(struct archive *a)
{
    a->found = a->job.survey;
    if (a->next == 0 && a->job.founding != 0) a->next = a->found.resume;
    if (a->job.file != NULL) {
        if (a->found.missing <= a->file.last || a->found.missing > a->next)
            a->next = a->found.missing;
        file_clear(&a->file);
    }
    if (a->file.first == 0) counters.archive_since_ms = 0;
}

static void on_look(uv_timer_t *timer);

static void on_worked(uv_work_t *work, int status)
{
    struct archive *a = work->data;

    a->busy = false;
    if (status != 0 || a->driver == NULL) return;
    a->checked_ms = uv_now(a->timer.loop);
    report_trim(a);
    report_error(a, a->job.error);
    if (a->job.error == 0) take_survey(a);
    else if (counters.archive_since_ms == 0) counters.archive_since_ms = a->checked_ms;
    /* A pause after each file would let the log outrun the archive. */
    if (a->job.error == 0 && a->job.file != NULL &&
        a->next <= driver_status(a->driver).applied)
        uv_timer_start(&a->timer, on_look, AGAIN_MS, 0);
}

static bool has_state(const struct archive *a)
{
    return driver_status(a->driver).applied > 0 && driver_founding(a->driver) != 0;
}

static void start_work(struct archive *a)
{
    a->job.founding = has_state(a) ? driver_founding(a->driver) : 0;
    a->job.file = a->file.ended ? &a->file : NULL;
    a->job.from = a->file.ended ? a->file.first : log_first(a);
    a->job.log_first = log_first(a);
    a->job.is_data_disk_full = driver_disk_full(a->driver);
    a->busy = true;
    CHECK(uv_queue_work(a->timer.loop, &a->work, on_work, on_worked) == 0);
}

/* The loop asks only the data disk, because a network mount could block it. */
static bool should_yield(const struct archive *a)
{
    const struct archive_limits limits = limits_of(a->config);
    const struct archive_space disk = archive_space_of(a->config->data, &limits);

    return (disk.free < disk.wanted || driver_disk_full(a->driver)) &&
           (a->job.deleted_files > 0 ||
            (a->job.shares_data_disk && a->job.survey.first != 0));
}

static bool is_work_due(const struct archive *a)
{
    const uint64_t idle_ms = uv_now(a->timer.loop) - a->checked_ms;

    if (a->checked_ms == 0 || (idle_ms >= LOOK_MS / 2 && should_yield(a))) return true;
    if (counters.archive_error != 0) return idle_ms >= RETRY_MS;
    return a->file.ended || (a->next == 0 && has_state(a)) || idle_ms >= CHECK_MS;
}

static void look(struct archive *a, const struct replica_status *s)
{
    const uint64_t wait_ms = s->leader == a->config->id ? LEADER_MS : OTHERS_MS;

    if (a->next != 0) take_some_slots(a, s->applied);
    if (uv_now(a->timer.loop) - a->begun_ms >= wait_ms) file_end(&a->file);
    if (is_work_due(a)) start_work(a);
}

static void on_look(uv_timer_t *timer)
{
    struct archive *a = timer->data;
    const struct replica_status s = driver_status(a->driver);

    if (!a->busy) look(a, &s);
    const bool more = !a->busy && !a->file.ended && a->next != 0 && a->next <= s.applied;
    if (!more) report_gap(a);
    if (!more) read_mark(a);
    uv_timer_start(timer, on_look, more ? AGAIN_MS : LOOK_MS, 0);
}

void archive_start(struct archive *a, uv_loop_t *loop, const struct config *config,
                   struct driver *driver)
{
    *a = (struct archive){ 0 };
    if (config->archive[0] == '\0') return;
    a->config = config;
    a->driver = driver;
    a->work.data = a;
    CHECK(uv_timer_init(loop, &a->timer) == 0);
    a->timer.data = a;
    uv_timer_start(&a->timer, on_look, 0, 0);
}

/* --- shutdown --- */

/* Writes the file unless all of its slots are already archived. It may duplicate some
 * archived slots, because there is no time to rebuild the file during shutdown. */
static int write_unless_archived(struct archive *a, struct archive_file *f)
{
    const uint64_t founding = driver_founding(a->driver);
    const struct archive_limits limits = limits_of(a->config);

    file_end(f);
    if (f->first == 0) return 0;
    (void) archived_survey(a->config->archive, founding, f->first, &a->found);
    if (a->found.missing > f->last) return 0;
    (void) archive_trim(a->config->archive, &limits, f->bytes.len, 0);
    return file_write(a->config->archive, founding, f);
}

/* Writes all remaining slots at shutdown. Puts new slots into separate files, because the
 * worker thread may still be writing `a->file`. */
static int write_rest(struct archive *a)
{
    const uint64_t applied = driver_status(a->driver).applied;
    const uint64_t from = a->next != 0 ? a->next : log_first(a);
    struct archive_file rest = { 0 };
    int error = write_unless_archived(a, &a->file);

    (void) archived_survey(a->config->archive, driver_founding(a->driver), from, &a->found);
    a->next = a->next != 0 ? a->found.missing : a->found.resume;
    while (error == 0 && a->next <= applied) {
        while (take_slot(a, &rest, applied)) continue;
        error = write_unless_archived(a, &rest);
        file_clear(&rest);
    }
    return error;
}

void archive_close(struct archive *a)
{
    if (a->driver == NULL) return;
    const int error = has_state(a) ? write_rest(a) : 0;

    if (error != 0) {
        log_line(LOG_ERROR, "archive",
                 "msg=\"the archive cannot be written\" in=%s why=\"%s\" to_do=\"this "
                 "server is stopping before its newest writes were archived. To archive "
                 "them, keep the data directory, repair the archive directory and start "
                 "the server again\"",
                 a->config->archive, strerror(error));
    }
    a->driver = NULL;
    uv_close((uv_handle_t *) &a->timer, NULL);
}

void archive_fini(struct archive *a)
{
    CHECK(!a->busy && !a->reads_mark);
    file_clear(&a->file);
}
