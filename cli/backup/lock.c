#include "cli/backup/lock.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fetch.h"
#include "cli/common/fields.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/hash.h"

enum {
    /* The session timeout. If the lock holder is killed, its lock is released after this
     * time. */
    SESSION_MS = 10000,
    RETRY_MS = 250,
    /* Failures on different machines within this period count as one failure. */
    SAME_RUN_MS = 5 * 60 * 1000,
};

static int create(struct backup_lock *t, const char *path, const char *text, bool ephemeral)
{
    struct ask a;

    ask_init(&a, t->o, METHOD_CREATE, true);
    pack_cstr(&a.params, path);
    pack_bin(&a.params, bytes_str(text));
    a.args_count = 2;
    ask_option_true(&a, ephemeral ? "ephemeral" : "parents");
    return ask_send_once(&a, &t->remote, NULL, NULL);
}

static int set(struct backup_lock *t, const char *path, const char *text)
{
    struct ask a;

    ask_init(&a, t->o, METHOD_SET, true);
    pack_cstr(&a.params, path);
    pack_bin(&a.params, bytes_str(text));
    a.args_count = 2;
    return ask_send_once(&a, &t->remote, NULL, NULL);
}

static void on_stat(void *ctx, const msgpack_object *result)
{
    *(uint64_t *) ctx = field_uint(rpc_member(result, "stat"), "mzxid");
}

/* *mzxid is 0 if the node does not exist. */
static int read_mzxid(struct backup_lock *t, const char *path, uint64_t *mzxid)
{
    *mzxid = 0;
    const int code =
        ask_about(t->o, &t->remote, METHOD_STAT, bytes_str(path), on_stat, mzxid);
    return code == ERR_NO_NODE ? 0 : code;
}

static int try_lock(struct backup_lock *t)
{
    char host[256] = "";

    (void) gethostname(host, sizeof host - 1);
    int code = create(t, BACKUP_TAKER, host, true);
    if (code != ERR_NO_NODE) return code;
    code = create(t, BACKUP_NOTES, "", false);
    return code == 0 || code == ERR_NODE_EXISTS ? create(t, BACKUP_TAKER, host, true)
                                                : code;
}

static int await_release(struct backup_lock *t)
{
    uint64_t held = 1;
    struct pollfd fd;
    int code = 0;

    report_note(t->o->command, "waiting for another process to finish its backup");
    while (code == 0 && held != 0) {
        const uint64_t until_ms = clock_now_ms() + RETRY_MS;

        while (clock_now_ms() < until_ms) remote_poll(&t->remote, &fd, 1, until_ms);
        code = read_mzxid(t, BACKUP_TAKER, &held);
    }
    return code;
}

static int lock_or_await_backup(struct backup_lock *t, bool *saved)
{
    uint64_t before, after;
    int code = read_mzxid(t, BACKUP_LAST, &before);

    while (code == 0 && !*saved && (code = try_lock(t)) == ERR_NODE_EXISTS) {
        code = await_release(t);
        if (code == 0) code = read_mzxid(t, BACKUP_LAST, &after);
        *saved = code == 0 && after > before;
    }
    return code;
}

int backup_lock_take(struct backup_lock *t, const struct options *o, bool *saved)
{
    *t = (struct backup_lock){ .o = o };
    *saved = false;
    int code = remote_open(&t->remote, o, SESSION_MS);
    if (code != 0) return ask_fail(o, code, t->remote.message);
    code = lock_or_await_backup(t, saved);
    if (code == 0 && !*saved) {
        remote_hold(&t->remote);
        t->held = true;
        return 0;
    }
    if (code == ERR_DISK_FULL || code == ERR_OVER_QUOTA) {
        report_note(
            o->command,
            "%s, so this backup is taken without coordination with the other machines",
            code == ERR_DISK_FULL ? "the cluster's disks are full" : "the tree is full");
        code = 0;
    }
    const int status = code == 0 ? 0 : ask_fail(o, code, t->remote.message);
    remote_close(&t->remote);
    return status;
}

/* --- the records (last_backup.h) --- */

struct record {
    uint64_t mzxid, time_ms, period_s, failures, host, uploaded;
    struct rehearsal rehearsal;
};

/* Returns a zeroed record if the node cannot be read. */
static struct record read_record(struct backup_lock *t, const char *path)
{
    struct fetched_node n = { 0 };

    if (fetch_node(t->o, &t->remote, &n, "%s", path) != 0) return (struct record){ 0 };
    const struct bytes json = buf_bytes(&n.data);
    const struct record r = { .mzxid = n.mzxid,
                              .time_ms = last_backup_number(json, "time_ms"),
                              .period_s = last_backup_number(json, "period_s"),
                              .failures = last_backup_number(json, "failures"),
                              .host = last_backup_number(json, "host"),
                              .uploaded = last_backup_number(json, "uploaded"),
                              .rehearsal = { last_backup_number(json, "rehearsed_ms"),
                                             last_backup_number(json, "rehearsed_with") } };

    buf_fini(&n.data);
    return r;
}

bool backup_lock_expects_upload(struct backup_lock *t)
{
    return t->held && read_record(t, BACKUP_LAST).uploaded != 0;
}

int64_t backup_lock_last_time_s(struct backup_lock *t, uint64_t founding)
{
    struct fetched_node n = { 0 };

    if (!t->held || fetch_node(t->o, &t->remote, &n, "%s", BACKUP_LAST) != 0) return 0;
    const struct bytes json = buf_bytes(&n.data);
    const uint64_t time_ms =
        last_backup_is_foreign(json, founding) ? 0 : last_backup_number(json, "time_ms");

    buf_fini(&n.data);
    return (int64_t) (time_ms / 1000);
}

struct rehearsal backup_lock_rehearsal(struct backup_lock *t)
{
    return t->held ? read_record(t, BACKUP_LAST).rehearsal : (struct rehearsal){ 0 };
}

static int write_record(struct backup_lock *t, const char *path, const char *text)
{
    const int code = set(t, path, text);

    return code == ERR_NO_NODE ? create(t, path, text, false) : code;
}

/* Records a successful backup. Keeps the recorded backup interval unless --every is given. */
static int record_backup(struct backup_lock *t, const char *members)
{
    uint64_t period_s = options_number(t->o, FLAG_BACKUP_EVERY, 0) / 1000;
    char text[1024];

    if (period_s == 0) period_s = read_record(t, BACKUP_LAST).period_s;
    snprintf(text, sizeof text, "{%.900s,\"period_s\":%" PRIu64 "}", members, period_s);
    return write_record(t, BACKUP_LAST, text);
}

/* Records a failed backup. Errors are ignored, because the growing age of the latest backup
 * also reveals the problem. */
static void record_failure(struct backup_lock *t)
{
    const struct record before = read_record(t, BACKUP_FAILED);
    const bool continues = before.mzxid > read_record(t, BACKUP_LAST).mzxid;
    const uint64_t now_ms = clock_utc_ms();
    char name[256] = "", text[128];

    (void) gethostname(name, sizeof name - 1);
    const uint64_t host = (uint32_t) hash_bytes(bytes_str(name), 0);

    if (continues && host != before.host && now_ms < before.time_ms + SAME_RUN_MS) return;
    snprintf(text, sizeof text,
             "{\"time_ms\":%" PRIu64 ",\"failures\":%" PRIu64 ",\"host\":%" PRIu64 "}",
             now_ms, continues ? before.failures + 1 : 1, host);
    (void) write_record(t, BACKUP_FAILED, text);
}

/* If recording the backup fails, retries in a new session. The first session may have expired
 * while a slow disk synced the file. */
void backup_lock_end(struct backup_lock *t, const char *text)
{
    int code = text == NULL ? 0 : ERR_DISK_FULL;

    if (t->held) {
        if (text != NULL) code = record_backup(t, text);
        else if (interrupt_came() == 0) record_failure(t);
        remote_close(&t->remote);
    }
    if (code != 0 && remote_open(&t->remote, t->o, SESSION_MS) == 0) {
        code = record_backup(t, text);
        remote_close(&t->remote);
    }
    if (code != 0) {
        report_note(t->o->command,
                    "the backup was saved, but the cluster does not show it as the latest "
                    "backup: updating the node %s failed with %s",
                    BACKUP_LAST, error_name(code));
    }
}
