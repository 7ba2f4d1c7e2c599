#include "cli/backup/lock.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum {
    SESSION_MS = 10000, /* how long a holder that was killed delays the others */
    RETRY_MS = 250,
};

static int create(struct backup_lock *t, const char *path, const char *text, bool ephemeral)
{
    struct ask a;

    ask_init(&a, t->o, METHOD_CREATE, true);
    pack_cstr(&a.params, path);
    pack_bin(&a.params, bytes_str(text));
    a.args_count = 2;
    ask_option(&a, ephemeral ? "ephemeral" : "parents");
    pack_bool(&a.options, true);
    const int code = ask_send(&a, &t->remote, NULL, NULL);
    ask_fini(&a);
    return code;
}

static int set(struct backup_lock *t, const char *path, const char *text)
{
    struct ask a;

    ask_init(&a, t->o, METHOD_SET, true);
    pack_cstr(&a.params, path);
    pack_bin(&a.params, bytes_str(text));
    a.args_count = 2;
    const int code = ask_send(&a, &t->remote, NULL, NULL);
    ask_fini(&a);
    return code;
}

static void on_stat(void *ctx, const msgpack_object *result)
{
    *(uint64_t *) ctx = rpc_uint(rpc_member(rpc_member(result, "stat"), "mzxid"), 0);
}

/* *mzxid is 0 if the node does not exist. */
static int read_mzxid(struct backup_lock *t, const char *path, uint64_t *mzxid)
{
    struct ask a;

    *mzxid = 0;
    ask_init(&a, t->o, METHOD_STAT, false);
    pack_cstr(&a.params, path);
    a.args_count = 1;
    const int code = ask_send(&a, &t->remote, on_stat, mzxid);
    ask_fini(&a);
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
        return 0;
    }
    const int status = code == 0 ? 0 : ask_fail(o, code, t->remote.message);
    remote_close(&t->remote);
    return status;
}

static int record(struct backup_lock *t, const char *text)
{
    const int code = set(t, BACKUP_LAST, text);

    return code == ERR_NO_NODE ? create(t, BACKUP_LAST, text, false) : code;
}

/* The session can expire while a slow disk syncs the file, so a failure is retried in a new
 * session. */
void backup_lock_end(struct backup_lock *t, const char *text)
{
    int code = text == NULL ? 0 : record(t, text);

    remote_close(&t->remote);
    if (code != 0 && remote_open(&t->remote, t->o, SESSION_MS) == 0) {
        code = record(t, text);
        remote_close(&t->remote);
    }
    if (code != 0) {
        report_note(t->o->command,
                    "the backup was saved, but the cluster does not show it as the latest "
                    "backup: updating the node %s failed with %s",
                    BACKUP_LAST, error_name(code));
    }
}
