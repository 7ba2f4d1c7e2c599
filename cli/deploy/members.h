/* members.h -- finds and removes members by their peer address, which is all that a bundle knows. */
#ifndef CLI_DEPLOY_MEMBERS_H
#define CLI_DEPLOY_MEMBERS_H

#include "cli/common/options.h"

struct found_member {
    uint32_t id; /* 0: no member has the address */
    bool is_joining;
};

/* These print any error, and return the exit status. */
int members_find(const struct options *o, const char *peer, struct found_member *m);
/* Finds a member whose address is not among `peers`, which are separated by commas. */
int members_find_other(const struct options *o, struct bytes peers, struct found_member *m);
/* Like `tidelock member remove`. Succeeds if no member has the address. */
int members_remove(const struct options *o, const char *peer);
/* Lets a server join from an address that was removed. */
int members_readmit(const struct options *o, const char *peer);

#endif
