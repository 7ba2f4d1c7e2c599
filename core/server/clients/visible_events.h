/* visible_events.h -- checks watch events against the permissions of their client. */
#ifndef CORE_SERVER_CLIENTS_VISIBLE_EVENTS_H
#define CORE_SERVER_CLIENTS_VISIBLE_EVENTS_H

#include "core/server/clients/service_state.h"

/* A client resumes a watch with any zxid that its connection has received. */
static inline bool resumes_watches(const struct conn *c)
{
    return c->wire->progress != NULL;
}

/* Reduces the firings to those that the client may see. They are copied only if one is hidden.
 * False: the client has to read again. */
bool visible_events_choose(const struct conn *c, uint64_t zxid,
                           const struct changes *changes,
                           const struct watch_firing **firings, size_t *count);
/* True if the event is hidden. */
bool visible_events_skip(struct conn *c, struct bytes path);

#endif
