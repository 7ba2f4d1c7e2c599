/* change.c -- the `tidelock deploy` commands that change a cluster's directory, and then write its
 * bundles anew. Only those that drop a host, or add one that was removed, contact the cluster. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/backup/choice.h"
#include "cli/commands.h"
#include "cli/common/clock.h"
#include "cli/common/credentials.h"
#include "cli/common/probe.h"
#include "cli/common/report.h"
#include "cli/deploy/apply.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/bundle_writer.h"
#include "cli/deploy/ca.h"
#include "cli/deploy/members.h"
#include "cli/deploy/settings.h"
#include "cli/deploy/steps.h"
#include "core/access/key.h"
#include "core/base/text.h"
#include "core/tls/cert_generate.h"

/* After the initial hosts have changed, a host without data must never create a cluster. */
#define FOUNDING_KEYS "id members bootstrap administrator"

enum { PROBE_MS = 2000 };

static struct deploy_dir dir;

static int open_directory(const struct options *o)
{
    for (size_t i = 1; i < o->words_count; i++) {
        const int status = host_name_check(o, o->words[i]);

        if (status != CLI_OK) return status;
    }
    return directory_open(&dir, o, o->words[0]);
}

static bool has_added_hosts(void)
{
    struct buf members = { 0 };
    size_t initial = 0;

    for (size_t i = 0; i < dir.count; i++)
        initial += directory_put_setting(&members, &dir, dir.hosts[i], "members");
    buf_fini(&members);
    return initial > 0 && initial < dir.count;
}

static int write_bundles(void)
{
    const int status =
        has_added_hosts() ? directory_drop_settings(&dir, FOUNDING_KEYS) : CLI_OK;

    return status == CLI_OK ? bundle_write_all(&dir, NULL) : status;
}

/* Lists `first`, unless it is NULL, before the other hosts. */
static int print_all(const struct options *o, const char *first, const char *advice)
{
    const char *hosts[DIRECTORY_HOSTS_MAX + 1] = { first };
    size_t count = first != NULL;

    for (size_t i = 0; i < dir.count; i++) {
        if (first == NULL || strcmp(dir.hosts[i], first) != 0)
            hosts[count++] = dir.hosts[i];
    }
    return steps_print(o,
                       (struct steps){ .hosts = hosts, .count = count, .advice = advice });
}

static struct options as_administrator(const struct options *o)
{
    static struct file_path access;
    struct options admin = *o;

    if (options_given(o, FLAG_ACCESS)) return admin;
    access = path_of(dir.path, DEPLOY_ACCESS_FILE, "");
    admin.given |= FLAG_BIT(ACCESS);
    admin.text[FLAG_ACCESS] = access.text;
    credentials_take(&admin);
    return admin;
}

static bool was_removed(const struct options *o, const char *host)
{
    struct buf bundle = { 0 };

    (void) file_read_if_exists(o, path_of(dir.path, host, ".bundle").text, &bundle);
    const bool erases = settings_find(buf_bytes(&bundle), "erase").len > 0;

    tls_wipe(&bundle);
    return erases && directory_find(&dir, host) == NULL;
}

static int report_unknown(const struct options *o, const char *host)
{
    report_note(o->command, "%s is not a host of this cluster: %s/%s.conf does not exist",
                host, dir.path, host);
    return CLI_NOT_FOUND;
}

/* --- deploy update and ca --- */

int command_deploy_update(const struct options *o)
{
    int status = open_directory(o);

    if (status == CLI_OK) status = write_bundles();
    return status == CLI_OK ? print_all(o, NULL, NULL) : status;
}

static bool probe_host(const struct options *o, const char *host, struct probe *p)
{
    char address[SERVER_TEXT_MAX];
    struct server server;

    (void) as_administrator(o); /* for its credentials */
    directory_client_of(&dir, host, address);
    return server_parse(bytes_str(address), &server) &&
           probe_ask(p, &server, PROBE_MS) == 0;
}

/* An installation succeeds while its server waits for other hosts. */
static int expect_leader(const struct options *o)
{
    bool responds = false;
    struct probe p;

    for (size_t i = 0; i < dir.count; i++) {
        if (!probe_host(o, dir.hosts[i], &p)) continue;
        if (p.leader != 0) return CLI_OK;
        responds = true;
    }
    if (!responds) return CLI_OK; /* this machine may reach only the port of ssh */
    report_note(o->command,
                "the bundles are installed, but the cluster does not serve: it waits "
                "for the hosts that are named above");
    return CLI_NO_QUORUM;
}

static void put_request(struct buf *text, const char *host)
{
    struct buf bundle = { 0 };

    (void) file_read_if_exists(dir.o, path_of(dir.path, host, ".bundle").text, &bundle);
    for (struct settings each = settings_of(buf_bytes(&bundle)); settings_next(&each);) {
        if (strncmp(each.at.key, "rebuild", strlen("rebuild")) == 0)
            buf_printf(text, "%.*s\n", PRINTED(each.line));
    }
    tls_wipe(&bundle);
}

/* Gives the bundles any later edits, and keeps their request to restore or recover. */
static int update_rebuild(const char *first)
{
    struct buf own = { 0 }, others = { 0 };

    put_request(&own, first);
    for (size_t i = 0; i < dir.count && others.len == 0; i++) {
        if (dir.hosts[i] != first) put_request(&others, dir.hosts[i]);
    }
    const int status = bundle_write_all(
        &dir, &(struct bundle_extras){ first, buf_bytes(&own), buf_bytes(&others) });

    buf_fini(&own);
    buf_fini(&others);
    return status;
}

/* A restore or a recovery goes first. The bundles lose that request once all hosts have had it. */
int command_deploy_apply(const struct options *o)
{
    int status = open_directory(o);
    const char *first = status == CLI_OK ? apply_find_rebuilder(&dir) : NULL;
    const bool rebuilds = first != NULL;

    if (rebuilds) status = update_rebuild(first);
    if (rebuilds && status == CLI_OK) status = apply_bundles(&dir);
    if (status == CLI_OK && (!rebuilds || o->words_count == 1)) {
        status = write_bundles();
        if (status == CLI_OK) status = apply_bundles(&dir);
        if (status == CLI_OK && rebuilds) status = expect_leader(o);
    }
    return status == CLI_OK ? apply_print(&dir) : status;
}

int command_deploy_ca(const struct options *o)
{
    int status = open_directory(o);

    if (status == CLI_OK) status = ca_replace(&dir);
    if (status == CLI_OK) status = write_bundles();
    if (status != CLI_OK) return status;
    return print_all(
        o, NULL,
        "First add ca.pem to every client's access file, with `tidelock cert trust`.\n"
        "Install the bundles at the same time, because each host waits for the others.\n"
        "Afterwards, run `tidelock cert trust --only` on the access files and "
        "admin.access.\n");
}

/* --- deploy add, replace and remove --- */

/* A host can have a name and an address, or addresses in its settings. */
static int expect_unused_peer(const struct options *o, const char *host)
{
    char peer[SERVER_TEXT_MAX], other[SERVER_TEXT_MAX];

    directory_peer_of(&dir, host, peer);
    for (size_t i = 0; i < dir.count && directory_find(&dir, host) == NULL; i++) {
        directory_peer_of(&dir, dir.hosts[i], other);
        if (!item_is_among(bytes_str(peer), bytes_str(other))) continue;
        report_note(o->command, "%s is already the address of the host %s; name a new host",
                    peer, dir.hosts[i]);
        return CLI_CONFLICT;
    }
    return CLI_OK;
}

static int add_host(const struct options *o, const char *host, struct buf *settings)
{
    char peer[SERVER_TEXT_MAX], why[SERVERS_WHY_MAX];
    struct servers servers;
    int status = expect_unused_peer(o, host);

    if (status != CLI_OK) return status;
    if (options_given(o, FLAG_SERVERS) && directory_find(&dir, host) == NULL) {
        if (servers_parse_why(o->servers, &servers, why) != 0)
            return report_usage(o->command, "--servers: %s", why);
        for (size_t i = 0; i < servers.count; i++)
            buf_printf(settings, "%s%s",
                       i > 0 ? ", " : "join = ", server_text(&servers.at[i], peer));
        buf_put_u8(settings, '\n');
    }
    directory_peer_of(&dir, host, peer);
    if (was_removed(o, host)) {
        const struct options admin = as_administrator(o);

        status = members_readmit(&admin, peer);
    }
    return status == CLI_OK ? directory_add(&dir, host, buf_bytes(settings)) : status;
}

static int print_new(const struct options *o, const char *given, const char *advice)
{
    const char *host = directory_find(&dir, given);

    return steps_print(o, (struct steps){ &host, 1, false, advice });
}

int command_deploy_add(const struct options *o)
{
    struct buf settings = { 0 };
    int status = open_directory(o);

    if (status == CLI_OK) status = add_host(o, o->words[1], &settings);
    if (status == CLI_OK) status = write_bundles();
    buf_fini(&settings);
    return status == CLI_OK
               ? print_new(o, o->words[1], "Add the host to your monitoring.\n")
               : status;
}

static int remove_host(const char *given)
{
    char host[HOST_BYTES_MAX + 1];

    snprintf(host, sizeof host, "%s", directory_find(&dir, given));
    const int status = directory_drop_settings(&dir, FOUNDING_KEYS " join");

    return status == CLI_OK ? directory_remove(&dir, host) : status;
}

static void put_replaced_by(struct buf *settings, const char *host)
{
    struct buf peers = { 0 };

    if (directory_put_setting(&peers, &dir, host, "replaces"))
        buf_printf(settings, ", %.*s", PRINTED(buf_bytes(&peers)));
    buf_fini(&peers);
}

/* The old host may never have been installed, so the new one also removes what that would have. */
static int replace_host(const struct options *o, const char *old, const char *fresh)
{
    char peer[SERVER_TEXT_MAX];
    struct buf settings = { 0 };

    directory_peer_of(&dir, directory_find(&dir, old), peer);
    buf_printf(&settings, "replaces = %s", peer);
    put_replaced_by(&settings, directory_find(&dir, old));
    buf_put_u8(&settings, '\n');
    const int status = add_host(o, fresh, &settings);

    buf_fini(&settings);
    return status == CLI_OK ? remove_host(old) : status;
}

/* Only a repetition of the command may name a host that is already listed. */
static int expect_replacement(const struct options *o, const char *old, const char *fresh)
{
    const char *listed = directory_find(&dir, fresh), *known = directory_find(&dir, old);
    char peer[SERVER_TEXT_MAX];
    struct buf peers = { 0 };

    if (known == NULL && (listed == NULL || !was_removed(o, old)))
        return report_unknown(o, old);
    if (listed == NULL) return CLI_OK;
    directory_peer_of(&dir, known != NULL ? known : old, peer);
    (void) directory_put_setting(&peers, &dir, listed, "replaces");
    const bool is_repeated = item_is_among(bytes_str(peer), buf_bytes(&peers));

    buf_fini(&peers);
    if (is_repeated) return CLI_OK;
    report_note(o->command,
                "%s is already a host of this cluster; nothing was changed. Name a new "
                "host, or run `tidelock deploy remove %s %s`",
                listed, dir.path, old);
    return CLI_CONFLICT;
}

int command_deploy_replace(const struct options *o)
{
    const char *old = o->words[1], *fresh = o->words[2];
    int status = open_directory(o);

    if (status != CLI_OK) return status;
    if (host_is_same(old, fresh))
        return report_usage(o->command,
                            "to rebuild a host at its address, install its bundle");
    status = expect_replacement(o, old, fresh);
    if (status == CLI_OK && directory_find(&dir, old) != NULL)
        status = replace_host(o, old, fresh);
    if (status == CLI_OK) status = write_bundles();
    if (status != CLI_OK) return status;
    return print_new(
        o, fresh, "If the old host still exists, install its bundle last, to erase it.\n");
}

/* If no member has the host's address, the host may be a member under another one. */
static int remove_member(const struct options *admin, const char *peer, bool is_host)
{
    struct buf peers = { 0 };
    struct found_member m;
    int status = members_find(admin, peer, &m);

    if (status != CLI_OK) return status;
    if (m.id != 0) return members_remove(admin, peer);
    if (!is_host || options_given(admin, FLAG_FORCE)) return CLI_OK;
    directory_put_peers(&peers, &dir);
    status = members_find_other(admin, buf_bytes(&peers), &m);
    buf_fini(&peers);
    if (status != CLI_OK || m.id == 0) return status;
    report_note(
        admin->command,
        "no member has the address %s, and member %u is not a host of %s; nothing was "
        "changed. See `tidelock member list`, and correct HOST.conf or remove that "
        "member. To leave it in the cluster, pass --force",
        peer, (unsigned) m.id, dir.path);
    return CLI_CONFLICT;
}

int command_deploy_remove(const struct options *o)
{
    char peer[SERVER_TEXT_MAX];
    int status = open_directory(o);

    if (status != CLI_OK) return status;
    const char *host = directory_find(&dir, o->words[1]);
    const struct options admin = as_administrator(o);

    if (host == NULL && !was_removed(o, o->words[1])) return report_unknown(o, o->words[1]);
    directory_peer_of(&dir, host != NULL ? host : o->words[1], peer);
    status = remove_member(&admin, peer, host != NULL);
    if (status == CLI_OK && host != NULL) status = remove_host(host);
    if (status == CLI_OK) status = write_bundles();
    if (status != CLI_OK) return status;
    return steps_print(
        o, (struct steps){ &o->words[1], 1, false,
                           "The server is no longer a member. If its host still "
                           "exists, this bundle erases it.\n" });
}

/* --- deploy restore and recover --- */

static bool is_listed(const struct options *o, const char *host)
{
    for (size_t i = 1; i < o->words_count; i++) {
        if (host_is_same(o->words[i], host)) return true;
    }
    return false;
}

/* The bundle of a host that is dropped erases it. */
static int expect_no_leader(const struct options *o, const char *host)
{
    struct probe p;

    if (!probe_host(o, host, &p) || p.leader == 0) return CLI_OK;
    report_note(
        o->command,
        "the cluster is running on %s; nothing was changed. To test the backups, run "
        "`tidelock backup rehearse` on a host. To replace the cluster, first stop it",
        host);
    return CLI_CONFLICT;
}

/* Makes the command's words the list of hosts. */
static int set_hosts(const struct options *o)
{
    int status = CLI_OK;

    for (size_t i = 1; i < o->words_count && status == CLI_OK; i++)
        status = host_list_check(o, i);
    for (size_t i = 0; i < dir.count && status == CLI_OK; i++) {
        if (!is_listed(o, dir.hosts[i])) status = expect_no_leader(o, dir.hosts[i]);
    }
    for (size_t i = 1; i < o->words_count && status == CLI_OK; i++)
        status = directory_add(&dir, o->words[i], BYTES_LIT(""));
    for (size_t i = dir.count; i-- > 0 && status == CLI_OK;) {
        if (!is_listed(o, dir.hosts[i])) status = remove_host(dir.hosts[i]);
    }
    return status;
}

/* The flags of `tidelockd restore` or `recover`, separated by commas. A recovery accepts only the loss
 * of what no survivor has, so a host with newer writes still refuses to join. */
static void put_flags(struct buf *text, const struct options *o, bool restores)
{
    buf_put_text(text, "rebuild-flags = ");
    if (options_given(o, FLAG_TO_TIME))
        buf_printf(text, "--to-time,%s,", o->text[FLAG_TO_TIME]);
    if (options_given(o, FLAG_TO_ZXID))
        buf_printf(text, "--to-zxid,%" PRIu64 ",", o->number[FLAG_TO_ZXID]);
    if (options_given(o, FLAG_SKIP_IDS))
        buf_printf(text, "--skip-ids,%" PRIu64 ",", o->number[FLAG_SKIP_IDS]);
    if (options_given(o, FLAG_ACCEPT_LOSS) && restores)
        buf_put_text(text, "--accept-loss,");
    if (options_given(o, FLAG_FORCE)) buf_put_text(text, "--force-new-cluster,");
    buf_put_u8(text, '\n');
}

static void put_hosts(struct buf *text, const char *first)
{
    buf_printf(text, "rebuild-hosts = %s", first);
    for (size_t i = 0; i < dir.count; i++) {
        if (strcmp(dir.hosts[i], first) != 0) buf_printf(text, " %s", dir.hosts[i]);
    }
    buf_put_u8(text, '\n');
}

/* The operator needs this key to finish the procedure, so it is not suspended like the others. */
static void put_own_key(struct buf *text, const struct options *o)
{
    struct buf access = { 0 };
    struct access_key key;

    (void) file_read_if_exists(o, path_of(dir.path, DEPLOY_ACCESS_FILE, "").text, &access);
    if (key_read(settings_find(buf_bytes(&access), "key"), &key))
        buf_printf(text, "rebuild-key = %" PRIu64 "\n", key.number);
    explicit_bzero(&key, sizeof key);
    tls_wipe(&access);
}

/* Puts the directory's earlier requests into the bundle, and adds this one to them. */
static int record_request(struct buf *text, const struct options *o, uint64_t id)
{
    enum { IDS_BYTES_MAX = 4000 };
    const struct file_path path = path_of(dir.path, "rebuilds", "");
    struct buf old = { 0 }, ids = { 0 };
    int status = file_read_if_exists(o, path.text, &old);
    struct bytes rest = buf_bytes(&old), earlier = text_line(&rest);

    if (earlier.len > IDS_BYTES_MAX) earlier.len = IDS_BYTES_MAX;
    buf_printf(&ids, "%" PRIu64 " %.*s\n", id, PRINTED(earlier));
    if (earlier.len > 0) buf_printf(text, "rebuild-earlier = %.*s\n", PRINTED(earlier));
    if (status == CLI_OK) status = file_store(o, path.text, buf_bytes(&ids));
    buf_fini(&old);
    buf_fini(&ids);
    return status;
}

static int write_rebuild(const struct options *o, const char *kind, const char *first)
{
    char address[SERVER_TEXT_MAX];
    struct buf texts[2] = { 0 };
    const uint64_t id = clock_utc_ms();

    directory_client_of(&dir, first, address);
    for (size_t i = 0; i < 2; i++) {
        buf_printf(&texts[i], "rebuild = %s\nrebuild-id = %" PRIu64 "\nrebuild-on = %s\n",
                   i == 0 ? kind : "join", id, address);
        if (options_given(o, FLAG_RESTORE_FROM))
            buf_printf(&texts[i], "rebuild-from = \"%s\"\n", o->text[FLAG_RESTORE_FROM]);
        put_flags(&texts[i], o, strcmp(kind, "restore") == 0);
    }
    put_hosts(&texts[0], first);
    put_own_key(&texts[0], o);
    int status = record_request(&texts[0], o, id);
    const struct bundle_extras extras = { first, buf_bytes(&texts[0]),
                                          buf_bytes(&texts[1]) };

    if (status == CLI_OK) status = bundle_write_all(&dir, &extras);
    buf_fini(&texts[0]);
    buf_fini(&texts[1]);
    return status;
}

static int rebuild(const struct options *o, const char *kind, bool sets_hosts)
{
    int status = sets_hosts ? set_hosts(o) : CLI_OK;

    if (status == CLI_OK)
        status = directory_drop_settings(&dir, FOUNDING_KEYS " join replaces");
    if (status != CLI_OK) return status;
    if (dir.count == 0)
        return report_usage(o->command, "%s lists no hosts: name them", dir.path);
    const char *first =
        o->words_count > 1 ? directory_find(&dir, o->words[1]) : dir.hosts[0];

    status = write_rebuild(o, kind, first);
    if (status != CLI_OK) return status;
    return print_all(o, first,
                     "The first host rebuilds the cluster, so begin with its bundle.\n");
}

int command_deploy_restore(const struct options *o)
{
    const char *from = options_text(o, FLAG_RESTORE_FROM, "/");
    struct replay_ask target = { 0 };
    int status = backup_target_read(o, &target);

    if (status != CLI_OK) return status;
    if (from[0] != '/' || strpbrk(from, "\"\r\n") != NULL)
        return report_usage(o->command, "--from must be a full path on the first host");
    status = open_directory(o);
    return status == CLI_OK ? rebuild(o, "restore", o->words_count > 1) : status;
}

static int expect_newest(const struct options *o, const char *survivor)
{
    struct probe own, other;

    if (!probe_host(o, survivor, &own)) return CLI_OK;
    for (size_t i = 0; i < dir.count; i++) {
        if (!probe_host(o, dir.hosts[i], &other) || other.leader != 0 ||
            dir.hosts[i] == survivor || other.zxid <= own.zxid)
            continue;
        report_note(o->command,
                    "%s has newer writes than %s; nothing was changed. Name that host as "
                    "the survivor, or stop it",
                    dir.hosts[i], survivor);
        return CLI_CONFLICT;
    }
    return CLI_OK;
}

int command_deploy_recover(const struct options *o)
{
    int status = open_directory(o);

    if (status != CLI_OK) return status;
    const char *survivor = directory_find(&dir, o->words[1]);

    if (survivor == NULL) return report_unknown(o, o->words[1]);
    if (!options_given(o, FLAG_ACCEPT_LOSS)) {
        return report_usage(o->command,
                            "a recovery loses the acknowledged writes that %s has not "
                            "received. If no majority can return, pass --accept-loss",
                            survivor);
    }
    status = expect_newest(o, survivor);
    return status == CLI_OK ? rebuild(o, "recover", o->words_count > 2) : status;
}
