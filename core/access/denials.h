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

enum { DENIALS_MAX = LIMIT(1024, 16), DENIAL_WORD_MAX = 32 };

struct denial_row {
    uint64_t by; /* core/access/principal.h */
    char right[DENIAL_WORD_MAX];
    struct buf path;
    int64_t time_ms; /* UTC, of the last time */
    uint64_t count;
    uint64_t told; /* of them, for whoever writes them down */
    uint64_t hash; /* 0: the row is free */
    uint64_t order;
};

struct denials {            /* zeroed */
    int64_t now_ms;         /* UTC: the owner sets it */
    uint64_t orders;        /* given out */
    struct denial_row *row; /* DENIALS_MAX, once there is one */
};

void denials_fini(struct denials *r);

/* `r` NULL: nobody wants to know. */
void denials_add(struct denials *r, uint64_t by, const char *right, struct bytes path);

/* The next older one; `after` NULL: the newest. NULL at the end. */
struct denial_row *denials_next(const struct denials *r, const struct denial_row *after);

#endif
