/* retention.h -- decides which backups in a directory are kept.
 *
 * "24h,14d,8w" keeps the newest backup from each of the last 24 hours, 14 days and 8
 * weeks that have a backup, in UTC. A backup that no rule keeps is deleted. Pure. */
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

/* Accepts the units h, d and w. Returns false if the text is not a list of rules. */
bool retention_parse(const char *text, struct retention_rules *rules);
/* `times` are UTC seconds, newest first. */
void retention_choose(const struct retention_rules *rules, const int64_t *times,
                      size_t count, bool *kept);

#endif
