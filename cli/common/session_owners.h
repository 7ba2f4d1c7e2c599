/* session_owners.h -- finds the client that owns each session, by querying the servers
 * that the sessions are attached to. */
#ifndef CLI_COMMON_SESSION_OWNERS_H
#define CLI_COMMON_SESSION_OWNERS_H

#include "cli/common/options.h"
#include "core/base/bytes.h"

struct session_owners {
    /* An array of struct owner (see session_owners.c). Sorted by session, then attached first. */
    struct buf list;
    uint64_t next; /* The position from which the next page of sessions is fetched. */
};

/* The struct must be zeroed; unreachable servers are skipped. */
void session_owners_fetch(struct session_owners *w, const struct options *o);
void session_owners_fini(struct session_owners *w);
/* Appends text such as " (etl@host-9:812 at 10.0.3.9:50112, user etl, key 7)", or nothing if
 * the owner is unknown. */
void session_owners_put(const struct session_owners *w, uint64_t session, struct buf *out);
/* Packs the fields `client` and `user` of a map. They are empty if they are unknown. */
void session_owners_pack(const struct session_owners *w, uint64_t session, struct buf *out);
/* Returns the next session whose client's name begins with `name`, or 0. `*at` starts at 0. */
uint64_t session_owners_find(const struct session_owners *w, const char *name, size_t *at);
const char *session_owners_user(const struct session_owners *w,
                                uint64_t session); /* or "" */

#endif
