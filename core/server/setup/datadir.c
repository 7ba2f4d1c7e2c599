#include "core/server/setup/datadir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_file.h"
#include "core/base/os_lock.h"
#include "core/server/setup/datadir_copy.h"
#include "core/server/setup/join.h"
#include "core/server/setup/markers.h"
#include "core/server/setup/member_file.h"
#include "core/server/setup/exposed.h"

static void path_of(const struct datadir *d, const char *name, char *out, size_t size)
{
    snprintf(out, size, "%s/%s", d->path, name);
}

/* --- the directory and its lock --- */

static int directory_make(struct datadir *d, const struct config *c, char *why)
{
    if (c->data[0] == '\0') {
        const char *tmp = getenv("TMPDIR");
        snprintf(d->path, sizeof d->path, "%s/tidelock-dev-XXXXXX", tmp ? tmp : "/tmp");
        if (mkdtemp(d->path) == NULL)
            return os_fail(why, CONFIG_WHY_MAX, d->path, "create it");
        d->temporary = true;
    } else {
        snprintf(d->path, sizeof d->path, "%s", c->data);
        if (mkdir(d->path, 0700) != 0 && errno != EEXIST) {
            return os_fail(why, CONFIG_WHY_MAX, d->path, "create it");
        }
    }
    path_of(d, "log", d->log, sizeof d->log);
    path_of(d, "state", d->state, sizeof d->state);
    return 0;
}

static int lock_refused(const struct datadir *d, const char *path, char *why)
{
    char pid[32] = "";

    if (errno != EWOULDBLOCK) return os_fail(why, CONFIG_WHY_MAX, path, "lock it");
    ssize_t got = pread(d->lock, pid, sizeof pid - 1, 0);
    pid[got > 0 ? got : 0] = '\0';
    pid[strcspn(pid, "\n")] = '\0';
    snprintf(why, CONFIG_WHY_MAX, "%s is in use by another tidelockd, pid %s", d->path,
             pid[0] != '\0' ? pid : "unknown");
    return ERR_IN_USE;
}

static int lock_take(struct datadir *d, char *why)
{
    char path[CONFIG_PATH_MAX + 16];

    path_of(d, "lock", path, sizeof path);
    d->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (d->lock < 0) return os_fail(why, CONFIG_WHY_MAX, path, "open it");
    if (!os_lock_try(d->lock)) {
        int code = lock_refused(d, path, why);
        close(d->lock);
        d->lock = -1;
        return code;
    }
    /* Who holds it is told to those who come later; on a full disk they do without. */
    if (ftruncate(d->lock, 0) == 0) (void)dprintf(d->lock, "%ld\n", (long)getpid());
    return 0;
}

/* --- the identity --- */

/* Appended to what is said of a directory that must not vote: the way back. */
#define COME_BACK \
    "To rejoin the cluster, start this server with --join HOST:PORT --rejoin, using the " \
    "client address of a running server. The old data is kept in a subdirectory"

static bool has_memory(const struct datadir *d)
{
    struct stat s;

    return stat(d->log, &s) == 0 || stat(d->state, &s) == 0;
}

static bool is_empty(const char *path)
{
    DIR *dir = opendir(path);
    const struct dirent *entry = NULL;

    if (dir == NULL) return errno == ENOENT;
    while ((entry = readdir(dir)) != NULL && entry->d_name[0] == '.') {
    }
    closedir(dir);
    return entry == NULL;
}

/* A server that has joined had a log by then: without it, it has lost its memory. Nobody
 * counts on the votes of a server alone. */
static int log_expect(const struct datadir *d, const struct config *c, char *why)
{
    if (!d->identity.joined || d->identity.is_new) return 0;
    if (config_is_alone(c) || !is_empty(d->log)) return 0;
    snprintf(why, CONFIG_WHY_MAX,
             "the log directory %s is missing or empty, and this server cannot safely "
             "vote without its log. Restore the log if you can; otherwise "
             "rejoin. " COME_BACK,
             d->log);
    return ERR_DAMAGED;
}

static int member_expect(const struct datadir *d, char *why)
{
    if (d->identity.recovering) {
        snprintf(why, CONFIG_WHY_MAX,
                 "the recovery of %s did not finish: run `tidelockd recover` again",
                 d->path);
        return ERR_DAMAGED;
    }
    if (!d->identity.removed) return 0;
    snprintf(
        why, CONFIG_WHY_MAX,
        "data directory %s can no longer be used: this server was removed from the "
        "cluster, or it now uses another directory. Empty this directory, or "
        "rejoin. " COME_BACK,
        d->path);
    return ERR_NO_MEMBER;
}

static int sole_cluster_expect(const struct datadir *d, const struct config *c, char *why)
{
    struct buf rival = { 0 };
    const bool found = !c->force_new_cluster && marker_read(d->path, MARKER_RIVAL, &rival);

    if (found) snprintf(why, CONFIG_WHY_MAX, DATADIR_RIVAL_TEXT, (const char *) rival.ptr);
    buf_fini(&rival);
    return found ? ERR_WRONG_CLUSTER : 0;
}

static int current_data_expect(const struct datadir *d, const struct config *c, char *why)
{
    if (c->force_new_cluster || !marker_exists(d->path, MARKER_OBSOLETE)) return 0;
    snprintf(why, CONFIG_WHY_MAX,
             "this server's data is obsolete, because the cluster was restored or recovered "
             "on another server. " MARKER_OBSOLETE_ADVICE ". To return to the old cluster "
             "instead, which lowers the fencing tokens, stop the rebuilt cluster for good, "
             "and start this server once with --force-new-cluster");
    return ERR_WRONG_CLUSTER;
}

static int refuse_old_copy(const struct datadir *d, char *why)
{
    snprintf(why, CONFIG_WHY_MAX,
             "the data directory %.300s is an old copy, so this server cannot safely vote. Put "
             "the current directory back if you still have it. " COME_BACK ". If all servers "
             "have only old copies, run `tidelockd recover` on one of them",
             d->path);
    return ERR_OTHER_DATA;
}

int datadir_expect_newest(const struct datadir *d, uint64_t boot, char why[CONFIG_WHY_MAX])
{
    if (!member_file_is_ahead(&d->identity, boot)) return 0;
    (void) marker_write(d->path, MARKER_OLD_COPY, BYTES_LIT(""), why);
    return refuse_old_copy(d, why);
}

static int usable_expect(const struct datadir *d, const struct config *c, char *why)
{
    int code = member_expect(d, why);

    if (code == 0 && marker_exists(d->path, MARKER_OLD_COPY)) code = refuse_old_copy(d, why);
    if (code == 0) code = sole_cluster_expect(d, c, why);
    if (code == 0) code = current_data_expect(d, c, why);
    return code == 0 ? log_expect(d, c, why) : code;
}

int datadir_expect_filled(const char *path, char why[CONFIG_WHY_MAX])
{
    if (!marker_exists(path, MARKER_FILLING)) return 0;
    snprintf(why, CONFIG_WHY_MAX,
             "a restore into %s did not finish: repeat the `tidelockd restore` or `tidelockd "
             "recover --from` command, or abandon the restore with `tidelockd set-aside`",
             path);
    return ERR_DAMAGED;
}

/* --- joining a cluster that is there --- */

enum { ASIDE_TRIES_MAX = 100 };

static bool is_ours(const char *name)
{
    return strncmp(name, "identity", 8) == 0 || strncmp(name, "log", 3) == 0 ||
           strncmp(name, "state", 5) == 0;
}

/* It belongs to a server's data, but does not show that there is any. */
static bool is_side_file(const char *name)
{
    return strcmp(name, "audit") == 0 || strcmp(name, "quarantine") == 0 ||
           strcmp(name, "history") == 0 || strcmp(name, HOST_MAY_CREATE) == 0;
}

static int move_one(const struct datadir *d, const char *aside, const char *name, char *why)
{
    char from[2 * CONFIG_PATH_MAX], to[2 * CONFIG_PATH_MAX];

    snprintf(from, sizeof from, "%s/%.255s", d->path, name);
    snprintf(to, sizeof to, "%s/%.255s", aside, name);
    if (rename(from, to) == 0 || errno == ENOENT) return 0;
    return os_fail(why, CONFIG_WHY_MAX, from,
                   "move it into the subdirectory for old data (aside-*)");
}

/* The identity goes last: a crash between leaves one without a log, which is refused. */
static int move_all(const struct datadir *d, const char *aside, bool side_files, char *why)
{
    DIR *dir = opendir(d->path);
    int code = 0;

    if (dir == NULL) return os_fail(why, CONFIG_WHY_MAX, d->path, "read it");
    for (const struct dirent *e; code == 0 && (e = readdir(dir)) != NULL;) {
        const char *name = e->d_name;
        const bool is_last = strcmp(name, "identity") == 0 || strcmp(name, MARKER_FILLING) == 0;

        if (!is_last && (is_ours(name) || (side_files && is_side_file(name))))
            code = move_one(d, aside, name, why);
    }
    closedir(dir);
    if (code == 0) code = move_one(d, aside, "identity", why);
    if (code == 0) code = move_one(d, aside, MARKER_FILLING, why);
    if (code != 0 || (os_sync_folder(aside) && os_sync_folder(d->path))) return code;
    return os_fail(why, CONFIG_WHY_MAX, d->path, "sync it");
}

/* Named by the second; more than one in it gets a number, too. */
static int make_aside(const struct datadir *d, char *aside, size_t size, char *why)
{
    const time_t now = time(NULL);
    char stamp[20];
    struct tm utc;

    gmtime_r(&now, &utc);
    strftime(stamp, sizeof stamp, "%Y%m%d-%H%M%S", &utc);
    snprintf(aside, size, "%s/aside-%s", d->path, stamp);
    for (int n = 2; mkdir(aside, 0700) != 0; n++) {
        if (errno != EEXIST || n > ASIDE_TRIES_MAX)
            return os_fail(why, CONFIG_WHY_MAX, aside, "create it");
        snprintf(aside, size, "%s/aside-%s-%d", d->path, stamp, n);
    }
    return 0;
}

static bool holds_something(const struct datadir *d, bool side_files)
{
    DIR *dir = opendir(d->path);
    bool found = false;

    if (dir == NULL) return false;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        found |= is_ours(e->d_name) || (side_files && is_side_file(e->d_name));
    closedir(dir);
    return found;
}

static int set_aside(const struct datadir *d, char *why)
{
    char aside[CONFIG_PATH_MAX + 40];
    int code = make_aside(d, aside, sizeof aside, why);

    if (code == 0) code = move_all(d, aside, false, why);
    if (code == 0) {
        log_line(LOG_INFO, "server", "msg=\"moved the old data aside, into a "
                                     "subdirectory of the data directory\" in=%s", aside);
    }
    return code;
}

/* A server that has not joined has stored nothing, so its files are not worth keeping. */
static void discard_unused(const struct datadir *d)
{
    os_remove_tree(d->log);
    os_remove_tree(d->state);
}

/* The cluster may still need this directory for its quorum. If it admits a new member while
 * this server is down, it does not. A cluster that `bootstrap = auto` has just created by
 * mistake is needed by nobody. */
static bool may_be_needed(const struct datadir *d, const struct config *c)
{
    const struct identity *i = &d->identity;

    return i->joined && !i->is_new && !i->removed && !c->found_or_join;
}

static int cluster_join(struct datadir *d, struct config *c, char *why)
{
    const bool has_data = may_be_needed(d, c);
    struct identity_place place = { .incarnation = identity_draw() };

    if (has_data)
        log_line(LOG_WARN, "server",
                 "msg=\"the old data stays in place until the cluster admits this server\" "
                 "to_do=\"if the cluster has no quorum without this server, start this "
                 "server without --rejoin\"");
    int code = join_ask(c, &place, why);
    if (code == 0 && has_data) code = set_aside(d, why);
    if (code != 0) return code;
    discard_unused(d);
    log_line(LOG_INFO, "server", "msg=\"this server joined the cluster\" cluster=%s "
                                 "id=%u number=%u", c->cluster,
             c->id, place.number);
    return identity_admit(&d->identity, d->path, c, &place, why);
}

/* --- which of all this --- */

/* Log or state without an identity: somebody took it away, or mixed two directories. */
static int refuse_without_identity(const struct datadir *d, char *why)
{
    snprintf(why, CONFIG_WHY_MAX,
             "data directory %s contains server data but no identity file. Restore the "
             "file named `identity`. If you have no copy, run `tidelockd set-aside` and start "
             "the server with --join",
             d->path);
    return ERR_DAMAGED;
}

/* An ID above 1 suggests that there are other servers, and that a setting was forgotten. An open
 * server on loopback is for tests, and may have any ID. */
static int first_server_expect(const struct config *c, char *why)
{
    if (c->id <= 1 || c->members_given || c->force_new_cluster || config_is_for_development(c))
        return 0;
    if (c->tls[0] == '\0' && !address_is_exposed(&c->client)) return 0;
    snprintf(why, CONFIG_WHY_MAX,
             "server %u has neither `join` nor `members`, so it would create a cluster of its "
             "own. To add it to a cluster, set `join` to the client address of a running "
             "server. For a single server, set `id = 1`",
             (unsigned) c->id);
    return ERR_CONFIG;
}

/* Other emptied servers start, and wait until the cluster rejects or calls them. */
static int empty_expect(const struct datadir *d, const struct config *c, char *why)
{
    const bool founds_alone = c->join[0] == '\0' && c->members_count == 1 && !c->found_or_join;

    if (has_memory(d)) return refuse_without_identity(d, why);
    if (member_file_expect_volume(c, why) != 0) return ERR_IO;
    if (!member_file_forbids_bootstrap(c)) return first_server_expect(c, why);
    if (!founds_alone) return 0;
    snprintf(why, CONFIG_WHY_MAX, DATADIR_EMPTIED_TEXT);
    return ERR_OTHER_DATA;
}

static int identity_missing(struct datadir *d, struct config *c, char *why)
{
    const int code = empty_expect(d, c, why);

    if (code != 0) return code;
    if (c->join[0] != '\0') return cluster_join(d, c, why);
    if (config_has_wrong_id(c, why)) return ERR_CONFIG;
    return identity_found(&d->identity, d->path, c, why);
}

/* One that has not joined has promised nothing to anybody: it was started by mistake, or
 * waited for founders that did not come. */
static bool is_set_aside(const struct datadir *d, const struct config *c, int found)
{
    if (c->rejoin) return found == ERR_DAMAGED || (found >= 0 && holds_something(d, false));
    return found > 0 && !d->identity.joined && d->identity.superseded;
}

static int place_settle(struct datadir *d, struct config *c, char *why)
{
    int found = identity_open(&d->identity, d->path, c, why);

    if (found > 0 && c->rejoin && may_be_needed(d, c)) return cluster_join(d, c, why);
    if (is_set_aside(d, c, found)) {
        found = set_aside(d, why);
        d->identity = (struct identity){ .config = c, .folder = d->path };
    }
    if (datadir_expect_filled(d->path, why) != 0) return ERR_DAMAGED;
    /* Its own directory stays until the cluster has answered. */
    if (found > 0 && !d->identity.joined && c->join[0] != '\0') return cluster_join(d, c, why);
    if (found < 0) return found;
    if (found > 0 && !d->identity.joined && c->members_count == 1) { /* it was emptied */
        discard_unused(d);
        found = 0;
    }
    if (found == 0) return identity_missing(d, c, why);
    return usable_expect(d, c, why);
}

/* --- the whole --- */

int datadir_open(struct datadir *d, struct config *c, char why[CONFIG_WHY_MAX])
{
    *d = (struct datadir){ .lock = -1 };
    int code = directory_make(d, c, why);
    if (code != 0) return code;
    code = lock_take(d, why);
    if (code != 0) return code;
    code = place_settle(d, c, why);
    if (code == 0 && c->force_new_cluster) code = marker_remove(d->path, MARKER_OBSOLETE, why);
    if (code == 0) member_file_note_volume(c);
    if (code == 0) identity_reserve_space(&d->identity);
    if (code != 0) datadir_close(d);
    return code;
}

int datadir_open_any(struct datadir *d, struct config *c, char why[CONFIG_WHY_MAX])
{
    *d = (struct datadir){ .lock = -1 };
    int code = directory_make(d, c, why);
    if (code == 0) code = lock_take(d, why);
    if (code != 0) return code;
    int found = identity_open(&d->identity, d->path, c, why);
    if (found > 0) return 0;
    datadir_close(d);
    return found < 0 ? found : ERR_DAMAGED;
}

static void name_paths(struct datadir *d, const char *path)
{
    *d = (struct datadir){ .lock = -1 };
    snprintf(d->path, sizeof d->path, "%s", path);
    path_of(d, "log", d->log, sizeof d->log);
    path_of(d, "state", d->state, sizeof d->state);
}

int datadir_check(struct config *c, bool *has_joined, char why[CONFIG_WHY_MAX])
{
    struct datadir d;

    name_paths(&d, c->data);
    const int found = identity_open(&d.identity, d.path, c, why);

    *has_joined = found > 0 && d.identity.joined;
    if (datadir_expect_filled(d.path, why) != 0) return ERR_DAMAGED;
    if (found < 0) return found;
    if (found > 0) return usable_expect(&d, c, why);
    return empty_expect(&d, c, why);
}

int datadir_lock(struct datadir *d, const char *path, char why[CONFIG_WHY_MAX])
{
    name_paths(d, path);
    return lock_take(d, why);
}

int datadir_set_aside(const struct datadir *d, char aside[DATADIR_ASIDE_MAX],
                      char why[CONFIG_WHY_MAX])
{
    aside[0] = '\0';
    if (!holds_something(d, true)) return 0;
    const int code = make_aside(d, aside, DATADIR_ASIDE_MAX, why);

    return code == 0 ? move_all(d, aside, true, why) : code;
}

int datadir_clear(struct datadir *d, const char *path, char why[CONFIG_WHY_MAX])
{
    int code = datadir_lock(d, path, why);

    if (code != 0) return code;
    code = holds_something(d, false) ? set_aside(d, why) : 0;
    if (code != 0) datadir_close(d);
    return code;
}

int datadir_set_state_aside(const struct datadir *d, char why[CONFIG_WHY_MAX])
{
    char aside[CONFIG_PATH_MAX + 40];

    if (is_empty(d->state))
        return rmdir(d->state) == 0 || errno == ENOENT
                   ? 0
                   : os_fail(why, CONFIG_WHY_MAX, d->state, "remove it");
    int code = make_aside(d, aside, sizeof aside, why);
    if (code == 0) code = move_one(d, aside, "state", why);
    if (code == 0) {
        log_line(LOG_INFO, "server", "msg=\"moved the old state database into a "
                                     "subdirectory of the data directory\" in=%s", aside);
    }
    return code;
}

void datadir_close(struct datadir *d)
{
    char why[CONFIG_WHY_MAX];

    identity_release_space(&d->identity);
    if (d->temporary) os_remove_tree(d->path);
    else if (d->lock >= 0 && datadir_copy_owner(d->path, why) != 0)
        log_line(LOG_WARN, "server", "msg=\"some files still belong to root\" why=\"%s\"", why);
    os_lock_close(d->lock);
}
