#include "cli/backup/catalog.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/os_file.h"

enum { END_ZEROS = 5, END_BYTES = END_ZEROS + 8 }; /* the last record (records.h) */

static long read_descriptor(void *ctx, uint8_t *to, size_t len)
{
    return os_read(*(const int *) ctx, to, len);
}

static bool has_end(int fd, uint64_t size)
{
    static const uint8_t zeros[END_ZEROS];
    uint8_t end[END_ZEROS];

    return pread(fd, end, sizeof end, (off_t) (size - END_BYTES)) == END_ZEROS &&
           memcmp(end, zeros, sizeof end) == 0;
}

static void mark_unreadable(struct catalog_entry *e, const char *why)
{
    e->state = CATALOG_UNREADABLE;
    snprintf(e->why, sizeof e->why, "%s", why);
}

static void read_header(struct catalog_entry *e, int fd)
{
    struct backup_in *in = mem_zalloc(sizeof *in);
    const struct backup_head *h = &in->head;
    const int code = backup_open(in, read_descriptor, &fd);

    if (code == ERR_IO) mark_unreadable(e, "input/output error");
    if (code == ERR_OTHER_VERSION) mark_unreadable(e, "written by a newer release");
    if (code == 0) {
        e->state = has_end(fd, e->size) ? CATALOG_BACKUP : CATALOG_TRUNCATED;
        memcpy(e->cluster, h->cluster, sizeof e->cluster);
        e->founding = h->founding;
        e->lineage = h->level.founding;
        e->recoveries = h->level.recoveries;
        e->slot = h->slot;
        e->zxid = h->zxid;
        e->time_ms = h->time_ms;
        e->nodes = h->tally.nodes;
        e->bytes = h->tally.bytes;
    }
    backup_close(in);
    free(in);
}

struct catalog_entry catalog_examine(const char *folder, const char *name)
{
    struct catalog_entry e = { .state = CATALOG_OTHER };
    char path[PATH_MAX];
    struct stat file;

    snprintf(e.name, sizeof e.name, "%s", name);
    snprintf(path, sizeof path, "%s/%s", folder, name);
    if (stat(path, &file) != 0 || !S_ISREG(file.st_mode)) return e;
    e.size = (uint64_t) file.st_size;
    if (e.size == 0) {
        e.state = CATALOG_EMPTY;
        return e;
    }
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd >= 0) {
        read_header(&e, fd);
        close(fd);
    } else if (errno != ENOENT) {
        mark_unreadable(&e, strerror(errno));
    }
    return e;
}

static int by_state_time(const void *a, const void *b)
{
    const struct catalog_entry *x = a, *y = b;

    if (x->time_ms != y->time_ms) return x->time_ms > y->time_ms ? 1 : -1;
    if (x->slot != y->slot) return x->slot > y->slot ? 1 : -1;
    return strcmp(x->name, y->name);
}

static bool is_partial(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && strcmp(dot, ".part") == 0;
}

bool catalog_read(struct catalog *c, const char *folder)
{
    DIR *dir = opendir(folder);
    struct buf all = { 0 };

    *c = (struct catalog){ 0 };
    if (dir == NULL) return false;
    for (const struct dirent *file; (file = readdir(dir)) != NULL;) {
        if (is_partial(file->d_name)) continue;
        const struct catalog_entry e = catalog_examine(folder, file->d_name);

        if (e.state != CATALOG_OTHER) buf_put(&all, &e, sizeof e);
    }
    closedir(dir);
    *c = (struct catalog){ (void *) all.ptr, all.len / sizeof *c->at };
    if (c->count > 0) qsort(c->at, c->count, sizeof *c->at, by_state_time);
    return true;
}
