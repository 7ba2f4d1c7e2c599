#include "core/server/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "core/access/principal.h"
#include "core/backup/slots.h"
#include "core/base/blob.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/server/archived.h"
#include "core/tree/node.h"

enum { LOOK_US = 1000 };

struct replaying {
    const struct replay_ask *ask;
    const struct backup_head *head;
    struct state *state;
    struct machine machine;
    int fd;
    char path[CONFIG_PATH_MAX + ARCHIVED_NAME_MAX];
    struct slots_in in;
    bool ended; /* the moment that was asked for is reached */
    char *why;
};

static int refuse(struct replaying *r, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int refuse(struct replaying *r, int code, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(r->why, CONFIG_WHY_MAX, format, arguments);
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
static bool cut(struct replaying *r, struct proposal *p)
{
    const uint64_t to_zxid = r->ask->to_zxid;
    struct run run = r->machine.run;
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

static int apply(struct replaying *r, uint64_t slot, struct proposal *p)
{
    bool counted;

    if (slot <= machine_slot(&r->machine)) return 0; /* files may overlap */
    if (!cut(r, p)) return 0;
    const int code = machine_apply(&r->machine, p, NULL, NULL, &counted);
    if (code != 0 || r->machine.differs_slot != 0) {
        return refuse(r, ERR_DAMAGED,
                      "the archive does not match the backup: the replay stopped at log "
                      "position %" PRIu64 " (checksum mismatch at position %" PRIu64 ")",
                      slot, r->machine.differs_slot);
    }
    state_turn(r->state, slot);
    return 0;
}

static int apply_all(struct replaying *r)
{
    uint64_t slot;

    while (!r->ended) {
        struct proposal p;
        int code = slots_next(&r->in, &slot, &p);

        if (code != 0) {
            snprintf(r->why, CONFIG_WHY_MAX, "%.600s: %.300s", r->path, r->in.records.why);
            return code;
        }
        if (slot == 0) break;
        code = apply(r, slot, &p);
        blob_unref(p.batch);
        if (code != 0) return code;
    }
    return 0;
}

/* --- the files --- */

static long read_file(void *ctx, uint8_t *to, size_t len)
{
    return os_read(((const struct replaying *) ctx)->fd, to, len);
}

static int apply_file(struct replaying *r, const char *name)
{
    snprintf(r->path, sizeof r->path, "%s/%s", r->ask->archive, name);
    r->fd = open(r->path, O_RDONLY | O_CLOEXEC);
    if (r->fd < 0) {
        snprintf(r->why, CONFIG_WHY_MAX, "cannot open the archive file %.700s: %s", r->path,
                 strerror(errno));
        return ERR_IO;
    }
    int code = slots_open(&r->in, read_file, r);
    if (code != 0) {
        snprintf(r->why, CONFIG_WHY_MAX, "%.600s: %.300s", r->path, r->in.records.why);
    } else if (r->in.head.founding != r->head->founding) {
        snprintf(r->why, CONFIG_WHY_MAX,
                 "the archive file %.700s belongs to another cluster", r->path);
        code = ERR_WRONG_CLUSTER;
    }
    if (code == 0) code = apply_all(r);
    slots_close(&r->in);
    close(r->fd);
    return code;
}

/* A gap after the last wanted transaction does not matter. Several batches can have the
 * same time, so only a later batch shows that a time is complete. */
static bool has_reached_target(const struct replaying *r)
{
    return r->ended || (r->ask->to_zxid != 0 && r->machine.zxid == r->ask->to_zxid);
}

static int apply_files(struct replaying *r)
{
    char name[ARCHIVED_NAME_MAX];
    uint64_t next;

    while (!has_reached_target(r)) {
        const uint64_t slot = machine_slot(&r->machine) + 1;
        const uint64_t last =
            archived_find(r->ask->archive, r->head->founding, slot, name, &next);

        if (last == UINT64_MAX) {
            snprintf(r->why, CONFIG_WHY_MAX, "cannot read the archive %.700s: %s",
                     r->ask->archive, strerror(errno));
            return ERR_IO;
        }
        if (last == 0 && next != 0) {
            return refuse(r, ERR_DAMAGED,
                          "log entries %" PRIu64 " to %" PRIu64
                          " are missing from the archive: use a later backup, or restore "
                          "to an earlier point",
                          slot, next - 1);
        }
        if (last == 0) return 0;
        const int code = apply_file(r, name);
        if (code != 0) return code;
    }
    return 0;
}

/* --- the whole --- */

static int expect_reachable(struct replaying *r)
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
static int expect_archive(struct replaying *r)
{
    struct archived_survey s;
    const int error = archived_survey(r->ask->archive, r->head->founding, 1, &s);

    if (has_reached_target(r) || s.last != 0) return 0;
    if (error != 0) {
        return refuse(r, ERR_IO, "cannot read the archive %.600s: %s", r->ask->archive,
                      strerror(error));
    }
    return refuse(
        r, ERR_BAD_OPTION,
        "the archive %.500s contains no files from this backup's cluster "
        "(%016" PRIx64
        "-*.archive): check that the path is correct and that the directory is mounted. To "
        "restore the backup without later changes, omit --archive, --to-time and --to-zxid",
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
static int expect_reached(struct replaying *r)
{
    const struct replay_ask *ask = r->ask;
    const char *flag = ask->to_zxid != 0 ? "--to-zxid" : "--to-time";
    char end[REPLAY_TIME_MAX];

    if (ask->to_zxid == 0 && ask->to_time_ms == 0) return 0;
    if (ask->to_zxid != 0 ? r->machine.zxid == ask->to_zxid : r->ended) return 0;
    replay_format_time(r->machine.time_ms, end);
    if (ask->archive == NULL) {
        return refuse(r, ERR_BAD_OPTION,
                      "the backup ends at zxid %" PRIu64
                      " (%s), before the %s target. Restoring later changes needs an "
                      "archive of the log: pass --archive DIR",
                      r->machine.zxid, end, flag);
    }
    return refuse(
        r, ERR_BAD_OPTION,
        "the archive ends at zxid %" PRIu64
        " (%s), before the %s target. Check the other servers for newer archive files, and "
        "copy them into %.500s. If there are none, the cluster may have been idle: to "
        "restore the whole archive, pass --archive DIR and omit %s",
        r->machine.zxid, end, flag, ask->archive, flag);
}

static uint64_t count_keys(struct replaying *r)
{
    struct node keys;

    return node_read(&r->machine.applied->view, BYTES_LIT(ACCESS_KEYS), &keys)
               ? keys.children
               : 0;
}

static void flush(struct replaying *r)
{
    const uint64_t slot = machine_slot(&r->machine);

    state_flush(r->state, slot);
    while (state_flushed(r->state) < slot) {
        state_turn(r->state, slot);
        usleep(LOOK_US);
    }
}

int replay_run(struct state *state, const struct backup_head *head,
               const struct replay_ask *ask, struct replayed *done,
               char why[CONFIG_WHY_MAX])
{
    struct replaying *r = mem_zalloc(sizeof *r);

    *r = (struct replaying){ .ask = ask, .head = head, .state = state, .why = why };
    int code = expect_reachable(r);
    if (code == 0) {
        code = machine_init(&r->machine, state_applied(state));
        if (code != 0)
            refuse(r, code, "the data in the backup cannot be read: use another backup");
        if (code == 0 && ask->archive != NULL) code = expect_archive(r);
        if (code == 0 && ask->archive != NULL) code = apply_files(r);
        if (code == 0) code = expect_reached(r);
        if (code == 0 && machine_slot(&r->machine) > head->slot) flush(r);
        *done =
            (struct replayed){ r->machine.zxid, r->machine.tally.nodes, r->machine.time_ms,
                               r->machine.level.number, count_keys(r) };
        machine_fini(&r->machine);
    }
    free(r);
    return code;
}
