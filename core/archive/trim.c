#include "core/archive/trim.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/archive/directory.h"

/* The margin is for what the state and other programs write between two checks. */
enum { MARGIN_SHARE = 16, MARGIN_BYTES_MIN = 16 << 20, MARGIN_BYTES_MAX = 512 << 20 };
/* The newest files are the only copy of the writes since the last backup. */
enum { KEPT_SHARE = 16, KEPT_SEGMENTS = 4 };

struct sized_file {
    struct archived_file name;
    uint64_t bytes;
    int64_t written_s; /* not before that of the cluster's previous file */
};

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Unknown space counts as unlimited. A small disk of the archive's own must remain usable. */
struct archive_space archive_space_of(const char *path, const struct archive_limits *limits)
{
    struct statvfs disk;

    if (statvfs(path, &disk) != 0 || disk.f_blocks == 0)
        return (struct archive_space){ .size = UINT64_MAX, .free = UINT64_MAX };
    const uint64_t size = (uint64_t) disk.f_blocks * disk.f_frsize;
    const uint64_t margin =
        MARGIN_BYTES_MIN + lesser(size / MARGIN_SHARE, MARGIN_BYTES_MAX);

    return (struct archive_space){ .size = size,
                                   .free = (uint64_t) disk.f_bavail * disk.f_frsize,
                                   .wanted = lesser(2 * limits->segment_bytes + margin,
                                                    size / 3) };
}

static void path_of(char path[PATH_MAX], const char *folder, const struct archived_file *f)
{
    char name[ARCHIVED_NAME_MAX];

    archived_name(name, f->founding, f->first, f->last);
    snprintf(path, PATH_MAX, "%s/%s", folder, name);
}

static int oldest_first(const void *a, const void *b)
{
    const struct sized_file *x = a, *y = b;

    if (x->written_s != y->written_s) return x->written_s > y->written_s ? 1 : -1;
    return (x->name.first > y->name.first) - (x->name.first < y->name.first);
}

/* Appends a struct sized_file for each file, oldest first. Returns their total size. */
static uint64_t list_sized(const char *folder, struct buf *sized)
{
    struct sized_file f = { 0 };
    struct buf files = { 0 };
    char path[PATH_MAX];
    uint64_t total = 0;
    struct stat s;

    (void) archived_list(folder, NULL,
                         &files); /* the archiver reports an unreadable directory */
    const struct archived_file *all = (const void *) files.ptr;

    for (size_t i = 0; i < files.len / sizeof *all; i++) {
        path_of(path, folder, &all[i]);
        if (lstat(path, &s) != 0) continue;
        if (all[i].founding != f.name.founding || s.st_mtime > f.written_s)
            f.written_s = s.st_mtime;
        f.name = all[i];
        f.bytes = (uint64_t) s.st_blocks * 512;
        total += f.bytes;
        buf_put(sized, &f, sizeof f);
    }
    if (sized->len > 0) qsort(sized->ptr, sized->len / sizeof f, sizeof f, oldest_first);
    buf_fini(&files);
    return total;
}

static uint64_t excess(uint64_t bytes, uint64_t bytes_max)
{
    return bytes > bytes_max ? bytes - bytes_max : 0;
}

/* Deleted bytes count as free at once, although some file systems report them only later. */
struct archive_trimmed archive_trim(const char *folder, const struct archive_limits *limits,
                                    uint64_t new_bytes, uint64_t yield_bytes)
{
    const struct archive_space disk = archive_space_of(folder, limits);
    const uint64_t bytes_max = limits->bytes_max != 0 ? limits->bytes_max : disk.size / 2;
    const uint64_t lacking = excess(disk.wanted + new_bytes, disk.free);
    struct archive_trimmed done = { .has_room = true };
    struct buf sized = { 0 };
    char path[PATH_MAX];
    uint64_t freed = 0;

    /* The sizes of many files take long to read, and the archive cannot exceed the used space. */
    if (lacking + yield_bytes == 0 && disk.size - disk.free + new_bytes <= bytes_max)
        return done;
    archived_remove_stale_parts(folder);
    const uint64_t total = list_sized(folder, &sized);
    const uint64_t over = excess(total + new_bytes, bytes_max);
    const uint64_t spare = excess(
        total, lesser(disk.size / KEPT_SHARE, KEPT_SEGMENTS * limits->segment_bytes));
    const uint64_t useful = lacking <= spare ? lacking : 0;
    const struct sized_file *all = (const void *) sized.ptr;

    for (; done.files < sized.len / sizeof *all; freed += all[done.files++].bytes) {
        if (freed >= over && freed >= useful && freed >= lesser(yield_bytes, spare)) break;
        path_of(path, folder, &all[done.files].name);
        if (unlink(path) != 0 && errno != ENOENT) break;
    }
    done.has_room = freed >= lacking;
    buf_fini(&sized);
    return done;
}
