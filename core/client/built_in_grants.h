/* built_in_grants.h -- what is particular to the grants of the built-in recipes. The wrappers pass
 * these descriptions to grants.h. */
#ifndef CORE_CLIENT_BUILT_IN_GRANTS_H
#define CORE_CLIENT_BUILT_IN_GRANTS_H

#include "core/client/grants.h"

extern const struct grant_function LOCK_ACQUIRE, LOCK_ACQUIRE_ALL, LOCK_RELEASE,
    RWLOCK_READ, RWLOCK_WRITE, RWLOCK_RELEASE, SEMAPHORE_ACQUIRE, SEMAPHORE_RELEASE,
    ELECTION_CAMPAIGN, ELECTION_RESIGN, QUEUE_CLAIM, QUEUE_DONE, QUEUE_GIVE_BACK,
    QUEUE_EXTEND, QUEUE_RETRY, REGISTRY_JOIN, REGISTRY_LEAVE;

/* For an application that calls a built-in function by its name. NULL: it is none of them. */
const struct grant_function *built_in_grant_function(const char *name);

#endif
