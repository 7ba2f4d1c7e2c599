#include "core/state/dirs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/os_file.h"

int state_dirs_init(struct state_dirs *d, const char *dir)
{
    size_t len = strlen(dir);

    while (len > 1 && dir[len - 1] == '/') len--;
    if (len >= sizeof d->now) {
        errno = ENAMETOOLONG;
        return ERR_IO;
    }
    memcpy(d->now, dir, len);
    d->now[len] = '\0';
    snprintf(d->stage, sizeof d->stage, "%s.tmp", d->now);
    snprintf(d->next, sizeof d->next, "%s.new", d->now);
    snprintf(d->old, sizeof d->old, "%s.old", d->now);
    return 0;
}

static bool is_there(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0;
}

/* The names in the directory that holds DIR are on disk. */
static int sync_names(const struct state_dirs *d)
{
    return os_sync_folder_of(d->now) ? 0 : os_error_code(errno);
}

static int move(const struct state_dirs *d, const char *from, const char *to)
{
    return rename(from, to) == 0 ? sync_names(d) : os_error_code(errno);
}

int state_dirs_remove(const char *dir)
{
    char path[STATE_DIR_MAX + 300];
    DIR *listing = opendir(dir);

    if (listing == NULL) return errno == ENOENT ? 0 : os_error_code(errno);
    for (struct dirent *e; (e = readdir(listing)) != NULL;) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        snprintf(path, sizeof path, "%s/%s", dir, e->d_name);
        if (unlink(path) != 0 && errno != ENOENT) {
            int code = os_error_code(errno);
            closedir(listing);
            return code;
        }
    }
    closedir(listing);
    return rmdir(dir) == 0 ? 0 : os_error_code(errno);
}

/* What stands at DIR.old while DIR is there was to be removed already. */
static int put_in_place(const struct state_dirs *d)
{
    int code = 0;

    if (is_there(d->now)) {
        code = state_dirs_remove(d->old);
        if (code == 0) code = move(d, d->now, d->old);
    }
    return code == 0 ? move(d, d->next, d->now) : code;
}

int state_dirs_settle(const struct state_dirs *d)
{
    int code = is_there(d->next) ? put_in_place(d) : 0;

    if (code == 0) code = state_dirs_remove(d->old);
    return code == 0 ? state_dirs_remove(d->stage) : code;
}

int state_dirs_swap(const struct state_dirs *d)
{
    int code = move(d, d->stage, d->next);

    return code == 0 ? put_in_place(d) : code;
}
