#include "cli/deploy/host_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/auth/text_file.h"
#include "cli/common/report.h"
#include "cli/deploy/program.h"
#include "core/base/os_file.h"
#include "core/tls/cert_generate.h"

#define UNITS       "/etc/systemd/system"
#define SERVER_UNIT UNITS "/tidelockd.service.d"
#define TIMER_UNIT  UNITS "/tidelock-backup.timer.d"
#define STAGED      ".new"
#define NOT_CHANGED "; nothing was changed"

/* The files get their final names in this order. */
enum { FILE_PEM, FILE_BACKUP, FILE_SERVER_UNIT, FILE_TIMER, FILE_CONFIG, FILES };

static const char *const paths[FILES] = { DEPLOY_PEM, DEPLOY_ETC "/backup.env",
                                          SERVER_UNIT "/deploy.conf",
                                          TIMER_UNIT "/deploy.conf", DEPLOY_CONFIG };

struct install {
    const struct options *o;
    const struct host_bundle *bundle;
    uid_t uid;
    gid_t gid;
    struct buf content[FILES]; /* empty: the file is not needed */
    bool is_missing[FILES];
};

static int fail(const struct install *in, const char *action, const char *path)
{
    report_note(in->o->command, "cannot %s %s: %s", action, path, strerror(errno));
    return CLI_FAILED;
}

/* --- the content --- */

static void put_server_unit(struct buf *text, const struct host_bundle *b)
{
    buf_printf(text,
               "[Unit]\nRequiresMountsFor=%s\nAfter=remote-fs.target\n\n"
               "[Service]\nReadWritePaths=%s\n",
               b->data, b->data);
    /* The minus sign lets the server start while the archive is not mounted. */
    if (b->archive[0] != '\0') buf_printf(text, "ReadWritePaths=-%s\n", b->archive);
}

static void put_contents(struct install *in)
{
    const struct host_bundle *b = in->bundle;

    buf_put_bytes_raw(&in->content[FILE_PEM], buf_bytes(&b->pem));
    buf_put_bytes_raw(&in->content[FILE_CONFIG], buf_bytes(&b->config));
    buf_printf(&in->content[FILE_BACKUP], "TIDELOCK_SERVERS=unix:%s/admin.sock\nDIR=%s\n",
               b->data, b->backups);
    if (b->archive[0] != '\0')
        buf_printf(&in->content[FILE_BACKUP], "MORE=--archive %s\n", b->archive);
    put_server_unit(&in->content[FILE_SERVER_UNIT], b);
    if (strcmp(b->shared, "yes") == 0) return;
    buf_put_text(
        &in->content[FILE_TIMER],
        "# Of jobs that overlap, only one saves a backup. With this delay, each host\n"
        "# saves its own backups, and so prunes its own archive.\n"
        "[Timer]\nRandomizedDelaySec=10min\n");
}

/* --- what is there already --- */

static int check_file(struct install *in, int file)
{
    struct stat s;

    if (in->content[file].len == 0) return CLI_OK;
    in->is_missing[file] = lstat(paths[file], &s) != 0;
    if (in->is_missing[file] || text_file_has(paths[file], buf_bytes(&in->content[file])))
        return CLI_OK;
    report_note(in->o->command,
                "%s exists and differs from the bundle" NOT_CHANGED
                ". To install the bundle's version, move the file away",
                paths[file]);
    return CLI_CONFLICT;
}

/* Rejects the data of an earlier server. If the bundle's own key is already installed, the data
 * belongs to this bundle. */
static int check_data(const struct install *in)
{
    char identity[HOST_BUNDLE_VALUE_MAX + 16];

    snprintf(identity, sizeof identity, "%s/identity", in->bundle->data);
    if (!in->is_missing[FILE_PEM] || options_given(in->o, FLAG_NO_START) ||
        access(identity, F_OK) != 0) {
        return CLI_OK;
    }
    report_note(
        in->o->command,
        "%s contains the data of an earlier server" NOT_CHANGED
        ". Run `tidelockd set-aside --data %s`, or pass --no-start to keep the data",
        in->bundle->data, in->bundle->data);
    return CLI_CONFLICT;
}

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

/* --- directories --- */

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
    if (stat(path, &s) != 0) return fail(in, "read", path);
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
               : fail(in, "change the owner of", path);
}

static int make_directories(const struct install *in)
{
    const struct host_bundle *b = in->bundle;
    const char *const units[] = { "/etc/systemd", UNITS, SERVER_UNIT, TIMER_UNIT };
    int status = make_own_directory(in, b->data);

    if (status == CLI_OK) status = make_own_directory(in, b->backups);
    if (status == CLI_OK && b->archive[0] != '\0')
        status = make_own_directory(in, b->archive);
    for (size_t i = 0; i < sizeof units / sizeof units[0] && status == CLI_OK; i++) {
        if (mkdir(units[i], 0755) != 0 && errno != EEXIST)
            status = fail(in, "create", units[i]);
    }
    return status;
}

/* --- files --- */

struct staged_path {
    char text[128];
};

static struct staged_path staged(int file)
{
    struct staged_path p;

    snprintf(p.text, sizeof p.text, "%s" STAGED, paths[file]);
    return p;
}

static int stage(const struct install *in, int file)
{
    const struct staged_path path = staged(file);
    const bool is_secret = file == FILE_PEM;

    (void) unlink(path.text);
    if (in->content[file].len == 0) return CLI_OK;
    const int fd =
        open(path.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, is_secret ? 0600 : 0644);

    if (fd < 0) return fail(in, "create", path.text);
    const bool written = (!is_secret || fchown(fd, in->uid, in->gid) == 0) &&
                         os_write_all(fd, buf_bytes(&in->content[file])) && fsync(fd) == 0;
    const int status = written ? CLI_OK : fail(in, "write", path.text);

    close(fd);
    return status;
}

/* Prefers the server beside this program, because sudo may leave it out of PATH. */
static void find_server(char path[PATH_MAX])
{
    const ssize_t len = readlink("/proc/self/exe", path, PATH_MAX - sizeof "tidelockd" - 1);

    path[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(path, '/');

    if (slash != NULL) strcpy(slash + 1, "tidelockd");
    if (slash == NULL || access(path, X_OK) != 0) strcpy(path, "tidelockd");
}

static int check_staged(const struct install *in)
{
    char server[PATH_MAX];

    find_server(server);
    const int result = PROGRAM_RUN(server, "--check-config", "--config",
                                   DEPLOY_CONFIG STAGED, "--tls", DEPLOY_PEM STAGED);

    if (result == 0) return CLI_OK;
    if (result == PROGRAM_MISSING) {
        report_note(in->o->command,
                    "tidelockd is not installed; run the release's install.sh");
        return CLI_FAILED;
    }
    return report_usage(in->o->command,
                        "the server rejects the settings in %s; correct them, "
                        "and repeat this command",
                        in->o->words[0]);
}

static int publish(const struct install *in, int file)
{
    if (!in->is_missing[file]) return CLI_OK;
    return rename(staged(file).text, paths[file]) == 0 && os_sync_folder_of(paths[file])
               ? CLI_OK
               : fail(in, "create", paths[file]);
}

static int install_files(struct install *in)
{
    int status = CLI_OK;

    for (int i = FILES - 1; i >= 0 && status == CLI_OK; i--) status = check_file(in, i);
    if (status == CLI_OK) status = check_data(in);
    if (status == CLI_OK) status = make_directories(in);
    for (int i = 0; i < FILES && status == CLI_OK; i++) status = stage(in, i);
    if (status == CLI_OK) status = check_staged(in);
    for (int i = 0; i < FILES && status == CLI_OK; i++) status = publish(in, i);
    for (int i = 0; i < FILES; i++) (void) unlink(staged(i).text);
    return status;
}

/* The lock makes two commands on one machine take turns. */
static int install_locked(struct install *in)
{
    if (mkdir(DEPLOY_ETC, 0755) != 0 && errno != EEXIST)
        return fail(in, "create", DEPLOY_ETC);
    const int fd = open(DEPLOY_ETC, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0) return fail(in, "open", DEPLOY_ETC);
    const int status =
        flock(fd, LOCK_EX) == 0 ? install_files(in) : fail(in, "lock", DEPLOY_ETC);

    close(fd);
    return status;
}

int host_files_install(const struct options *o, const struct host_bundle *b)
{
    const struct passwd *account = getpwnam(DEPLOY_ACCOUNT);

    if (account == NULL) {
        report_note(o->command,
                    "the account `" DEPLOY_ACCOUNT "` does not exist; run the "
                    "release's install.sh, or install the package tidelock-server");
        return CLI_FAILED;
    }
    struct install in = {
        .o = o, .bundle = b, .uid = account->pw_uid, .gid = account->pw_gid
    };

    umask(022); /* the server's account must be able to read the configuration */
    put_contents(&in);
    const int status = install_locked(&in);

    for (int i = 0; i < FILES; i++) tls_wipe(&in.content[i]);
    return status;
}
