/* bad_disk.c -- makes a good disk bad, for a server that is started with it:
 *
 *     LD_PRELOAD=libbad_disk.so BAD_DISK=FILE tidelockd ...
 *
 * As soon as FILE says something, each pwrite() fails if it begins with a `w`, else each
 * fdatasync(), with the error that a dying disk gives. If it begins with an `r`,
 * nothing fails, but the first read of each place in the state's files takes READ_US,
 * as on a slow disk when the system has nothing in memory yet; and its count of what a
 * thread waited for says so. If it begins with an `h`, syncs and reads hang until FILE is gone;
 * with a `j`, only syncs do.
 * If it begins with a `d`, each sync takes SYNC_US longer; with
 * an `f`, it is full. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { READ_US = 5000, SYNC_US = 100000, READ_BLOCKS = 8, PAGE_BYTES = 4096, PLACES = 1 << 20 };

static _Thread_local long blocks_read;
static atomic_bool in_memory[PLACES]; /* by file and page; some share a place */

/* What fails now; 0 = nothing. */
static char fails(void)
{
    const char *path = getenv("BAD_DISK");
    char what = 0;
    int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) return 0;
    if (read(fd, &what, 1) <= 0) what = 0; /* it is being written */
    close(fd);
    return what;
}

/* FILE.hangs tells that something does. */
static void hang(char mode)
{
    char name[4096];

    for (bool first = true; fails() == mode; first = false, usleep(READ_US)) {
        if (!first) continue;
        snprintf(name, sizeof name, "%s.hangs", getenv("BAD_DISK"));
        close(open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    }
}

int posix_fallocate(int fd, off_t from, off_t len)
{
    void *symbol = dlsym(RTLD_NEXT, "posix_fallocate");
    int (*real)(int, off_t, off_t);

    memcpy(&real, &symbol, sizeof real);
    return fails() == 'f' ? ENOSPC : real(fd, from, len);
}

int fdatasync(int fd)
{
    void *symbol = dlsym(RTLD_NEXT, "fdatasync");
    int (*real)(int);

    memcpy(&real, &symbol, sizeof real); /* ISO C has no cast from data to a function */
    hang('h');
    hang('j');
    const char bad = fails();
    if (bad == 'd') usleep(SYNC_US);
    if (bad != 's') return real(fd);
    errno = EIO;
    return -1;
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t at)
{
    void *symbol = dlsym(RTLD_NEXT, "pwrite");
    ssize_t (*real)(int, const void *, size_t, off_t);

    memcpy(&real, &symbol, sizeof real);
    if (fails() != 'w') return real(fd, bytes, len, at);
    errno = EIO;
    return -1;
}

static int is_cold(int fd, off_t at)
{
    char link[64], name[4096];
    struct stat st;

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t len = readlink(link, name, sizeof name);
    if (len <= 4 || memcmp(name + len - 4, ".sst", 4) != 0 || fstat(fd, &st) != 0) return 0;
    const unsigned long place = st.st_ino * 4099 + (unsigned long) (at / PAGE_BYTES);
    return !atomic_exchange(&in_memory[place % PLACES], 1);
}

ssize_t pread(int fd, void *bytes, size_t len, off_t at)
{
    void *symbol = dlsym(RTLD_NEXT, "pread");
    ssize_t (*real)(int, void *, size_t, off_t);

    memcpy(&real, &symbol, sizeof real);
    hang('h');
    if (fails() == 'r' && is_cold(fd, at)) {
        blocks_read += READ_BLOCKS;
        usleep(READ_US);
    }
    return real(fd, bytes, len, at);
}

int getrusage(__rusage_who_t who, struct rusage *use)
{
    void *symbol = dlsym(RTLD_NEXT, "getrusage");
    int (*real)(__rusage_who_t, struct rusage *);

    memcpy(&real, &symbol, sizeof real);
    const int result = real(who, use);
    if (who == RUSAGE_THREAD) use->ru_inblock += blocks_read;
    return result;
}
