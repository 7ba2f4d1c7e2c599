/* t_backup_retention.c -- which backups a schedule keeps. */
#include "cli/backup/retention.h"
#include "tests/lib/tap.h"

enum { HOUR = 3600, DAY = 24 * HOUR };
static const int64_t noon = 1767268800; /* 2026-01-01T12:00:00Z, a Thursday */

static struct retention_rules rules;

static void choose(const int64_t *times, size_t count, bool *kept)
{
    static struct retention_backup all[365 * 24];

    for (size_t i = 0; i < count; i++) all[i].time = times[i];
    retention_choose(&rules, all, count);
    for (size_t i = 0; i < count; i++) kept[i] = all[i].kept;
}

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
    choose(times, 5, kept);
    OK(kept[0] && !kept[1] && kept[2] && !kept[3] && !kept[4]);
    OK(retention_parse("1h,2d", &rules));
    choose(times, 5, kept);
    OK(kept[0] && !kept[1] && !kept[2] && !kept[3] && kept[4]);
}

static void weeks_begin_on_mondays(void)
{
    const int64_t times[] = { noon, noon - 3 * DAY,
                              noon - 4 * DAY }; /* Thursday, Monday, Sunday */
    bool kept[3];

    OK(retention_parse("9w", &rules));
    choose(times, 3, kept);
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
    choose(times, COUNT, kept);
    for (int i = 0; i < COUNT; i++) left += kept[i];
    OK(kept[0]);
    OK(left >= 24 + 12 + 5 && left <= 24 + 14 + 8);
}

static struct retention_backup directory[400];
static size_t saved;

/* One run of the job. */
static void save(int64_t time, uint64_t nodes)
{
    size_t left = 0;

    memmove(directory + 1, directory, saved++ * sizeof *directory);
    directory[0] = (struct retention_backup){ time, nodes, 1000, false };
    retention_choose(&rules, directory, saved);
    retention_keep_before_accidents(&rules, time, directory, saved);
    for (size_t i = 0; i < saved; i++) {
        if (directory[i].kept) directory[left++] = directory[i];
    }
    saved = left;
}

static bool has(int64_t time)
{
    for (size_t i = 0; i < saved; i++) {
        if (directory[i].time == time) return true;
    }
    return false;
}

static void a_run_just_after_an_accident_keeps_the_backups_of_the_same_hour(void)
{
    OK(retention_parse("24h,14d,8w", &rules));
    saved = 0;
    for (int minute = 0; minute < 60; minute += 20) save(noon + minute * 60, 1000);
    for (int hour = 1; hour < 24; hour++) save(noon + hour * HOUR, 1000);
    OK(has(noon) && has(noon + 20 * 60));
    save(noon + 25 * HOUR, 1000);
    OK(!has(noon) && !has(noon + 20 * 60));
}

static void the_backup_before_a_large_loss_stays_as_long_as_the_longest_rule(void)
{
    OK(retention_parse("24h,14d", &rules));
    saved = 0;
    save(noon - HOUR, 1000);
    save(noon, 1000);
    save(noon + HOUR, 800);
    for (int hour = 2; hour < 14 * 24; hour++) save(noon + hour * HOUR, 2000);
    OK(has(noon) && !has(noon - HOUR));
    save(noon + 14 * DAY, 2000);
    OK(!has(noon));
}

static void frequent_backups_of_a_varying_tree_leave_a_limited_number(void)
{
    OK(retention_parse("24h,14d", &rules));
    saved = 0;
    for (int minute = 0; minute < 3 * 24 * 60; minute++)
        save(noon + minute * 60, minute % 2 == 0 ? 1000 : 100);
    OK(saved <= 24 + 4 + RETENTION_RECENT_MAX + 2 * RETENTION_LOSSES_MAX);
}

int main(void)
{
    TEST(rules_are_numbers_with_a_period);
    TEST(the_newest_of_each_period_stays);
    TEST(weeks_begin_on_mondays);
    TEST(a_year_of_hourly_backups_leaves_what_was_asked_for);
    TEST(the_number_of_rules_is_limited);
    TEST(a_run_just_after_an_accident_keeps_the_backups_of_the_same_hour);
    TEST(the_backup_before_a_large_loss_stays_as_long_as_the_longest_rule);
    TEST(frequent_backups_of_a_varying_tree_leave_a_limited_number);
    return tap_done();
}
