/* failing_calls.h -- makes the n-th libc call of a given kind fail.
 *
 * Include it once per program. Its definitions override libc's, also for libraries. A run
 * without a failure counts the calls, which shows how many can be made to fail. Calls on
 * standard descriptors are not counted. */
#ifndef TESTS_LIB_FAILING_CALLS_H
#define TESTS_LIB_FAILING_CALLS_H

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* clang-format off */
#define CALL_KINDS(X) X(NONE) X(WRITE) X(SYNC) X(OPEN) X(RENAME) X(UNLINK) X(SPACE) X(MEMORY)
/* clang-format on */
enum call_kind {
#define X(name) CALL_##name,
    CALL_KINDS(X)
#undef X
        CALL_KINDS_COUNT
};

static struct {
    atomic_int kind; /* CALL_NONE: none fails */
    /* `count` calls fail, starting with number `first` (from 1). */
    atomic_long first, count;
    int error;
    const char *only;   /* only syncs of files with this text in their name; NULL: all */
    atomic_int open_us; /* a delay for each open */
    atomic_long calls[CALL_KINDS_COUNT];
} failing;

static inline bool call_fails(enum call_kind kind)
{
    const long number = atomic_fetch_add(&failing.calls[kind], 1) + 1;
    const long first = atomic_load(&failing.first);

    if (atomic_load(&failing.kind) != (int) kind || number < first) return false;
    if (number >= first + atomic_load(&failing.count)) return false;
    errno = failing.error;
    return true;
}

static inline bool sync_fails(int fd)
{
    char link[64], name[4096];

    if (failing.only == NULL) return call_fails(CALL_SYNC);
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t len = readlink(link, name, sizeof name - 1);
    name[len < 0 ? 0 : len] = '\0';
    return strstr(name, failing.only) != NULL && call_fails(CALL_SYNC);
}

ssize_t write(int fd, const void *bytes, size_t len)
{
    if (fd > 2 && call_fails(CALL_WRITE)) return -1;
    return syscall(SYS_write, fd, bytes, len);
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t at)
{
    if (call_fails(CALL_WRITE)) return -1;
    return syscall(SYS_pwrite64, fd, bytes, len, at);
}

int fsync(int fd)
{
    return sync_fails(fd) ? -1 : (int) syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return sync_fails(fd) ? -1 : (int) syscall(SYS_fdatasync, fd);
}

int open(const char *name, int flags, ...)
{
    va_list args;

    va_start(args, flags);
    const int mode = (flags & O_CREAT) != 0 ? va_arg(args, int) : 0;
    va_end(args);
    if (failing.open_us > 0) usleep((unsigned) failing.open_us);
    return call_fails(CALL_OPEN) ? -1
                                 : (int) syscall(SYS_openat, AT_FDCWD, name, flags, mode);
}

int openat(int dir, const char *name, int flags, ...)
{
    va_list args;

    va_start(args, flags);
    const int mode = (flags & O_CREAT) != 0 ? va_arg(args, int) : 0;
    va_end(args);
    return call_fails(CALL_OPEN) ? -1 : (int) syscall(SYS_openat, dir, name, flags, mode);
}

int rename(const char *from, const char *to)
{
    return call_fails(CALL_RENAME) ? -1 : (int) syscall(SYS_rename, from, to);
}

int renameat(int from_dir, const char *from, int to_dir, const char *to)
{
    if (call_fails(CALL_RENAME)) return -1;
    return (int) syscall(SYS_renameat, from_dir, from, to_dir, to);
}

int link(const char *from, const char *to)
{
    return call_fails(CALL_RENAME) ? -1 : (int) syscall(SYS_link, from, to);
}

int unlink(const char *name)
{
    return call_fails(CALL_UNLINK) ? -1 : (int) syscall(SYS_unlink, name);
}

int unlinkat(int dir, const char *name, int flags)
{
    return call_fails(CALL_UNLINK) ? -1 : (int) syscall(SYS_unlinkat, dir, name, flags);
}

int ftruncate(int fd, off_t len)
{
    return call_fails(CALL_SPACE) ? -1 : (int) syscall(SYS_ftruncate, fd, len);
}

int fallocate(int fd, int mode, off_t at, off_t len)
{
    return call_fails(CALL_SPACE) ? -1 : (int) syscall(SYS_fallocate, fd, mode, at, len);
}

int posix_fallocate(int fd, off_t at, off_t len)
{
    if (call_fails(CALL_SPACE)) return failing.error;
    return syscall(SYS_fallocate, fd, 0, at, len) == 0 ? 0 : errno;
}

/* AddressSanitizer supplies its own allocator. */
#ifndef __SANITIZE_ADDRESS__
extern void *__libc_malloc(size_t size);
extern void *__libc_calloc(size_t count, size_t size);
extern void *__libc_realloc(void *ptr, size_t size);

void *malloc(size_t size)
{
    return call_fails(CALL_MEMORY) ? NULL : __libc_malloc(size);
}

void *calloc(size_t count, size_t size)
{
    return call_fails(CALL_MEMORY) ? NULL : __libc_calloc(count, size);
}

void *realloc(void *ptr, size_t size)
{
    return call_fails(CALL_MEMORY) ? NULL : __libc_realloc(ptr, size);
}
#endif

#endif
