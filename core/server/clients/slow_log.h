/* slow_log.h -- the requests that took longest lately, with what went on meanwhile: the
 * answer to "why was it slow".
 *
 * Calls of recipes may wait for others because they are meant to; so they have places of
 * their own, and never push out the rest. */
#ifndef CORE_SERVER_CLIENTS_SLOW_LOG_H
#define CORE_SERVER_CLIENTS_SLOW_LOG_H

#include "core/server/clients/job.h"

enum {
    SLOW_LOG_SLOTS = 64, /* for calls, and as many for all others */
    SLOW_LOG_THRESHOLD_US = 10000,
    SLOW_LOG_KEPT_MS = 600000,
};

struct slow_request {
    uint64_t ended_ms; /* of the loop's clock */
    uint64_t took_us;
    uint64_t queued_us; /* of it: before the server took it up */
    const char *method; /* static */
    int code;
    uint32_t leaders; /* how often the leader changed meanwhile, */
    uint32_t stalls;  /* and turns of the loop that took too long */
    uint32_t disk_us; /* what the log needed to reach the disk, at its end */
    char address[64];
    char name[64];
    uint32_t about_len;
    uint8_t about[JOB_ABOUT_BYTES];
};

struct slow_log {
    struct slow_request others[SLOW_LOG_SLOTS], calls[SLOW_LOG_SLOTS];
};

/* As a job ends. */
void slow_log_note(struct slow_log *s, const struct job *j);
/* Calls `fn` with each that is not too old, in any order. */
typedef void (*slow_log_fn)(void *ctx, const struct slow_request *r, bool is_call);
void slow_log_each(const struct slow_log *s, uint64_t now_ms, slow_log_fn fn, void *ctx);

#endif
