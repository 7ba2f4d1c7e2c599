#include "core/server/setup/datadir_copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/markers.h"

enum { PIECE_BYTES = 1 << 20, PATH_ROOM = 2 * CONFIG_PATH_MAX + 300, FILES_OPEN_MAX = 16 };

static bool is_data(const char *folder)
{
    char path[PATH_ROOM + 16];

    snprintf(path, sizeof path, "%.*s/identity", PATH_ROOM, folder);
    return access(path, F_OK) == 0;
}

/* --- nested copies --- */

int datadir_copy_expect_whole(const char *folder, char why[CONFIG_WHY_MAX])
{
    DIR *dir = opendir(folder);
    char path[PATH_ROOM];
    int code = 0;

    if (dir == NULL) return os_fail(why, CONFIG_WHY_MAX, folder, "read it");
    for (const struct dirent *e; code == 0 && (e = readdir(dir)) != NULL;) {
        if (e->d_name[0] == '.' || strncmp(e->d_name, "aside-", 6) == 0) continue;
        snprintf(path, sizeof path, "%s/%s", folder, e->d_name);
        if (!is_data(path)) continue;
        snprintf(why, CONFIG_WHY_MAX,
                 "%.300s is a data directory inside another data directory, perhaps "
                 "because `cp -a` copied into an existing directory. Move the inner "
                 "directory elsewhere, and pass its new path to --from",
                 path);
        code = ERR_CONFIG;
    }
    closedir(dir);
    return code;
}

/* --- copying --- */

struct copying { /* global, because nftw() passes no context */
    const char *from, *to;
    char *why, *piece;
    int code;
};
static struct copying copying;

static int copy_bytes(int from, int to, const char *path)
{
    ssize_t got;

    while ((got = read(from, copying.piece, PIECE_BYTES)) > 0) {
        if (os_write_all(to, bytes_of(copying.piece, (size_t) got))) continue;
        return os_fail(copying.why, CONFIG_WHY_MAX, path, "write it");
    }
    if (got < 0)
        return os_fail(copying.why, CONFIG_WHY_MAX, path,
                       "read the original of this file in the --from directory");
    return fsync(to) == 0 ? 0 : os_fail(copying.why, CONFIG_WHY_MAX, path, "sync it");
}

static int copy_file(const char *from, const char *to)
{
    const int in = open(from, O_RDONLY | O_CLOEXEC);

    if (in < 0) return os_fail(copying.why, CONFIG_WHY_MAX, from, "open it");
    const int out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int code = out < 0 ? os_fail(copying.why, CONFIG_WHY_MAX, to, "create it")
                       : copy_bytes(in, out, to);

    close(in);
    if (out >= 0 && close(out) != 0 && code == 0)
        code = os_fail(copying.why, CONFIG_WHY_MAX, to, "write it");
    return code;
}

static int copy_one(const char *path, const struct stat *s, int type, struct FTW *ftw)
{
    char to[PATH_ROOM];

    (void) s;
    (void) ftw;
    if (snprintf(to, sizeof to, "%s%s", copying.to, path + strlen(copying.from)) >=
        (int) sizeof to) {
        errno = ENAMETOOLONG;
        copying.code = os_fail(copying.why, CONFIG_WHY_MAX, path, "copy it");
    } else if (type == FTW_D) {
        if (mkdir(to, 0700) != 0)
            copying.code = os_fail(copying.why, CONFIG_WHY_MAX, to, "create it");
    } else if (type == FTW_F) {
        copying.code = copy_file(path, to);
    } else {
        errno = EACCES;
        copying.code = os_fail(copying.why, CONFIG_WHY_MAX, path, "read it");
    }
    return copying.code;
}

/* Copies the log, the state and earlier identities. The current identity is copied last. */
static int copy_all(const char *from, const char *data, char *why)
{
    static const char *const names[] = { "log", "state", "identity" };
    char source[PATH_ROOM], target[PATH_ROOM];
    int code = 0;

    for (unsigned i = 0; code == 0 && i < sizeof names / sizeof names[0]; i++) {
        snprintf(source, sizeof source, "%s/%s", from, names[i]);
        snprintf(target, sizeof target, "%s/%s", data, names[i]);
        copying = (struct copying){ source, target, why, malloc(PIECE_BYTES), 0 };
        if (copying.piece == NULL) abort();
        if (nftw(source, copy_one, FILES_OPEN_MAX, FTW_PHYS) < 0) {
            copying.code = os_fail(why, CONFIG_WHY_MAX, source, "read it");
        }
        free(copying.piece);
        code = copying.code;
    }
    return code;
}

/* Fails if a server is running in `from`, because the copy would be inconsistent. */
static int expect_idle(const char *from, char *why)
{
    char path[PATH_ROOM];

    snprintf(path, sizeof path, "%s/lock", from);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool used = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;

    if (fd >= 0) close(fd);
    if (!used) return 0;
    snprintf(why, CONFIG_WHY_MAX,
             "%.300s is in use by a server: stop the server, or pass a copy of the "
             "directory to --from",
             from);
    return ERR_IN_USE;
}

static int expect_copy(const char *from, char *why)
{
    if (!is_data(from)) {
        snprintf(why, CONFIG_WHY_MAX,
                 "--from %.300s: this path is not a copy of a data directory, or the "
                 "current user cannot read it",
                 from);
        return ERR_CONFIG;
    }
    const int code = datadir_copy_expect_whole(from, why);
    return code == 0 ? expect_idle(from, why) : code;
}

/* When run as root, gives a newly created `data` directory the same owner as `from`. */
static int make_folder(const char *from, const char *data, char *why)
{
    struct stat s;

    if (mkdir(data, 0700) != 0)
        return errno == EEXIST ? 0 : os_fail(why, CONFIG_WHY_MAX, data, "create it");
    if (geteuid() != 0 || stat(from, &s) != 0) return 0;
    return chown(data, s.st_uid, s.st_gid) == 0
               ? 0
               : os_fail(why, CONFIG_WHY_MAX, data, "set the owner of this directory");
}

static int expect_distinct(const char *from, const char *data, char *why)
{
    struct stat a, b;

    if (stat(from, &a) != 0 || stat(data, &b) != 0) return 0;
    if (a.st_dev != b.st_dev || a.st_ino != b.st_ino) return 0;
    snprintf(why, CONFIG_WHY_MAX, "--from %.300s is the data directory itself: omit --from",
             from);
    return ERR_CONFIG;
}

int datadir_copy(const char *from, const char *data, char why[CONFIG_WHY_MAX])
{
    struct datadir d;
    int code = expect_copy(from, why);

    if (code == 0) code = expect_distinct(from, data, why);
    if (code == 0) code = make_folder(from, data, why);
    if (code == 0) code = datadir_clear(&d, data, why);
    if (code != 0) return code;
    code = marker_write(data, MARKER_FILLING, BYTES_LIT(""), why);
    if (code == 0) code = copy_all(from, data, why);
    datadir_close(&d);
    return code;
}

/* --- file ownership --- */

static struct stat owner;

static int give(const char *path, const struct stat *s, int type, struct FTW *ftw)
{
    (void) type;
    (void) ftw;
    if (s->st_uid == owner.st_uid && s->st_gid == owner.st_gid) return 0;
    return lchown(path, owner.st_uid, owner.st_gid);
}

int datadir_copy_owner(const char *data, char why[CONFIG_WHY_MAX])
{
    char inside[PATH_ROOM];

    if (geteuid() != 0 || stat(data, &owner) != 0 || owner.st_uid == 0) return 0;
    snprintf(inside, sizeof inside, "%s/.", data); /* `data` may be a symbolic link */
    if (nftw(inside, give, FILES_OPEN_MAX, FTW_PHYS) != 0) {
        return os_fail(why, CONFIG_WHY_MAX, data,
                       "set the owner of the files in this directory");
    }
    return 0;
}
