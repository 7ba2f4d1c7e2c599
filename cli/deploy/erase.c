/* erase.c -- erases a host that was removed from its cluster.
 *
 * The bundle must name the installed server, so it cannot erase another host. The cluster must
 * confirm the removal, so an old bundle cannot erase a host that was added again.
 * The certificate is deleted last, so an interrupted command can still ask. */
#include <errno.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "cli/common/program.h"
#include "cli/common/report.h"
#include "cli/deploy/host.h"
#include "cli/deploy/members.h"
#include "cli/deploy/settings.h"
#include "core/base/os_file.h"

/* Without a configuration, an installation or an erasure was interrupted. Nothing then shows whose
 * data the host has. */
static int expect_own_bundle(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;
    char peer[SERVER_TEXT_MAX];
    struct buf config = { 0 };
    const int status = file_read_if_exists(&h->o, HOST_CONFIG, &config);

    settings_peer(buf_bytes(&config), peer);
    const bool is_own = config.len == 0
                            ? !host_has_data(h)
                            : strcasecmp(peer, b->peer) == 0 &&
                                  bytes_equal(settings_find(buf_bytes(&config), "data"),
                                              bytes_str(b->data));

    buf_fini(&config);
    if (status != CLI_OK || is_own) return status;
    report_note(h->o.command,
                "this bundle erases the server %s with the data in %s, but " HOST_CONFIG
                " does not describe that server" NOT_CHANGED
                ". Install the bundle on the removed host",
                b->peer, b->data);
    return CLI_CONFLICT;
}

static int expect_removed(const struct host *h)
{
    struct options others = h->o;
    struct found_member m;

    others.servers = h->bundle.join;
    others.timeout_ms = (uint32_t) options_number(&h->o, FLAG_TIMEOUT, 10000);
    const int status = members_find(&others, h->bundle.peer, &m);

    if (status != CLI_OK) {
        report_note(h->o.command,
                    "the cluster did not confirm that this host was removed" NOT_CHANGED
                    ". To erase it anyway, pass --force");
        return status;
    }
    if (m.id == 0) return CLI_OK;
    report_note(h->o.command, "this host is still a member" NOT_CHANGED
                              ". First install the bundle of the "
                              "host that replaces it, or run `tidelock deploy remove`");
    return CLI_CONFLICT;
}

/* Each backup is taken by one host only, so no other copy may exist. Other hosts may use a directory
 * that the operator has chosen, linked or mounted. rmdir() fails with another error for a link or a
 * mount. */
static void erase_if_local(const struct host *h, const char *path, const char *usual)
{
    if (!file_exists(path)) return;
    if (strcmp(path, usual) != 0 || (rmdir(path) != 0 && errno != ENOTEMPTY)) {
        report_note(h->o.command, "%s was kept, because other hosts may share it", path);
    } else if (options_given(&h->o, FLAG_ACCEPT_LOSS)) {
        os_remove_tree(path);
    } else if (file_exists(path)) {
        report_note(h->o.command,
                    "%s was kept, because its files may be the only copies. They contain "
                    "the cluster's data: move or delete them before you give up the host",
                    path);
    }
}

static void erase_directories(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;
    struct file_path member;

    snprintf(member.text, sizeof member.text, "%.3000s.member", b->data);
    os_remove_tree(b->data);
    os_remove_tree(member.text);
    erase_if_local(h, b->backups, DEPLOY_BACKUPS);
    erase_if_local(h, b->archive, DEPLOY_ARCHIVE);
}

static int disable_units(const struct host *h)
{
    if (h->has_systemd && (PROGRAM_RUN("systemctl", "disable", "--now", "--quiet",
                                       "tidelockd.service", "tidelock-backup.timer") != 0 ||
                           PROGRAM_RUN("systemctl", "stop", "tidelock-backup.service",
                                       "tidelock-upload.service") != 0)) {
        report_note(h->o.command, "systemctl could not disable the units");
        return CLI_FAILED;
    }
    const int status = host_stop_server(h);

    /* A removed server has exited with status 1. With a pattern, no unit needs to be loaded. */
    if (h->has_systemd)
        (void) PROGRAM_RUN("systemctl", "reset-failed", "tidelock*.service");
    return status;
}

int host_erase(struct host *h)
{
    static const char *const own[] = { HOST_SERVER_DROPIN, HOST_TIMER_DROPIN,
                                       HOST_JOB_DROPIN,    HOST_CONFIG,
                                       HOST_BACKUP_CONFIG, HOST_JOB_ENV,
                                       HOST_FILES,         HOST_ETC };
    const struct host_bundle *b = &h->bundle;

    if (!file_exists(HOST_PEM) && !file_exists(HOST_CONFIG)) return CLI_OK;
    int status = expect_own_bundle(h);

    if (status == CLI_OK && !host_is_forced(h)) status = expect_removed(h);
    if (status == CLI_OK) status = disable_units(h);
    if (status != CLI_OK) return status;
    if (file_exists(HOST_CONFIG)) erase_directories(h);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) os_remove_tree(own[i]);
    if (!host_has_data(h) && !file_exists(HOST_PEM)) return CLI_OK;
    report_note(h->o.command, "cannot delete all files in %s and " HOST_ETC, b->data);
    return CLI_FAILED;
}
