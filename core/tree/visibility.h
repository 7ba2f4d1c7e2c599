/* visibility.h -- the one check of what a user may see, for listings, history, watches and diagnostics.
 *
 * V1 A path is visible if the user's rules allow reading it, and so do the ZooKeeper ACLs of the node and
 *    of the directories between it and the top of the listing.
 * V2 A past value also needs the permission to change the node.
 * V3 So that a reader who follows a node can reconnect, a value that was replaced in the last
 *    RECENT_PAST_MS is exempt from V2, unless the reader's rules have changed since. Pure. */
#ifndef CORE_TREE_VISIBILITY_H
#define CORE_TREE_VISIBILITY_H

#include "core/tree/acl_access.h"

enum { RECENT_PAST_MS = 60000 };

enum visibility {
    VISIBLE,
    HIDDEN_NODE,
    ACL_IS_LOST, /* the ACL of that moment is no longer known */
};

struct observer {
    struct acl_subject subject;
    struct kv_view *view;
    /* Finds the ACL that a node had at another moment, or returns false. NULL: `view` has the ACLs. */
    bool (*past_acl)(const struct observer *o, struct bytes path, struct bytes *acl);
    uint64_t steps;    /* of the checks so far, as in acl_allows() */
    size_t hiding_len; /* of the path that ended the latest walk */
};

/* The rules' part of V1 and V2. It records no denial. */
static inline bool rules_let(const struct permission_request *who, unsigned right,
                             struct bytes path)
{
    return who == NULL || who->only_notes || who->may(who, right, path);
}

/* The ACLs' part of V1: walks from `path` up to `top`, and stops at the first node that is not visible. */
enum visibility visibility_walk(struct observer *o, struct bytes top, struct bytes path);
/* V2, for a visible path. */
bool visibility_has_past(struct observer *o, struct bytes path);

/* The configuration (recipes/config.lua) of which `path` is a kept version, or no bytes. */
struct bytes visibility_config_of(struct bytes path);

#endif
