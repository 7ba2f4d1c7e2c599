/* quiet_fork.h -- fork() for tests whose other threads are running.
 *
 * Unlike glibc, the AddressSanitizer of GCC 12 does not take its allocator's locks around
 * fork(). If another thread is allocating at that moment, the child can hang in its own
 * next allocation. Builds without the sanitizer fork at once. */
#ifndef TESTS_LIB_QUIET_FORK_H
#define TESTS_LIB_QUIET_FORK_H

#include <unistd.h>

#ifdef __SANITIZE_ADDRESS__
#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static inline bool thread_is_asleep(long thread)
{
    char path[64], line[128] = "";

    snprintf(path, sizeof path, "/proc/self/task/%ld/stat", thread);
    FILE *file = fopen(path, "re");

    if (file == NULL) return true; /* it has ended */
    const bool has_ended = fgets(line, sizeof line, file) == NULL;

    fclose(file);
    return has_ended || strstr(line, ") S ") != NULL;
}

static inline bool other_threads_are_asleep(void)
{
    DIR *threads = opendir("/proc/self/task");
    bool asleep = true;

    if (threads == NULL) return true;
    for (const struct dirent *e; asleep && (e = readdir(threads)) != NULL;) {
        const long thread = strtol(e->d_name, NULL, 10);

        asleep = thread == 0 || thread == gettid() || thread_is_asleep(thread);
    }
    closedir(threads);
    return asleep;
}

/* Two checks in a row, because one thread can wake another during a check. */
static inline pid_t quiet_fork(void)
{
    for (int tries = 0, quiet = 0; tries < 1000 && quiet < 2; tries++) {
        usleep(1000);
        quiet = other_threads_are_asleep() ? quiet + 1 : 0;
    }
    return fork();
}
#else
static inline pid_t quiet_fork(void)
{
    return fork();
}
#endif

#endif
