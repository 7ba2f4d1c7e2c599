#include "cli/deploy/host_data.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/backup/choice.h"
#include "cli/common/report.h"
#include "cli/deploy/rebuild_point.h"
#include "cli/deploy/settings.h"
#include "core/base/os_file.h"
#include "core/base/text.h"

#define RESTORE_CONFIG HOST_ETC "/restore.conf"
/* In the data directory. A restore fills it before the old data is moved. */
#define RESTORING "restoring"

enum { WORDS_MAX = 24 };

/* --- the other hosts --- */

static bool awaits_hosts(const char *address)
{
    struct buf peers = { 0 };

    host_put_awaited(address, &peers);
    const bool awaits = peers.len > 0;

    buf_fini(&peers);
    return awaits;
}

/* `addresses` is the value of `join` or `members`. Appends why each host is of no use to `why`. A host
 * that is about to join passes `why`, and can also use a restored server that waits for it. */
static bool find_cluster(const char *addresses, struct buf *why)
{
    char text[SERVER_TEXT_MAX];
    struct probe p;

    if (why != NULL) buf_clear(why);
    for (struct bytes rest = bytes_str(addresses); host_next_address(&rest, text);) {
        const bool responds = host_probe_other(bytes_str(text), HOST_PEM, &p);

        if (responds && (p.leader != 0 || (why != NULL && awaits_hosts(text)))) return true;
        if (why != NULL)
            buf_printf(why, "%s%s: %s", why->len > 0 ? "; " : "", text,
                       responds ? "no leader" : p.why);
    }
    return false;
}

static int expect_cluster(const struct host *h, const char *addresses, bool waits)
{
    struct buf why = { 0 };
    bool found = find_cluster(addresses, &why);

    if (!found && waits)
        report_note(h->o.command, "waiting for %s to rebuild the cluster", addresses);
    while (!found && waits && host_may_wait(h)) found = find_cluster(addresses, &why);
    if (!found) {
        report_note(
            h->o.command,
            "this server cannot join, because no host with a leader accepts it (%.*s). "
            "Start the other hosts, and repeat this command. After a TLS error, check that "
            "the bundle is from the current CA. If all hosts were lost, run `tidelock "
            "deploy "
            "restore`",
            PRINTED(why));
    }
    buf_fini(&why);
    return found ? CLI_OK : CLI_UNREACHABLE;
}

/* --- a new cluster --- */

/* Common tools fail to list a location until it has a file. The job's account creates it if it can,
 * because the location may be a directory, which the job must be able to write. */
static int list_new_location(const struct host *h, struct offsite *offsite)
{
    const struct offsite_run as_root = offsite_run_begin(&h->o, NULL);
    const struct file_path note = path_of(h->bundle.backups, "tidelock.txt", "");
    struct offsite_run as_job = as_root;

    if (offsite_list(offsite, &as_root) == CLI_OK) return CLI_OK;
    report_note(h->o.command, "uploading a small file, in case the location is new");
    as_job.account = getpwnam(DEPLOY_ACCOUNT);
    if (file_store(&h->o, note.text, BYTES_LIT("Backups of Tidelock\n")) == CLI_OK &&
        offsite_run_overwrite(&as_job, h->bundle.upload, note.text) != CLI_OK)
        (void) offsite_run_overwrite(&as_root, h->bundle.upload, note.text);
    (void) unlink(note.text);
    return offsite_list(offsite, &as_root);
}

static int find_backups(const struct host *h, bool *found)
{
    struct offsite offsite;
    struct catalog local;

    if (!catalog_read(&local, h->bundle.backups))
        return file_fail(&h->o, "read", h->bundle.backups);
    for (size_t i = 0; i < local.count; i++)
        *found |= strcmp(local.at[i].cluster, h->bundle.cluster) == 0;
    free(local.at);
    offsite_init(&offsite, h->bundle.backups);
    const int status = offsite_is_set(&offsite) ? list_new_location(h, &offsite) : CLI_OK;

    *found |= offsite_count(&offsite) > 0;
    offsite_fini(&offsite);
    return status;
}

static bool has_joined(const struct host *h)
{
    static const char unjoined[] = "\njoined = no\n";
    struct buf identity = { 0 };

    (void) file_read_if_exists(&h->o, path_of(h->bundle.data, "identity", "").text,
                               &identity);
    const bool joined = identity.len > 0 && memmem(identity.ptr, identity.len, unjoined,
                                                   strlen(unjoined)) == NULL;

    buf_fini(&identity);
    return joined;
}

/* A server reads the file only at its start. */
static int permit_creation(const struct host *h)
{
    const struct file_path path = path_of(h->bundle.data, HOST_MAY_CREATE, "");
    const int status = file_exists(path.text) ? CLI_OK : host_mark_unfinished(h);

    return status == CLI_OK ? file_store(&h->o, path.text, BYTES_LIT("\n")) : status;
}

static int expect_first_start(const struct host *h)
{
    bool has_backups = false;

    if (find_cluster(h->bundle.members, NULL)) return CLI_OK;
    const int status = host_is_forced(h) ? CLI_OK : find_backups(h, &has_backups);

    if (status != CLI_OK) return status;
    if (!has_backups) return permit_creation(h);
    report_note(h->o.command,
                "the server was not started: there are backups of the cluster %s, and this "
                "bundle would create an empty one. Start the other hosts, or run `tidelock "
                "deploy restore`. To begin without data, pass --force",
                h->bundle.cluster);
    return CLI_CONFLICT;
}

static void put_settings(struct buf *text, struct bytes config, bool of_membership)
{
    for (struct settings each = settings_of(config); settings_next(&each);) {
        if (word_is_among(each.at.key, MEMBERSHIP_KEYS) == of_membership)
            buf_printf(text, "%.*s\n", PRINTED(each.line));
    }
}

int host_data_keep_founding(struct host *h)
{
    struct host_bundle *b = &h->bundle;
    struct buf installed = { 0 }, config = { 0 };
    struct probe p;

    if (b->join[0] == '\0' || b->rebuild[0] != '\0' || !host_has_data(h) ||
        (host_probe(h, &p) && p.members_count > 1))
        return CLI_OK;
    const int status = file_read_if_exists(&h->o, HOST_CONFIG, &installed);
    const struct bytes members = settings_find(buf_bytes(&installed), "members");

    if (members.len > 0 && memchr(members.ptr, ',', members.len) == NULL) {
        put_settings(&config, buf_bytes(&b->config), false);
        put_settings(&config, buf_bytes(&installed), true);
        buf_fini(&b->config);
        b->config = config;
    }
    buf_fini(&installed);
    return status;
}

/* --- rebuilding --- */

struct words {
    const char *at[WORDS_MAX]; /* the first is for the program */
    size_t count;
    char flags[HOST_BUNDLE_VALUE_MAX];
};

static void add_word(struct words *w, const char *word)
{
    if (w->count < WORDS_MAX - 2) w->at[++w->count] = word;
}

static void begin_words(struct words *w, const struct host *h, const char *config)
{
    char *rest = NULL;

    *w = (struct words){ 0 };
    add_word(w, h->bundle.rebuild);
    add_word(w, "--config");
    add_word(w, config);
    memcpy(w->flags, h->bundle.rebuild_flags, sizeof w->flags);
    for (char *flag = strtok_r(w->flags, ",", &rest); flag != NULL;
         flag = strtok_r(NULL, ",", &rest))
        add_word(w, flag);
}

static int refuse_later_writes(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;

    report_note(
        h->o.command,
        "this host has writes that the rebuilt cluster would lack; its data was not "
        "changed. To keep them, run `systemctl stop tidelockd` on all hosts, and "
        "then `tidelock deploy recover %s %s --accept-loss`. To discard them, repeat "
        "this command with --accept-loss",
        b->cluster, b->host[0] != '\0' ? b->host : "THIS_HOST");
    return CLI_CONFLICT;
}

static bool guards_data(const struct host *h)
{
    return host_has_data(h) && !options_given(&h->o, FLAG_ACCEPT_LOSS);
}

static int set_aside(const struct host *h, uint64_t point)
{
    char zxid[24];
    int status = host_stop_server(h);

    if (status != CLI_OK) return status;
    if (point == REBUILD_POINT_ANY || !guards_data(h))
        return HOST_RUN_SERVER(h, "set-aside", "--data", h->bundle.data);
    snprintf(zxid, sizeof zxid, "%" PRIu64, point);
    status = HOST_RUN_SERVER(h, "set-aside", "--data", h->bundle.data, "--max-zxid", zxid);
    return status == HOST_HAS_LATER_WRITES ? refuse_later_writes(h) : status;
}

static int join(const struct host *h)
{
    uint64_t point = REBUILD_POINT_ANY;
    int status = expect_cluster(h, h->bundle.rebuild_on, true);

    if (status == CLI_OK && guards_data(h)) status = rebuild_point_fetch(h, &point);
    return status == CLI_OK ? set_aside(h, point) : status;
}

static struct replay_ask target_of(const struct words *w)
{
    struct replay_ask target = { 0 };

    for (size_t i = 1; i <= w->count; i++) {
        target.accepts_loss |= strcmp(w->at[i], "--accept-loss") == 0;
        if (i == w->count) break;
        if (strcmp(w->at[i], "--to-time") == 0)
            (void) replay_parse_time(w->at[i + 1], &target.to_time_ms);
        if (strcmp(w->at[i], "--to-zxid") == 0)
            target.to_zxid = strtoull(w->at[i + 1], NULL, 10);
    }
    return target;
}

/* A restored server is the first member of its cluster. At its start, it then ignores `join`. */
static int write_restore_config(const struct host *h)
{
    struct buf text = { 0 };

    buf_put_text(&text, "id = 1\n");
    for (struct settings each = settings_of(buf_bytes(&h->bundle.config));
         settings_next(&each);) {
        if (!word_is_among(each.at.key, MEMBERSHIP_KEYS " learner"))
            buf_printf(&text, "%.*s\n", PRINTED(each.line));
    }
    const int status = file_store(&h->o, RESTORE_CONFIG, buf_bytes(&text));

    buf_fini(&text);
    return status;
}

/* It gets the owner of the data directory, which `tidelockd restore` gives to the files. */
static int make_staging(const struct host *h, const char *staging)
{
    struct stat data;

    os_remove_tree(staging);
    return stat(h->bundle.data, &data) == 0 && mkdir(staging, 0700) == 0 &&
                   lchown(staging, data.st_uid, data.st_gid) == 0
               ? CLI_OK
               : file_fail(&h->o, "create", staging);
}

static bool move_up(const char *staging, const char *data, const char *name)
{
    return rename(path_of(staging, name, "").text, path_of(data, name, "").text) == 0;
}

/* The identity comes last, because no server starts from files without one. */
static int publish_staging(const struct host *h, const char *staging)
{
    const char *data = h->bundle.data;
    struct dirent **files;
    const int count = scandir(staging, &files, NULL, NULL);
    bool moved = count >= 0;

    for (int i = 0; i < count; i++) {
        if (moved && !word_is_among(files[i]->d_name, ". .. lock identity"))
            moved = move_up(staging, data, files[i]->d_name);
        free(files[i]);
    }
    if (count >= 0) free(files);
    return moved && os_sync_folder(data) && move_up(staging, data, "identity") &&
                   os_sync_folder(data)
               ? CLI_OK
               : file_fail(&h->o, "move the files of", staging);
}

static void put_restore_command(struct buf *text, const struct host_bundle *b,
                                struct bytes first)
{
    buf_printf(text, "tidelock deploy restore %s %.*s", b->cluster, PRINTED(first));
    for (struct bytes rest = bytes_str(b->rebuild_hosts); rest.len > 0;) {
        const struct bytes host = bytes_cut(&rest, ' ');

        if (!bytes_equal(host, first)) buf_printf(text, " %.*s", PRINTED(host));
    }
    for (struct bytes rest = bytes_str(b->rebuild_flags); rest.len > 0;) {
        const struct bytes word = bytes_cut(&rest, ',');

        if (bytes_equal(word, BYTES_LIT("--force-new-cluster")))
            buf_put_text(text, " --force");
        else
            buf_printf(text, memchr(word.ptr, ' ', word.len) ? " '%.*s'" : " %.*s",
                       PRINTED(word));
    }
}

/* Unless they share a directory, the hosts have different backups and archives. */
static void report_not_restored(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;
    struct bytes others = bytes_str(b->rebuild_hosts);

    report_note(h->o.command,
                "the cluster was not restored. To choose another backup or to "
                "pass a flag, run `tidelock deploy restore` again");
    (void) bytes_cut(&others, ' ');
    while (others.len > 0 && b->rebuild_from[0] == '\0' && strcmp(b->shared, "yes") != 0) {
        const struct bytes host = bytes_cut(&others, ' ');
        struct buf command = { 0 };

        put_restore_command(&command, b, host);
        report_note(h->o.command, "to use the backups of %.*s, run `%.*s`", PRINTED(host),
                    PRINTED(buf_bytes(&command)));
        buf_fini(&command);
    }
}

static int restore_into(const struct host *h, const char *staging)
{
    const struct host_bundle *b = &h->bundle;
    static struct backup_choice c;
    struct words w;

    begin_words(&w, h, RESTORE_CONFIG);
    c = (struct backup_choice){ .o = &h->o,
                                .target = target_of(&w),
                                .cluster = b->cluster,
                                .needs_offsite = true,
                                .rebuilds = b->rebuild_earlier };
    int status =
        backup_choose(&c, b->rebuild_from[0] != '\0' ? b->rebuild_from : b->backups);

    add_word(&w, "--data");
    add_word(&w, staging);
    add_word(&w, "--from");
    add_word(&w, c.path);
    offsite_fini(&c.offsite);
    if (status == CLI_OK && access(c.path, R_OK) != 0)
        status = file_fail(&h->o, "read", c.path);
    if (status == CLI_OK) status = write_restore_config(h);
    if (status == CLI_OK) status = host_stop_server(h); /* which completes the archive */
    if (status == CLI_OK) status = make_staging(h, staging);
    if (status == CLI_OK) status = host_run_server(h, w.at);
    (void) unlink(RESTORE_CONFIG);
    if (status != CLI_OK) report_not_restored(h);
    return status;
}

static int restore(const struct host *h)
{
    const struct file_path staging = path_of(h->bundle.data, RESTORING, "");
    uint64_t point;
    int status = restore_into(h, staging.text);

    if (status == CLI_OK) status = rebuild_point_read(h, staging.text, &point);
    if (status == CLI_OK) status = set_aside(h, point);
    if (status == CLI_OK) status = publish_staging(h, staging.text);
    os_remove_tree(staging.text);
    return status;
}

static int recover(const struct host *h, const char *config)
{
    const int status = host_stop_server(h);
    struct words w;

    begin_words(&w, h, config);
    add_word(&w, "--i-lost-the-majority");
    return status == CLI_OK ? host_run_server(h, w.at) : status;
}

static int refuse_running(const struct host *h)
{
    report_note(
        h->o.command,
        "this bundle rebuilds a cluster that is running; its data was not changed. To "
        "discard the cluster's state, first run `systemctl stop tidelockd` on all hosts. "
        "Otherwise, get ordinary bundles from `tidelock deploy update`");
    return CLI_CONFLICT;
}

static int carry_out(const struct host *h, const char *config)
{
    const struct host_bundle *b = &h->bundle;

    if (strcmp(b->rebuild, "join") == 0) return join(h);
    if (find_cluster(b->join, NULL)) return refuse_running(h);
    return strcmp(b->rebuild, "recover") == 0 ? recover(h, config) : restore(h);
}

static int rebuild(const struct host *h, const char *config)
{
    struct probe local;

    if (host_probe(h, &local) && local.leader != 0) return refuse_running(h);
    const int status = carry_out(h, config);

    return status == CLI_OK ? rebuild_request_record(h) : status;
}

bool host_data_is_obsolete(const struct host *h)
{
    return file_exists(path_of(h->bundle.data, HOST_OBSOLETE, "").text);
}

static int rejoin(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;
    const int status = expect_cluster(h, b->join[0] != '\0' ? b->join : b->members, false);

    return status == CLI_OK ? set_aside(h, rebuild_point_of_others(h)) : status;
}

int host_data_prepare(const struct host *h, const char *config)
{
    const struct host_bundle *b = &h->bundle;

    if (b->rebuild[0] != '\0' && !rebuild_request_is_used(h)) return rebuild(h, config);
    if (b->rebuild[0] != '\0')
        report_note(h->o.command, "this bundle's restore or recovery is not done again");
    if (host_data_is_obsolete(h)) return rejoin(h);
    if (b->join[0] == '\0' && !has_joined(h)) return expect_first_start(h);
    if (host_has_data(h)) return CLI_OK;
    return host_is_forced(h) ? CLI_OK : expect_cluster(h, b->join, false);
}
