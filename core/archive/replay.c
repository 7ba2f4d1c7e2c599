#include "core/archive/replay.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "core/base/blob.h"
#include "core/base/errors.h"

static int refuse(struct archive_replay *r, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int refuse(struct archive_replay *r, int code, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(r->why, ARCHIVE_WHY_MAX, format, arguments);
    va_end(arguments);
    return code;
}

/* --- how far --- */

/* The same batch with so many transactions. */
static void shorten(struct proposal *p, struct batch b, uint32_t count)
{
    struct buf bytes = { 0 };
    struct txn t;

    batch_begin(&bytes, &b);
    buf_put_uint(&bytes, count);
    for (uint32_t i = 0; i < count && txn_next(&b, &t) == 0; i++) txn_encode(&bytes, &t);
    blob_unref(p->batch);
    p->batch = blob_new(buf_bytes(&bytes));
    buf_fini(&bytes);
}

/* Removes the transactions after the target, and returns false if none is left. A batch
 * that the run rule discards was never applied, so its times and zxids mean nothing. */
static bool cut(struct archive_replay *r, struct proposal *p)
{
    const uint64_t to_zxid = r->ask->to_zxid;
    struct run run = r->machine->run;
    struct batch b;

    if (!run_step(&run, p)) return true;
    if (p->batch == NULL || batch_decode(blob_bytes(p->batch), &b) != 0) return true;
    if (r->ask->to_time_ms != 0 && b.time_ms > r->ask->to_time_ms) {
        r->ended = true;
    } else if (to_zxid != 0 && b.zxid_first + b.count > to_zxid) {
        r->ended = true;
        if (b.zxid_first <= to_zxid) {
            shorten(p, b, (uint32_t) (to_zxid - b.zxid_first + 1));
            return true;
        }
    }
    return !r->ended;
}

/* --- the slots --- */

static int apply(struct archive_replay *r, uint64_t slot, struct proposal *p)
{
    bool counted;

    if (slot <= machine_slot(r->machine)) return 0; /* files may overlap */
    if (!cut(r, p)) return 0;
    const int code = machine_apply(r->machine, p, NULL, NULL, &counted);
    if (code != 0 || r->machine->differs_slot != 0) {
        return refuse(r, ERR_DAMAGED,
                      "the archive does not match the backup: the replay stopped at log "
                      "position %" PRIu64 " (checksum mismatch at position %" PRIu64 ")",
                      slot, r->machine->differs_slot);
    }
    return r->applied(r->ctx, slot);
}

struct replay_scan {
    struct archive_replay *replay;
    int code;
};

static bool on_slot(void *ctx, uint64_t slot, struct proposal *p)
{
    struct replay_scan *reading = ctx;

    reading->code = apply(reading->replay, slot, p);
    return reading->code == 0 && !reading->replay->ended;
}

/* --- the files --- */

static int apply_file(struct archive_replay *r, const struct archived_file *file)
{
    struct replay_scan reading = { r, 0 };
    char name[ARCHIVED_NAME_MAX];

    archived_name(name, file->founding, file->first, file->last);
    const int code =
        archive_read(r->ask->archive, name, r->head->founding, on_slot, &reading, r->why);

    r->lacks_slots = code != 0;
    if (code != 0 || reading.code != 0) return code != 0 ? code : reading.code;
    if (r->ended || machine_slot(r->machine) >= file->last) return 0;
    r->lacks_slots = true;
    return refuse(r, ERR_DAMAGED,
                  "the archive file %.600s/%s ends before the log position in its name: "
                  "replace the file with an intact copy",
                  r->ask->archive, name);
}

/* A gap after the last wanted transaction does not matter. Several batches can have the
 * same time, so only a later batch shows that a time is complete. */
static bool has_reached_target(const struct archive_replay *r)
{
    return r->ended || (r->ask->to_zxid != 0 && r->machine->zxid == r->ask->to_zxid);
}

static int apply_files(struct archive_replay *r, const struct buf *files)
{
    int code = 0;

    for (size_t at = 0; code == 0 && !has_reached_target(r);) {
        const uint64_t slot = machine_slot(r->machine) + 1;
        uint64_t next;
        const struct archived_file *file = archived_find(files, &at, slot, &next);

        if (file == NULL && next != 0) {
            r->lacks_slots = true;
            return refuse(r, ERR_DAMAGED,
                          "log entries %" PRIu64 " to %" PRIu64
                          " are missing from the archive: use a later backup, or restore "
                          "to an earlier point",
                          slot, next - 1);
        }
        if (file == NULL) break;
        code = apply_file(r, file);
    }
    return code;
}

/* --- the whole --- */

static int expect_reachable(struct archive_replay *r)
{
    const struct replay_ask *ask = r->ask;

    if (ask->to_zxid != 0 && ask->to_zxid < r->head->zxid) {
        return refuse(r, ERR_BAD_OPTION,
                      "the backup is at zxid %" PRIu64
                      ", which is after the requested zxid %" PRIu64
                      ": use an older backup",
                      r->head->zxid, ask->to_zxid);
    }
    if (ask->to_time_ms != 0 && ask->to_time_ms < r->head->time_ms) {
        return refuse(r, ERR_BAD_OPTION,
                      "the backup is %" PRIu64
                      " s newer than the requested time: use an older backup",
                      (uint64_t) (r->head->time_ms - ask->to_time_ms + 999) / 1000);
    }
    return 0;
}

/* An empty directory is usually a wrong path or a file system that is not mounted. */
static int list_files(struct archive_replay *r, struct buf *files)
{
    const int error = archived_list(r->ask->archive, &r->head->founding, files);

    if (has_reached_target(r) || files->len > 0) return 0;
    r->lacks_slots = true;
    if (error != 0) {
        return refuse(r, ERR_IO, "cannot read the archive %.600s: %s", r->ask->archive,
                      strerror(error));
    }
    r->ends_early = true;
    return refuse(
        r, ERR_BAD_OPTION,
        "the archive %.500s contains no files from this backup's cluster "
        "(%016" PRIx64
        "-*.archive): check that the path is correct and that the directory is mounted",
        r->ask->archive, r->head->founding);
}

void replay_format_time(int64_t time_ms, char text[REPLAY_TIME_MAX])
{
    const time_t seconds = (time_t) (time_ms / 1000);
    struct tm utc;

    text[0] = '\0';
    if (gmtime_r(&seconds, &utc) != NULL)
        strftime(text, REPLAY_TIME_MAX, "%Y-%m-%dT%H:%M:%SZ", &utc);
}

/* An archive that ends early cannot be distinguished from that of an idle cluster, so the
 * operator has to decide. */
static int expect_reached(struct archive_replay *r)
{
    const struct replay_ask *ask = r->ask;
    const char *flag = ask->to_zxid != 0 ? "--to-zxid" : "--to-time";
    char end[REPLAY_TIME_MAX];

    if (ask->to_zxid == 0 && ask->to_time_ms == 0) return 0;
    if (ask->to_zxid != 0 ? r->machine->zxid == ask->to_zxid : r->ended) return 0;
    replay_format_time(r->machine->time_ms, end);
    if (ask->archive == NULL) {
        return refuse(r, ERR_BAD_OPTION,
                      "the backup ends at zxid %" PRIu64
                      " (%s), before the %s target. Restoring later changes needs an "
                      "archive of the log: pass --archive DIR",
                      r->machine->zxid, end, flag);
    }
    r->ends_early = true;
    return refuse(
        r, ERR_BAD_OPTION,
        "the archive ends at zxid %" PRIu64
        " (%s), before the %s target. Check the other servers for newer archive files, and "
        "copy them into %.500s. If there are none, the cluster may have been idle: to "
        "restore the whole archive, omit %s",
        r->machine->zxid, end, flag, ask->archive, flag);
}

int replay_advance(struct archive_replay *r)
{
    struct buf files = { 0 };
    int code = expect_reachable(r);

    r->ends_early = r->lacks_slots = false;
    if (code == 0 && r->ask->archive != NULL) code = list_files(r, &files);
    if (code == 0) code = apply_files(r, &files);
    buf_fini(&files);
    return code == 0 ? expect_reached(r) : code;
}

/* Digits beyond milliseconds are dropped, so the result is never later than the text. */
static const char *read_fraction(const char *text, int64_t *ms)
{
    const size_t digits = text[0] == '.' ? strspn(text + 1, "0123456789") : 0;

    for (size_t i = 0; i < 3; i++) *ms = *ms * 10 + (i < digits ? text[i + 1] - '0' : 0);
    return digits == 0 ? text : text + 1 + digits;
}

/* Returns the text after the time of day, or NULL. `ms` gets the fraction of a second. */
static const char *read_clock(const char *text, struct tm *clock, int64_t *ms)
{
    static const char *const forms[] = { "%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M",
                                         "%Y-%m-%d %H:%M:%S", "%Y-%m-%d %H:%M" };

    for (unsigned i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        *clock = (struct tm){ .tm_isdst = -1 };
        const char *end = strptime(text, forms[i], clock);

        if (end != NULL)
            return strchr(forms[i], 'S') != NULL ? read_fraction(end, ms) : end;
    }
    return NULL;
}

bool replay_parse_time(const char *text, int64_t *time_ms)
{
    struct tm clock, zone = { 0 };
    int64_t ms = 0;
    const char *end = read_clock(text, &clock, &ms);
    const int day = clock.tm_mday;

    if (end != NULL) end = *end == 'Z' ? end + 1 : strptime(end, "%z", &zone);
    if (end == NULL || *end != '\0') return false;
    *time_ms = ((int64_t) timegm(&clock) - zone.tm_gmtoff) * 1000 + ms;
    return *time_ms > 0 && clock.tm_mday == day; /* timegm() turns 30 February into March */
}

struct replay_advice replay_time_advice(const char *text)
{
    struct replay_advice advice;
    struct tm clock;
    int64_t ms = 0;
    const char *end = read_clock(text, &clock, &ms);
    char offset[8];

    if (end == NULL || *end != '\0' || mktime(&clock) == -1) {
        snprintf(advice.text, sizeof advice.text,
                 "a time such as 2026-01-31T14:04:59Z, not '%.60s'", text);
        return advice;
    }
    strftime(offset, sizeof offset, "%z", &clock);
    snprintf(advice.text, sizeof advice.text,
             "a time zone: did you mean '%.40s%.3s:%.2s' (local time) or '%.40sZ' (UTC)?",
             text, offset, offset + 3, text);
    return advice;
}
