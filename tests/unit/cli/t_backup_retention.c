/* t_backup_retention.c -- which backups a schedule keeps. */
#include "cli/backup/retention.h"
#include "tests/lib/tap.h"

enum { HOUR = 3600, DAY = 24 * HOUR };
static const int64_t noon = 1767268800; /* 2026-01-01T12:00:00Z, a Thursday */

static struct retention_rules rules;

static void rules_are_numbers_with_a_period(void)
{
    static const char *const wrong[] = { "",        "24",  "h",  "0h", "24h,",
                                         "24h 14d", "-1h", "1m", ",1h" };

    OK(retention_parse("24h,14d,8w", &rules));
    IS(rules.count, 3);
    IS(rules.at[1].count, 14);
    IS(rules.at[1].seconds, DAY);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        OK(!retention_parse(wrong[i], &rules));
}

static void the_number_of_rules_is_limited(void)
{
    OK(retention_parse("1h,2h,3h,4h,5h,6h,7h,8h", &rules));
    IS(rules.count, RETENTION_RULES_MAX);
    OK(!retention_parse("1h,2h,3h,4h,5h,6h,7h,8h,9h", &rules));
    OK(!retention_parse("4294967297h", &rules));
}

static void the_newest_of_each_period_stays(void)
{
    const int64_t times[] = { noon + 1800, noon + 60, noon - 60, noon - 2 * HOUR,
                              noon - DAY };
    bool kept[5];

    OK(retention_parse("2h", &rules));
    retention_choose(&rules, times, 5, kept);
    OK(kept[0] && !kept[1] && kept[2] && !kept[3] && !kept[4]);
    OK(retention_parse("1h,2d", &rules));
    retention_choose(&rules, times, 5, kept);
    OK(kept[0] && !kept[1] && !kept[2] && !kept[3] && kept[4]);
}

static void weeks_begin_on_mondays(void)
{
    const int64_t times[] = { noon, noon - 3 * DAY,
                              noon - 4 * DAY }; /* Thursday, Monday, Sunday */
    bool kept[3];

    OK(retention_parse("9w", &rules));
    retention_choose(&rules, times, 3, kept);
    OK(kept[0] && !kept[1] && kept[2]);
}

static void a_year_of_hourly_backups_leaves_what_was_asked_for(void)
{
    enum { COUNT = 365 * 24 };
    static int64_t times[COUNT];
    static bool kept[COUNT];
    size_t left = 0;

    for (int i = 0; i < COUNT; i++) times[i] = noon - (int64_t) i * HOUR;
    OK(retention_parse("24h,14d,8w", &rules));
    retention_choose(&rules, times, COUNT, kept);
    for (int i = 0; i < COUNT; i++) left += kept[i];
    OK(kept[0]);
    OK(left >= 24 + 12 + 5 && left <= 24 + 14 + 8);
}

int main(void)
{
    TEST(rules_are_numbers_with_a_period);
    TEST(the_newest_of_each_period_stays);
    TEST(weeks_begin_on_mondays);
    TEST(a_year_of_hourly_backups_leaves_what_was_asked_for);
    TEST(the_number_of_rules_is_limited);
    return tap_done();
}
