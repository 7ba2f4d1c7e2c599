#include "core/base/os_time.h"

#include <sys/random.h>

#include "core/base/check.h"

#define NS_PER_S 1000000000u

uint64_t os_ns(clockid_t clock)
{
    struct timespec t;

    CHECK(clock_gettime(clock, &t) == 0);
    return (uint64_t) t.tv_sec * NS_PER_S + (uint64_t) t.tv_nsec;
}

uint64_t os_us(clockid_t clock)
{
    return os_ns(clock) / 1000;
}

uint64_t os_ms(clockid_t clock)
{
    return os_ns(clock) / 1000000;
}

struct timespec os_after_ms(clockid_t clock, uint64_t ms)
{
    const uint64_t ns = os_ns(clock) + ms % 1000 * 1000000;

    return (struct timespec){ .tv_sec = (time_t) (ns / NS_PER_S + ms / 1000),
                              .tv_nsec = (long) (ns % NS_PER_S) };
}

void os_cond_init(pthread_cond_t *cond)
{
    pthread_condattr_t attributes;

    CHECK(pthread_condattr_init(&attributes) == 0);
    CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(cond, &attributes) == 0);
    pthread_condattr_destroy(&attributes);
}

uint64_t os_random(void)
{
    uint64_t drawn;

    CHECK(getrandom(&drawn, sizeof drawn, 0) == (ssize_t) sizeof drawn);
    return drawn;
}

uint64_t os_seed(void)
{
    uint64_t drawn;

    if (getrandom(&drawn, sizeof drawn, GRND_NONBLOCK) == (ssize_t) sizeof drawn)
        return drawn;
    return os_ns(CLOCK_BOOTTIME);
}
