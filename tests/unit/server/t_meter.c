/* t_meter.c -- when the CPU clock ends a read. */
#include "core/server/clients/meter.h"
#include "tests/lib/tap.h"

static bool is_overdue(uint32_t cpu_ms, size_t listed, uint64_t reads)
{
    const struct work_clock clock = { .cpu_ms = 1000 + cpu_ms };
    const struct kv_far database = { .reads = reads };

    return meter_is_overdue(
        &(struct meter){ .database = &database, .cpu = &clock, .began_cpu_ms = 1000 },
        listed);
}

static void a_read_from_memory_has_no_time_limit(void)
{
    OK(!is_overdue(1000, 0, 0));
}

static void slow_searches_for_short_names_end_a_list(void)
{
    OK(!is_overdue(100, 20000 * 30, 1));
    OK(is_overdue(120, 20000 * 30, 1));
}

static void the_largest_list_has_time_on_a_slow_machine(void)
{
    OK(!is_overdue(300, 32 << 20, 1));
    OK(is_overdue(400, 32 << 20, 1));
}

int main(void)
{
    TEST(a_read_from_memory_has_no_time_limit);
    TEST(slow_searches_for_short_names_end_a_list);
    TEST(the_largest_list_has_time_on_a_slow_machine);
    return tap_done();
}
