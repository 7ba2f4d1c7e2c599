#include "cli/backup/lock.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/backup/scheduled.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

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

/* Nobody renews the session while the backup is taken: it has the longest timeout that
 * there is, and a taker that dies is in the others' way for so long. */
int backup_lock_take(struct backup_lock *t, const struct options *o, bool *taken)
{
    char host[256] = "";

    *t = (struct backup_lock){ .o = o };
    *taken = false;
    (void) gethostname(host, sizeof host - 1);
    int code = remote_open(&t->remote, o, SESSION_TIMEOUT_MAX_MS);
    if (code != 0) return ask_fail(o, code, t->remote.message);
    code = create(t, BACKUP_TAKER, host, true);
    if (code == ERR_NO_NODE) {
        code = create(t, BACKUP_NOTES, "", false);
        if (code == 0 || code == ERR_NODE_EXISTS)
            code = create(t, BACKUP_TAKER, host, true);
    }
    if (code == 0) return 0;
    *taken = code == ERR_NODE_EXISTS;
    const int status = *taken ? 0 : ask_fail(o, code, t->remote.message);
    remote_close(&t->remote);
    return status;
}

void backup_lock_end(struct backup_lock *t, const char *text)
{
    int code = 0;

    if (text != NULL) {
        code = set(t, BACKUP_LAST, text);
        if (code == ERR_NO_NODE) code = create(t, BACKUP_LAST, text, false);
    }
    if (code != 0) {
        report_note(t->o->command, "the backup was saved, but %s could not be written: %s",
                    BACKUP_LAST, error_name(code));
    }
    remote_close(&t->remote);
}
