/* retention.h -- which backups of a folder are kept: "24h,14d,8w" is the newest of each
 * of the last 24 hours that have one, of 14 days and of 8 weeks, all by UTC. What no rule
 * keeps goes. Pure. */
#ifndef CLI_BACKUP_RETENTION_H
#define CLI_BACKUP_RETENTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { RETENTION_RULES_MAX = 8 };

struct retention_rules {
    struct {
        uint32_t count;
        uint32_t seconds; /* of a period */
    } at[RETENTION_RULES_MAX];
    size_t count;
};

/* h, d and w; false: the text names no rules. */
bool retention_parse(const char *text, struct retention_rules *rules);
/* `times`: seconds of UTC, the newest first. */
void retention_choose(const struct retention_rules *rules, const int64_t *times,
                      size_t count, bool *kept);

#endif
