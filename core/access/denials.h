/* denials.h -- the most recently denied requests, which show administrators what
 * permissions are missing.
 *
 * Identical denials share one row with a count. There are DENIALS_MAX rows, and a new
 * row replaces the least recently seen. In permissive mode, the rows are the requests
 * that would have been denied. Pure. */
#ifndef CORE_ACCESS_DENIALS_H
#define CORE_ACCESS_DENIALS_H

#include "core/base/bytes.h"
#include "core/base/limits.h"
#include "core/base/list.h"
#include "core/base/table.h"

enum { DENIALS_MAX = LIMIT(1024, 16), DENIAL_WORD_MAX = 32 };
/* An invalid path can be as long as a request, and one of ZooKeeper has up to 4 KiB. A row keeps this much of either, followed by "...". */
enum { DENIAL_INVALID_PATH_BYTES_MAX = 256 };

struct denial_row {
    uint64_t by; /* the denied principal (principal.h) */
    char right[DENIAL_WORD_MAX];
    struct buf path;
    int64_t time_ms; /* the time of the latest denial, in UTC */
    uint64_t count;
    uint64_t told; /* how many of these denials the audit log has recorded */
    struct table_link link;
    struct list member;
};

struct denials {             /* a zeroed struct is empty */
    int64_t now_ms;          /* the current time in UTC, which the caller sets */
    uint64_t seed;           /* secret, or a user could choose paths that share a bucket */
    struct table rows;       /* by the hash of the principal, permission and path */
    struct list by_age;      /* oldest first; initialized with the first row */
    bool has_dropped_untold; /* a replaced row had denials that the audit log lacks */
};

void denials_fini(struct denials *r);

/* Does nothing if `r` is NULL. */
void denials_add(struct denials *r, uint64_t by, const char *right, struct bytes path);

/* Returns the next older row, or NULL at the end. Pass NULL to get the newest row. */
struct denial_row *denials_next(const struct denials *r, const struct denial_row *after);

#endif
