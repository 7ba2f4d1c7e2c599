#include "cli/import_export/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/os_file.h"

enum { RESIDENT_BYTES_MAX = 8 << 20 };

/* Not /tmp, which is often in memory. */
static const char *directory(void)
{
    const char *given = getenv("TMPDIR");

    return given != NULL && given[0] != '\0' ? given : "/var/tmp";
}

static bool create_file(struct spool *s)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/tidelock-XXXXXX", directory());
    const int fd = mkostemp(path, O_CLOEXEC);

    if (fd < 0) return false;
    s->fd = fd;
    return unlink(path) == 0;
}

static void write_tail(struct spool *s)
{
    if (s->error == 0 && !((s->fd != 0 || create_file(s)) &&
                           lseek(s->fd, (off_t) s->written, SEEK_SET) >= 0 &&
                           os_write_all(s->fd, buf_bytes(&s->tail)))) {
        s->error = errno;
    }
    s->written += s->tail.len;
    buf_clear(&s->tail);
}

void spool_put(struct spool *s, struct bytes bytes)
{
    buf_put_bytes_raw(&s->tail, bytes);
    if (!s->in_memory && s->tail.len >= SPOOL_MEMORY_BYTES) write_tail(s);
}

uint64_t spool_size(const struct spool *s)
{
    return s->written + s->tail.len;
}

void spool_truncate(struct spool *s, uint64_t size)
{
    if (size < s->written) s->written = size;
    s->tail.len = (size_t) (size - s->written);
}

static void map_file(struct spool *s)
{
    write_tail(s);
    buf_fini(&s->tail);
    if (s->error != 0) return;
    void *at = mmap(NULL, (size_t) s->written, PROT_READ, MAP_SHARED, s->fd, 0);

    if (at == MAP_FAILED) s->error = errno;
    else s->map = bytes_of(at, (size_t) s->written);
}

int spool_read(struct spool *s, const char *command, struct bytes *all)
{
    char why[512];

    if (s->written > 0 && s->map.ptr == NULL) map_file(s);
    *all = s->written > 0 ? s->map : buf_bytes(&s->tail);
    if (s->error == 0) return 0;
    snprintf(why, sizeof why,
             "cannot write a temporary file in %.300s: %s. Set TMPDIR to another directory",
             directory(), strerror(s->error));
    return report_error(command, os_error_code(s->error), why);
}

/* The addresses stay valid: a released page is read from the file again. */
void spool_note_read(struct spool *s, size_t len)
{
    s->resident += len;
    if (s->resident < RESIDENT_BYTES_MAX || s->map.ptr == NULL) return;
    (void) madvise((void *) s->map.ptr, s->map.len, MADV_DONTNEED);
    s->resident = 0;
}

void spool_fini(struct spool *s)
{
    if (s->map.ptr != NULL) munmap((void *) s->map.ptr, s->map.len);
    if (s->fd != 0) close(s->fd);
    buf_fini(&s->tail);
    *s = (struct spool){ 0 };
}
