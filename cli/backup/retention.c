#include "cli/backup/retention.h"

#include <stdlib.h>
#include <string.h>

enum { HOUR = 3600, DAY = 24 * HOUR, WEEK = 7 * DAY, COUNT_MAX = 100000 };

static uint32_t period_of(char letter)
{
    return letter == 'h' ? HOUR : letter == 'd' ? DAY : letter == 'w' ? WEEK : 0;
}

bool retention_parse(const char *text, struct retention_rules *rules)
{
    *rules = (struct retention_rules){ 0 };
    for (;; text++) {
        char *end;
        const size_t digits = strspn(text, "0123456789");
        const unsigned long count = strtoul(text, &end, 10);

        if (digits == 0 || count == 0 || count > COUNT_MAX || period_of(*end) == 0)
            return false;
        if (rules->count == RETENTION_RULES_MAX) return false;
        rules->at[rules->count].count = (uint32_t) count;
        rules->at[rules->count++].seconds = period_of(*end);
        text = end + 1;
        if (*text == '\0') return true;
        if (*text != ',') return false;
    }
}

/* Weeks begin on Mondays; 1970 began on a Thursday. */
static int64_t period_at(int64_t time, uint32_t seconds)
{
    return (seconds == WEEK ? time + 3 * DAY : time) / seconds;
}

void retention_choose(const struct retention_rules *rules, const int64_t *times,
                      size_t count, bool *kept)
{
    memset(kept, 0, count * sizeof *kept);
    for (size_t rule = 0; rule < rules->count; rule++) {
        const uint32_t seconds = rules->at[rule].seconds;
        uint32_t left = rules->at[rule].count;

        for (size_t i = 0; i < count && left > 0; i++) {
            if (i > 0 && period_at(times[i], seconds) == period_at(times[i - 1], seconds))
                continue;
            kept[i] = true;
            left--;
        }
    }
}
