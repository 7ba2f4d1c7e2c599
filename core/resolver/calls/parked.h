/* parked.h -- keeps waiting calls and their resent copies. calls.c runs them. */
#ifndef CORE_RESOLVER_CALLS_PARKED_H
#define CORE_RESOLVER_CALLS_PARKED_H

#include "core/resolver/calls/calls.h"

struct parked_call *call_new(const struct asker *a, struct bytes request);
struct parked_call *call_find(const struct resolver *r, uint64_t session, uint64_t seq);
void call_register(struct resolver *r, struct parked_call *c);
/* Returns why the call cannot wait, or NULL. */
const char *call_limit(const struct resolver *r, const struct parked_call *c);
/* Answers the copies of a call that has its result, and frees it. */
void call_finish(struct resolver *r, struct parked_call *c);

static inline struct writer_id writer_of(const struct parked_call *c)
{
    return (struct writer_id){ .session = c->asker.session, .number = c->asker.seq };
}

/* 0 for 0. */
static inline uint64_t ms_from_now(const struct resolver *r, uint64_t ms)
{
    if (ms == 0) return 0;
    return ms > UINT64_MAX - r->now_ms ? UINT64_MAX : r->now_ms + ms;
}

#endif
