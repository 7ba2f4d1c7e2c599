/* findings.h -- the results of health checks, as `tidelock doctor`, `tidelock status` and
 * the admin page present them. Pure. */
#ifndef CORE_HEALTH_FINDINGS_H
#define CORE_HEALTH_FINDINGS_H

#include "core/base/bytes.h"

/* The worst level is the exit status of `tidelock doctor`. */
enum finding_level {
    FINDING_SKIPPED = -1, /* the user may not run this check */
    FINDING_OK = 0,
    FINDING_WARN = 1,
    FINDING_BAD = 2,
};

struct finding {
    enum finding_level level;
    const char *check; /* static; a stable name for scripts, such as "disk" */
    char *what;
    char *to_do; /* NULL: no action is needed */
};

/* Zeroed, it is empty. The most severe findings come first, and findings of one level
 * keep the order in which they were added. */
struct findings {
    struct finding *at;
    size_t count;
};

void findings_add(struct findings *f, enum finding_level level, const char *check,
                  const char *to_do, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
void findings_fini(struct findings *f);

enum finding_level findings_worst(const struct findings *f); /* at least FINDING_OK */
const char *finding_level_name(enum finding_level level);    /* such as "warn" */
/* Appends [{"level", "what", "to_do", "check"}, ...]. */
void findings_put_json(const struct findings *f, struct buf *out);

#endif
