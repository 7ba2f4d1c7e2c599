/* zone.h -- where a server runs, and how much it is preferred as the leader. */
#ifndef CORE_BASE_ZONE_H
#define CORE_BASE_ZONE_H

#include "core/base/bytes.h"

enum { ZONE_BYTES_MAX = 63, LEAD_PRIORITY_MAX = 1000 };

struct placement {
    char zone[ZONE_BYTES_MAX + 1]; /* "": none, or not known */
    uint32_t lead_priority;
};

/* Letters, digits, '.', '-' and '_'. The empty name is valid. */
bool zone_is_valid(struct bytes name);

#endif
