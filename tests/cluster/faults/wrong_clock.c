/* wrong_clock.c -- a preloaded library that shifts the wall clock. The file named by
 * WRONG_CLOCK holds the offset in seconds, and may change while the process runs. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static long wrong_s(void)
{
    const char *path = getenv("WRONG_CLOCK");
    FILE *file = path == NULL ? NULL : fopen(path, "re");
    long seconds = 0;

    if (file == NULL) return 0;
    if (fscanf(file, "%ld", &seconds) != 1) seconds = 0;
    fclose(file);
    return seconds;
}

int clock_gettime(clockid_t clock, struct timespec *t)
{
    static int (*real)(clockid_t, struct timespec *);

    if (real == NULL) *(void **) &real = dlsym(RTLD_NEXT, "clock_gettime");
    const int code = real(clock, t);

    if (code == 0 && clock == CLOCK_REALTIME) t->tv_sec += wrong_s();
    return code;
}
