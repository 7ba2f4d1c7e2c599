/* counters.c -- keeps gcov's counters in a file, so that they survive SIGKILL.
 *
 * gcov normally writes its counters when a process exits, but most servers in the tests are
 * killed. This file is linked last into every program and library of the coverage build.
 *
 *   COUNTERS_DIR   Each binary maps the file of its own name in this directory over its counters.
 *   COUNTERS_DUMP  The binary writes those counters as .gcda files and exits before main(). */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

extern char __start_gcov_counters[];
void __real___gcov_exit(void);

/* The alignment gives the counters before this marker whole pages of their own. */
__asm__(
    ".section gcov_counters, \"aw\", @nobits\n.balign 4096\ncounters_end: .zero 1\n.text");
extern char counters_end[] __attribute__((visibility("hidden")));

/* Replaces gcov's exit handler, which would write hundreds of files for every process. */
void __wrap___gcov_exit(void)
{
}

__attribute__((constructor)) static void map_counters(void)
{
    const char *directory = getenv("COUNTERS_DIR");
    size_t size = (uintptr_t) counters_end - (uintptr_t) __start_gcov_counters;
    Dl_info binary;
    if (directory == NULL || size == 0 || dladdr(counters_end, &binary) == 0) {
        return;
    }
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", directory, basename(binary.dli_fname));
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0) {
        return; /* The process runs as another user, so it is not measured. */
    }
    if (ftruncate(fd, (off_t) size) == 0) {
        mmap(__start_gcov_counters, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED,
             fd, 0);
    }
    close(fd);
    if (getenv("COUNTERS_DUMP") != NULL) {
        __real___gcov_exit();
        _exit(0);
    }
}
