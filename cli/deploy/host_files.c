#include "cli/deploy/host_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/auth/text_file.h"
#include "cli/common/report.h"
#include "cli/deploy/host_ca.h"
#include "cli/deploy/host_contents.h"
#include "cli/deploy/host_data.h"
#include "cli/deploy/nodes.h"
#include "cli/deploy/settings.h"
#include "core/access/closed.h"
#include "core/base/os_file.h"
#include "core/tls/cert_generate.h"

#define STAGED   ".new"
#define PREVIOUS ".previous"

enum {
    PUBLIC = 0644,
    SECRET =
        0640, /* root runs commands from these files, so the account must not own them */
    PRIVATE = 0600,
};

struct host_file {
    struct file_path path;
    mode_t mode;
    bool is_for_server; /* a change needs a restart */
    struct buf content;
};

struct install {
    const struct host *host;
    const struct options *o;
    const struct host_bundle *bundle;
    uid_t uid;
    gid_t gid;
    bool keeps_previous;
    struct host_file *files; /* the configuration is the last */
    size_t count, extras;    /* those from HOST_FILES are the first */
};

/* --- the list --- */

static struct buf *add_file(struct install *in, const char *path, mode_t mode,
                            bool is_for_server)
{
    in->files = mem_grow(in->files, (in->count + 1) * sizeof *in->files);
    struct host_file *f = &in->files[in->count++];

    *f = (struct host_file){ .mode = mode, .is_for_server = is_for_server };
    snprintf(f->path.text, sizeof f->path.text, "%s", path);
    return &f->content;
}

/* OpenSSH rejects a key that belongs to its user and is readable by a group. Both root and the account
 * run the off-site commands. */
static mode_t mode_of(struct bytes content)
{
    const struct bytes label = BYTES_LIT("PRIVATE KEY-----");

    return memmem(content.ptr, content.len, label.ptr, label.len) != NULL ? PRIVATE
                                                                          : SECRET;
}

static void list_files(struct install *in)
{
    const struct host_bundle *b = in->bundle;
    char path[PATH_MAX];

    for (struct reader r = reader_of(buf_bytes(&b->files)); reader_left(&r) > 0;
         in->extras++) {
        const struct bytes name = read_bytes(&r, SIZE_MAX);

        snprintf(path, sizeof path, HOST_FILES "/%.*s", PRINTED(name));
        const bool is_named =
            memmem(b->config.ptr, b->config.len, path, strlen(path)) != NULL;
        const struct bytes content = read_bytes(&r, SIZE_MAX);

        buf_put_bytes_raw(add_file(in, path, mode_of(content), is_named), content);
    }
    host_put_pem(add_file(in, HOST_PEM, PRIVATE, true), b);
    host_put_backup_config(add_file(in, HOST_BACKUP_CONFIG, SECRET, false), b);
    host_put_job_env(add_file(in, HOST_JOB_ENV, SECRET, false), b);
    host_put_job_dropin(add_file(in, HOST_JOB_DROPIN, PUBLIC, false), b);
    host_put_timer_dropin(add_file(in, HOST_TIMER_DROPIN, PUBLIC, false), b);
    host_put_server_dropin(add_file(in, HOST_SERVER_DROPIN, PUBLIC, true), b);
    host_put_config(add_file(in, HOST_CONFIG, PUBLIC, true), b);
}

static void free_files(struct install *in)
{
    for (size_t i = 0; i < in->count; i++) tls_wipe(&in->files[i].content);
    free(in->files);
}

/* --- what is there already --- */

static int refuse_loss(const struct install *in, const char *path, struct bytes line)
{
    report_note(
        in->o->command,
        "%s has `%.*s`, and the bundle does not" NOT_CHANGED
        ". To keep the setting, add it to cluster.conf or HOST.conf, and run `tidelock "
        "deploy update`. To discard it, pass --force",
        path, PRINTED(line));
    return CLI_CONFLICT;
}

static int check_edits(const struct install *in, struct bytes config)
{
    struct settings each = settings_of(config);

    if (host_config_is_unedited(config)) return CLI_OK;
    while (settings_next(&each)) {
        if (!word_is_among(each.at.key, MEMBERSHIP_KEYS) &&
            !settings_contain(buf_bytes(&in->bundle->config), &each.at))
            return refuse_loss(in, HOST_CONFIG, each.line);
    }
    return each.mistake == NULL ? CLI_OK : refuse_loss(in, HOST_CONFIG, each.line);
}

/* Release 0.4.0 kept the directory in backup.env, which HOST_JOB_ENV overrides. */
static int check_backup_env(const struct install *in)
{
    struct buf text = { 0 }, line = { 0 };
    int status = file_read_if_exists(in->o, HOST_ETC "/backup.env", &text);
    const struct bytes folder = settings_find(buf_bytes(&text), "dir");

    if (status == CLI_OK && !file_exists(HOST_JOB_ENV) && folder.len > 0 &&
        !bytes_equal(folder, bytes_str(in->bundle->backups))) {
        buf_printf(&line, "backups = %.*s", PRINTED(folder));
        status = refuse_loss(in, HOST_ETC "/backup.env", buf_bytes(&line));
    }
    buf_fini(&text);
    buf_fini(&line);
    return status;
}

static int check_data_stays(const struct install *in, struct bytes config)
{
    const struct bytes old = settings_find(config, "data");

    if (old.len == 0 || bytes_equal(old, bytes_str(in->bundle->data)) ||
        host_has_data(in->host))
        return CLI_OK;
    report_note(in->o->command,
                "the bundle changes `data` from %.*s to an empty directory" NOT_CHANGED
                ". Stop the server, move its files to %s, and repeat this command",
                PRINTED(old), in->bundle->data);
    return CLI_CONFLICT;
}

static int check_settings(const struct install *in)
{
    struct buf config = { 0 };
    int status = file_read_if_exists(in->o, HOST_CONFIG, &config);

    if (status == CLI_OK) status = check_edits(in, buf_bytes(&config));
    if (status == CLI_OK) status = check_data_stays(in, buf_bytes(&config));
    buf_fini(&config);
    return status == CLI_OK ? check_backup_env(in) : status;
}

/* Rejects the data of an earlier server. If a key is installed, the data belongs to that key. */
static int check_data(const struct install *in)
{
    if (file_exists(HOST_PEM) || file_exists(HOST_CONFIG) || !host_has_data(in->host) ||
        options_given(in->o, FLAG_NO_START) || in->bundle->rebuild[0] != '\0')
        return CLI_OK;
    report_note(
        in->o->command,
        "%s contains the data of an earlier server" NOT_CHANGED
        ". Run `tidelockd set-aside --data %s`, or pass --no-start to keep the data",
        in->bundle->data, in->bundle->data);
    return CLI_CONFLICT;
}

/* --check-config cannot read the state of a running server. With `tls`, the default is closed. */
static int check_access(const struct install *in)
{
    const struct bytes access = settings_find(buf_bytes(&in->bundle->config), "access");
    struct buf mode = { 0 };
    struct probe p;

    if (access.len == 0 || bytes_equal(access, BYTES_LIT("closed")) ||
        in->bundle->rebuild[0] != '\0' || !host_probe(in->host, &p))
        return CLI_OK;
    const bool is_closed = nodes_peek(in->o, CLOSED_NODE, &mode) &&
                           !bytes_equal(buf_bytes(&mode), BYTES_LIT(CLOSED_NO));

    buf_fini(&mode);
    if (!is_closed) return CLI_OK;
    return report_usage(
        in->o->command,
        "this cluster is closed, so the server would not start with `access "
        "= %.*s`" NOT_CHANGED ". Set `access = closed`, and run `tidelock "
        "deploy update`. To open the cluster, first run " CLOSED_HOW_TO_OPEN,
        PRINTED(access));
}

/* The previous settings would not fit data that is moved or rebuilt. */
static bool keeps_data(const struct install *in)
{
    struct buf config = { 0 };
    const bool is_same =
        in->bundle->rebuild[0] == '\0' &&
        file_read_if_exists(in->o, HOST_CONFIG, &config) == CLI_OK &&
        bytes_equal(settings_find(buf_bytes(&config), "data"), bytes_str(in->bundle->data));

    buf_fini(&config);
    return is_same;
}

/* --- directories --- */

/* A new file system contains lost+found. */
static bool is_empty(const char *path)
{
    DIR *dir = opendir(path);
    bool empty = dir != NULL;

    for (const struct dirent *e; empty && (e = readdir(dir)) != NULL;) {
        empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
                strcmp(e->d_name, "lost+found") == 0;
    }
    if (dir != NULL) closedir(dir);
    return empty;
}

/* Never takes a directory from another account: on a shared mount, that account is the
 * server of another host. */
static int make_own_directory(const struct install *in, const char *path)
{
    struct stat s;

    if (stat(path, &s) != 0 && mkdir(path, 0700) != 0 && errno != EEXIST) {
        report_note(in->o->command,
                    "cannot create %s: %s; mount its parent, or create it for the account "
                    "`" DEPLOY_ACCOUNT "`",
                    path, strerror(errno));
        return CLI_FAILED;
    }
    if (stat(path, &s) != 0) return file_fail(in->o, "read", path);
    if (s.st_uid == in->uid) return CLI_OK;
    if (s.st_uid != 0 || !is_empty(path)) {
        report_note(in->o->command,
                    "%s is in use by UID %u, but `" DEPLOY_ACCOUNT
                    "` has UID %u. Hosts that "
                    "share a directory need the same UID; otherwise, change its owner",
                    path, (unsigned) s.st_uid, (unsigned) in->uid);
        return CLI_CONFLICT;
    }
    return chmod(path, 0700) == 0 && chown(path, in->uid, in->gid) == 0
               ? CLI_OK
               : file_fail(in->o, "change the owner of", path);
}

static int make_directories(const struct install *in)
{
    const struct host_bundle *b = in->bundle;
    int status = make_own_directory(in, b->data);

    if (status == CLI_OK) status = make_own_directory(in, b->backups);
    if (status == CLI_OK && b->archive[0] != '\0')
        status = make_own_directory(in, b->archive);
    (void) mkdir("/etc/systemd", 0755);
    (void) mkdir(HOST_UNITS, 0755);
    for (size_t i = 0; i < in->count && status == CLI_OK; i++) {
        struct file_path copy = in->files[i].path;
        const char *folder = dirname(copy.text);

        if (mkdir(folder, 0755) != 0 && errno != EEXIST)
            status = file_fail(in->o, "create", folder);
    }
    return status;
}

/* --- files --- */

static struct file_path with_suffix(const struct host_file *f, const char *suffix)
{
    struct file_path p;

    snprintf(p.text, sizeof p.text, "%.4000s%.16s", f->path.text, suffix);
    return p;
}

static struct file_path staged(const struct host_file *f)
{
    return with_suffix(f, STAGED);
}

static int stage(const struct install *in, const struct host_file *f)
{
    const struct file_path path = staged(f);

    (void) unlink(path.text);
    const int fd = open(path.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, f->mode);

    if (fd < 0) return file_fail(in->o, "create", path.text);
    const bool written =
        (f->mode == PUBLIC || fchown(fd, f->mode == PRIVATE ? in->uid : 0, in->gid) == 0) &&
        os_write_all(fd, buf_bytes(&f->content)) && fsync(fd) == 0;
    const int status = written ? CLI_OK : file_fail(in->o, "write", path.text);

    close(fd);
    return status;
}

/* The data that a rebuild replaces need not fit the configuration. */
static int check_staged(const struct install *in)
{
    const struct file_path none = path_of(in->bundle->data, "none", "");
    const bool is_replaced =
        in->bundle->rebuild[0] != '\0' || host_data_is_obsolete(in->host);
    const int result = HOST_RUN_SERVER(
        in->host, "--check-config", "--config", HOST_CONFIG STAGED, "--tls",
        HOST_PEM STAGED, "--data", is_replaced ? none.text : in->bundle->data);

    if (result != CLI_USAGE) return result;
    return report_usage(
        in->o->command,
        "the server rejects the bundle's settings" NOT_CHANGED
        ". Correct them, run `tidelock deploy update`, and repeat this command");
}

static bool is_installed(const struct host_file *f)
{
    struct stat has, gets;

    return stat(f->path.text, &has) == 0 && stat(staged(f).text, &gets) == 0 &&
           has.st_mode == gets.st_mode && has.st_uid == gets.st_uid &&
           text_file_has(f->path.text, buf_bytes(&f->content));
}

static int publish(const struct install *in, const struct host_file *f)
{
    if (!file_exists(staged(f).text) || is_installed(f)) return CLI_OK;
    const int status = f->is_for_server ? host_mark_unfinished(in->host) : CLI_OK;

    if (status != CLI_OK) return status;
    /* An existing link is older, and stays. The other hosts may no longer trust an old key. */
    if (in->keeps_previous && f->is_for_server && strcmp(f->path.text, HOST_PEM) != 0)
        (void) link(f->path.text, with_suffix(f, PREVIOUS).text);
    return rename(staged(f).text, f->path.text) == 0 && os_sync_folder_of(f->path.text)
               ? CLI_OK
               : file_fail(in->o, "create", f->path.text);
}

/* The configuration may name a new file, which is harmless on its own. */
static int stage_all(const struct install *in)
{
    int status = make_directories(in);

    for (size_t i = 0; i < in->count && status == CLI_OK; i++)
        status = stage(in, &in->files[i]);
    for (size_t i = 0; i < in->extras && status == CLI_OK; i++) {
        if (!file_exists(in->files[i].path.text)) status = publish(in, &in->files[i]);
    }
    return status == CLI_OK ? check_staged(in) : status;
}

static int install_files(const struct install *in)
{
    bool replaces_ca = false;
    int status = host_is_forced(in->host) ? CLI_OK : check_settings(in);

    if (status == CLI_OK) status = host_ca_check(in->host, &replaces_ca);
    if (status == CLI_OK) status = check_data(in);
    if (status == CLI_OK) status = check_access(in);
    if (status == CLI_OK) status = stage_all(in);
    if (status == CLI_OK && !keeps_data(in)) host_files_commit(in->host);
    if (status == CLI_OK && replaces_ca) status = host_ca_advance(in->host);
    for (size_t i = 0; i + 1 < in->count && status == CLI_OK; i++)
        status = publish(in, &in->files[i]);
    if (status == CLI_OK && !options_given(in->o, FLAG_NO_START))
        status = host_data_prepare(in->host, HOST_CONFIG STAGED);
    return status == CLI_OK ? publish(in, &in->files[in->count - 1]) : status;
}

int host_files_install(const struct host *h)
{
    const struct passwd *account = getpwnam(DEPLOY_ACCOUNT);

    if (account == NULL) {
        report_note(h->o.command,
                    "the account `" DEPLOY_ACCOUNT "` does not exist; run the "
                    "release's install.sh, or install the package tidelock-server");
        return CLI_FAILED;
    }
    struct install in = { .host = h,
                          .o = &h->o,
                          .bundle = &h->bundle,
                          .uid = account->pw_uid,
                          .gid = account->pw_gid };
    struct probe p;

    in.keeps_previous = keeps_data(&in) && host_probe(h, &p);
    list_files(&in);
    const int status = install_files(&in);

    for (size_t i = 0; i < in.count; i++) (void) unlink(staged(&in.files[i]).text);
    free_files(&in);
    return status;
}

static bool settle_previous(const struct host *h, bool reverts)
{
    struct install in = { .bundle = &h->bundle };
    bool found = false;

    list_files(&in);
    for (const struct host_file *f = in.files; f < in.files + in.count; f++) {
        const struct file_path previous = with_suffix(f, PREVIOUS);

        if (reverts && rename(previous.text, f->path.text) == 0) found = true;
        (void) unlink(previous.text);
        if (found) (void) os_sync_folder_of(f->path.text);
    }
    free_files(&in);
    return found;
}

bool host_files_revert(const struct host *h)
{
    return settle_previous(h, true);
}

void host_files_commit(const struct host *h)
{
    (void) settle_previous(h, false);
}
