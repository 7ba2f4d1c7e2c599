#include "core/server/setup/boot_mounts.h"

#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/host_paths.h"

struct mount {
    char source[PATH_MAX], point[PATH_MAX];
};

struct mount_table {
    FILE *file;
    struct mntent at;
    char line[4 * PATH_MAX];
};

/* Closes the file at its end. */
static bool table_next(struct mount_table *t)
{
    if (t->file == NULL) return false;
    if (getmntent_r(t->file, &t->at, t->line, sizeof t->line) != NULL) return true;
    endmntent(t->file);
    return false;
}

static bool contains(const char *point, const char *path)
{
    const size_t len = strcmp(point, "/") == 0 ? 0 : strlen(point);

    return strncmp(point, path, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

/* ZFS mounts its file systems by itself. */
static struct mount innermost_mount(const char *path)
{
    struct mount m = { "", "" };

    for (struct mount_table t = { .file = setmntent("/proc/self/mounts", "re") };
         table_next(&t);) {
        if (!contains(t.at.mnt_dir, path) || strlen(t.at.mnt_dir) < strlen(m.point))
            continue;
        snprintf(m.source, sizeof m.source, "%s",
                 strcmp(t.at.mnt_type, "zfs") == 0 ? "" : t.at.mnt_fsname);
        snprintf(m.point, sizeof m.point, "%s", t.at.mnt_dir);
    }
    return m;
}

/* The unit's sandbox mounts the writable directories again, from the same source. */
static void find_outermost(struct mount *m)
{
    for (struct mount_table t = { .file = setmntent("/proc/self/mounts", "re") };
         table_next(&t);) {
        if (strcmp(t.at.mnt_fsname, m->source) == 0 && contains(t.at.mnt_dir, m->point))
            snprintf(m->point, sizeof m->point, "%s", t.at.mnt_dir);
    }
}

static bool is_in_fstab(const char *point)
{
    char real[PATH_MAX];
    bool found = false;

    for (struct mount_table t = { .file = setmntent("/etc/fstab", "re") }; table_next(&t);)
        found |= realpath(t.at.mnt_dir, real) != NULL && strcmp(real, point) == 0;
    return found;
}

/* Data directories have no other characters that a unit's name escapes. */
static bool has_unit(const char *folder, const char *point)
{
    char path[5 * PATH_MAX];
    char *end = stpcpy(stpcpy(path, folder), "/");

    for (const char *at = point + 1; *at != '\0'; at++) {
        if (*at == '-') end = stpcpy(end, "\\x2d");
        else *end++ = *at == '/' ? '-' : *at;
    }
    strcpy(end, ".mount");
    return access(path, F_OK) == 0;
}

bool boot_mounts_lack(const char *path)
{
    char real[PATH_MAX];

    if (realpath(path, real) == NULL) return false;
    struct mount m = innermost_mount(real);

    if (m.source[0] == '\0') return false;
    find_outermost(&m);
    return strcmp(m.point, "/") != 0 && !is_in_fstab(m.point) &&
           !has_unit(HOST_UNITS, m.point) &&
           !has_unit("/usr/lib/systemd/system", m.point) &&
           !has_unit("/run/systemd/generator.late", m.point);
}
