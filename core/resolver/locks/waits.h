/* waits.h -- what a waiting call waits for, in terms of locks. */
#ifndef CORE_RESOLVER_LOCKS_WAITS_H
#define CORE_RESOLVER_LOCKS_WAITS_H

#include "core/resolver/calls/calls.h"

struct request wait_request(const struct parked_call *c);
bool request_calls(const struct request *q, const char *recipe, const char *function);
/* The argument `label`, or no bytes if that is no text of at most 100 bytes. */
struct bytes request_label(const struct request *q);
uint64_t wait_age_ms(const struct resolver *r, const struct parked_call *c);

/* Appends the paths of the call's locks, each as buf_put_bytes(). */
void wait_put_locks(const struct resolver *r, const struct parked_call *c,
                    const struct request *q, struct buf *paths);
/* Reads the node whose data is the path of the call's place in the lock's queue (lua/api/line.c). */
bool wait_find_note(struct resolver *r, const struct parked_call *c, struct bytes lock,
                    struct node *note);

#endif
