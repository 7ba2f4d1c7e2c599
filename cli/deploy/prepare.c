/* prepare.c -- `tidelock deploy new`: creates the directory of a cluster (directory.h).
 *
 * The directory is filled under a temporary name and then renamed, so an interrupted command
 * leaves either all files or none. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "cli/auth/access_file.h"
#include "cli/auth/cert.h"
#include "cli/auth/text_file.h"
#include "cli/commands.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/bundle_writer.h"
#include "cli/deploy/first_admin.h"
#include "cli/deploy/steps.h"
#include "core/base/os_file.h"
#include "core/tls/cert_generate.h"

/* Signals wait until the process exits, so that no temporary file with a key remains. */
static void block_signals(void)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
}

static int check_arguments(const struct options *o)
{
    const char *shared = options_text(o, FLAG_SHARED_DIR, NULL);
    int status =
        shared == NULL ? CLI_OK : host_bundle_check_directory(o, "--shared", shared);

    if (!access_name_fits(bytes_str(o->words[0]))) {
        return report_usage(o->command,
                            "the first argument is the cluster's name: 1 to %d letters, "
                            "digits, _ and -, not '%s'",
                            ACCESS_NAME_MAX, o->words[0]);
    }
    for (size_t i = 1; i < o->words_count && status == CLI_OK; i++)
        status = host_list_check(o, i);
    return status;
}

static void put_common(struct buf *text, const struct options *o)
{
    const char *shared = options_text(o, FLAG_SHARED_DIR, NULL);

    buf_put_text(text, "# Settings of all servers. The initial hosts were:");
    for (size_t i = 1; i < o->words_count; i++) buf_printf(text, " %s", o->words[i]);
    buf_printf(text,
               "\ncluster = %s\ndata = /var/lib/tidelock\ntls = " HOST_PEM
               "\naccess = closed\nadmin-ui = all\n",
               o->words[0]);
    if (shared == NULL) {
        buf_put_text(text, "archive = " DEPLOY_ARCHIVE "\nbackups = " DEPLOY_BACKUPS "\n");
    } else {
        buf_printf(text, "archive = %s/archive\nbackups = %s/backups\nshared = yes\n",
                   shared, shared);
    }
}

static int write_access(const struct options *o, const char *folder, struct bytes key)
{
    static struct servers servers;
    struct buf ca = { 0 }, text = { 0 };
    int status = text_file_read(o, path_of(folder, CERT_CA, "").text, &ca);

    servers.count = o->words_count - 1;
    for (size_t i = 0; i < servers.count; i++) {
        snprintf(servers.at[i].host, sizeof servers.at[i].host, "%s", o->words[i + 1]);
        strcpy(servers.at[i].port, SERVER_PORT_DEFAULT);
    }
    user_access_put(&text, &(struct user_access){ .name = BYTES_LIT(FIRST_ADMIN_NAME),
                                                  .cluster = bytes_str(o->words[0]),
                                                  .key = key,
                                                  .ca = buf_bytes(&ca),
                                                  .servers = &servers });
    if (status == CLI_OK) {
        status = text_file_create(o, path_of(folder, DEPLOY_ACCESS_FILE, "").text,
                                  buf_bytes(&text));
    }
    tls_wipe(&text);
    buf_fini(&ca);
    return status;
}

static int write_initial_host(const struct options *o, const char *folder, size_t id,
                              const char *hash)
{
    struct buf text = { 0 };

    buf_printf(&text, HOST_CONF_HEADING "id = %zu\nmembers = ", id);
    for (size_t i = 1; i < o->words_count; i++) {
        buf_printf(&text, "%s%zu=", i > 1 ? ", " : "", i);
        host_put_address(&text, o->words[i], PEER_PORT);
    }
    buf_printf(&text, "\nbootstrap = auto\nadministrator = %s\n", hash);
    const int status =
        text_file_create(o, path_of(folder, o->words[id], ".conf").text, buf_bytes(&text));

    buf_fini(&text);
    return status;
}

static int fill(const struct options *o, const char *folder, struct bytes common)
{
    static struct deploy_dir d;
    char hash[FIRST_ADMIN_HASH_SIZE];
    struct buf key = { 0 };
    int status = cert_make(o, folder, o->words[0], NULL);

    (void) unlink(path_of(folder, CERT_SERVER, "").text); /* each host gets its own */
    first_admin_draw(&key, hash);
    if (status == CLI_OK) status = write_access(o, folder, buf_bytes(&key));
    if (status == CLI_OK)
        status = text_file_create(o, path_of(folder, DIRECTORY_COMMON, "").text, common);
    for (size_t id = 1; id < o->words_count && status == CLI_OK; id++)
        status = write_initial_host(o, folder, id, hash);
    tls_wipe(&key);
    if (status == CLI_OK) status = directory_open(&d, o, folder);
    return status == CLI_OK ? bundle_write_all(&d, NULL) : status;
}

static int report_cannot_create(const struct options *o)
{
    report_note(o->command, "cannot create the directory %s: %s", o->words[0],
                strerror(errno));
    return CLI_FAILED;
}

static int create_folder(const struct options *o, struct bytes common)
{
    char temporary[PATH_MAX];

    block_signals();
    snprintf(temporary, sizeof temporary, "./.%s.XXXXXX", o->words[0]);
    if (mkdtemp(temporary) == NULL) return report_cannot_create(o);
    int status = fill(o, temporary, common);

    if (status == CLI_OK && (rename(temporary, o->words[0]) != 0 || !os_sync_folder(".")))
        status = report_cannot_create(o);
    if (status != CLI_OK) os_remove_tree(temporary);
    return status;
}

/* Succeeds only if the same command created the directory, and its files are still there. */
static int check_existing(const struct options *o, struct bytes common)
{
    const char *folder = o->words[0];
    bool is_same = text_file_has(path_of(folder, DIRECTORY_COMMON, "").text, common) &&
                   access(path_of(folder, DEPLOY_ACCESS_FILE, "").text, F_OK) == 0;

    for (size_t i = 1; i < o->words_count && is_same; i++)
        is_same = access(path_of(folder, o->words[i], ".bundle").text, F_OK) == 0;
    if (is_same) {
        report_note(o->command, "%s is already prepared; nothing was changed", folder);
        return CLI_OK;
    }
    report_note(o->command,
                "%s already exists and will not be overwritten; to add a host to that "
                "cluster, run `tidelock deploy add %s HOST`, or else move it away",
                folder, folder);
    return CLI_CONFLICT;
}

int command_deploy_new(const struct options *o)
{
    struct buf common = { 0 };
    int status = check_arguments(o);

    if (status != CLI_OK) return status;
    put_common(&common, o);
    status = (access(o->words[0], F_OK) == 0 ? check_existing
                                             : create_folder)(o, buf_bytes(&common));
    buf_fini(&common);
    if (status == CLI_OK && o->words_count - 1 < 3)
        report_note(o->command, "a cluster needs three servers to tolerate a failure");
    if (status != CLI_OK) return status;
    return steps_print(o, (struct steps){ &o->words[1], o->words_count - 1, true,
                                          "Keep the directory secret, and keep a copy: "
                                          "every later change and a restore need it.\n" });
}
