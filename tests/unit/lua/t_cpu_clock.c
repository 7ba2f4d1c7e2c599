/* t_cpu_clock.c -- a pause of the virtual machine ends no run and costs no fuel.
 *
 * Method: a pause advances every clock except the count of the thread's ticks, as on a real host.
 * Each test puts one before each reading of the CPU clock in turn. */
#include "core/base/os_time.h"
#include "lua/sandbox/cpu_clock.h"
#include "tests/lib/recipes/sandbox_rig.h"

enum { PAUSE_S = 3 }; /* more than the limit of fresh() */

static time_t paused_s;
static int readings, pause_at;
static bool has_no_ticks;

int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    if (clock == CLOCK_THREAD_TICKS)
        return has_no_ticks ? -1 : __real_clock_gettime(clock, now);
    if (clock == CLOCK_THREAD_CPUTIME_ID && ++readings == pause_at) paused_s += PAUSE_S;
    const int result = __real_clock_gettime(clock, now);

    now->tv_sec += paused_s;
    return result;
}

static void succeeds_with_a_pause_anywhere(const char *body)
{
    char source[1100];
    int pauses = 0;

    fresh();
    do {
        /* A new source is compiled again, in several pieces. */
        snprintf(source, sizeof source, "%s --[[%0900d]]", body, pauses);
        readings = 0;
        pause_at = ++pauses;
        STR(run(source), "true");
    } while (readings >= pause_at);
    OK(pauses > 5);
    honest();
    bench_fini(&b);
}

static void a_pause_ends_no_run_and_no_compilation(void)
{
    succeeds_with_a_pause_anywhere("for i = 1, 5000 do end return true");
}

static void a_pause_does_not_lower_the_fuel_that_a_recipe_sees(void)
{
    succeeds_with_a_pause_anywhere("for i = 1, 5000 do end return tx:fuel() > 900000");
}

static void a_pause_in_a_nested_call_leaves_the_caller_its_fuel(void)
{
    succeeds_with_a_pause_anywhere("for i = 1, 5000 do end tx:call('honest.f') "
                                   "for i = 1, 5000 do end return tx:fuel() > 900000");
}

/* On a busy host, the ticks can count much more time than the thread has had. */
static void the_clock_advances_with_work_and_never_goes_back(void)
{
    enum { WORK_NS = 200000000, TICKS_MS_MAX = 10000 };
    const uint64_t began_ns = cpu_clock_ns(), began_ticks_ms = os_ms(CLOCK_THREAD_TICKS);
    const time_t paused_before_s = paused_s;
    uint64_t last_ns = began_ns;
    bool went_back = false;

    for (int i = 0; last_ns - began_ns < WORK_NS &&
                    os_ms(CLOCK_THREAD_TICKS) < began_ticks_ms + TICKS_MS_MAX;
         i++) {
        if (i % 5000 == 0) pause_at = readings + 1;
        const uint64_t now_ns = cpu_clock_ns();

        went_back = went_back || now_ns < last_ns;
        last_ns = now_ns;
    }
    OK(!went_back && paused_s > paused_before_s);
    OK(last_ns - began_ns >= WORK_NS);
    OK(last_ns - began_ns < PAUSE_S * UINT64_C(1000000000));
}

static void without_the_count_of_ticks_all_time_counts(void)
{
    const uint64_t began_ns = cpu_clock_ns();

    has_no_ticks = true;
    pause_at = readings + 1;
    OK(cpu_clock_ns() - began_ns >= PAUSE_S * UINT64_C(1000000000));
    has_no_ticks = false;
}

int main(void)
{
    TEST(a_pause_ends_no_run_and_no_compilation);
    TEST(a_pause_does_not_lower_the_fuel_that_a_recipe_sees);
    TEST(a_pause_in_a_nested_call_leaves_the_caller_its_fuel);
    TEST(the_clock_advances_with_work_and_never_goes_back);
    TEST(without_the_count_of_ticks_all_time_counts);
    return tap_done();
}
