/* own_overlaps.h -- warns when the `own` rules of two users name the same recipes. */
#ifndef CLI_AUTH_OWN_OVERLAPS_H
#define CLI_AUTH_OWN_OVERLAPS_H

#include "cli/common/ask.h"

/* Call after the user o->words[0] was added or its rules were changed. Checks that user and the
 * users who inherit its rules. For a new user without `own` rules, it checks what would overlap
 * if the user got the ${user} patterns of the other users. */
void own_overlaps_warn(const struct options *o, struct remote *remote, bool is_new);

#endif
