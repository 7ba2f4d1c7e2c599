#include "cli/backup/online_restore.h"

#include <fcntl.h>
#include <stdio.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/confirm.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"

static void on_stat(void *ctx, const msgpack_object *result)
{
    *(uint64_t *) ctx = field_uint(result, "zxid");
}

/* Fails before the backup is read if the cluster is down or the user may not read the subtree.
 * If the subtree does not exist, the cluster's zxid stays unknown, because the user may be
 * unable to read any other node. */
static int examine_cluster(struct online_restore *r)
{
    struct remote remote;
    int code = remote_open(&remote, r->past.o, 0);

    if (code != 0) return ask_fail(r->past.o, code, remote.message);
    r->past.live.zxid = UINT64_MAX;
    code = ask_about(r->past.o, &remote, METHOD_STAT, r->past.top, on_stat,
                     &r->past.live.zxid);
    if (code == ERR_NO_NODE || code == ERR_TOO_LARGE) code = 0;
    const int status = code == 0 ? 0 : ask_fail(r->past.o, code, remote.message);

    if (code == 0) {
        const struct client_server server = client_core_server(remote.connection.core);

        r->past.live.lineage = server.founding;
        r->past.live.recoveries = server.recoveries;
        snprintf(r->live_cluster, sizeof r->live_cluster, "%s",
                 server.cluster != NULL ? server.cluster : "");
    }
    remote_close(&remote);
    return status;
}

static bool has_target(const struct replay_ask *target)
{
    return target->to_zxid != 0 || target->to_time_ms != 0;
}

/* The newest backup probably has the mistake already. */
static int expect_target(const struct online_restore *r, const char *given)
{
    struct stat s;

    if (has_target(&r->past.target) || stat(given, &s) != 0 || !S_ISDIR(s.st_mode))
        return 0;
    return report_usage(
        r->past.o->command,
        "%s is a directory: pass --to-time or --to-zxid, or one of the files "
        "that `tidelock backup list %s` prints",
        given, given);
}

static int choose(struct online_restore *r, const char *given)
{
    struct backup_choice *c = &r->choice;
    struct replay_ask *target = &r->past.target;

    c->o = r->past.o;
    c->target = *target;
    c->cluster = r->live_cluster;
    c->lineage = r->past.live.lineage;
    if (c->lineage != 0) c->recoveries_below = r->past.live.recoveries + 1;
    const int status = backup_choose(c, given);

    offsite_fini(&c->offsite);
    if (target->archive == NULL && has_target(target) && c->offsite.archive[0] != '\0')
        target->archive = c->offsite.archive;
    return status;
}

int online_restore_load(struct online_restore *r, const struct options *o,
                        const char *given, struct bytes top)
{
    r->past.o = o;
    r->past.top = top;
    int status = backup_target_read(o, &r->past.target);

    if (status == 0) status = examine_cluster(r);
    if (status == 0) status = expect_target(r, given);
    if (status == 0) status = choose(r, given);
    if (status != 0) return status;
    status = past_state_load(&r->past, r->choice.path);
    if (status != 0) past_state_fini(&r->past);
    return status;
}

/* If standard input is the backup, the answer comes from the terminal itself. */
int online_restore_confirm(const struct options *o, const char *given)
{
    if (options_given(o, FLAG_YES)) return 0;
    const bool is_piped = strcmp(given, "-") == 0;
    const int fd = is_piped ? open("/dev/tty", O_RDONLY | O_CLOEXEC) : dup(STDIN_FILENO);
    const bool asks = fd >= 0 && isatty(fd) == 1;
    const int status =
        asks ? confirm_ask(o, fd)
             : report_usage(o->command,
                            "nothing was changed: pass --yes to apply the changes");

    if (fd >= 0) close(fd);
    return status;
}
