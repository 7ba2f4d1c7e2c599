/* health.h -- the responses to the liveness, readiness and leader probes. Pure.
 *
 * Liveness   Fails only for problems that a restart fixes, and then by not responding.
 *            A probe that required a quorum could get all servers killed when one is down.
 * Readiness  This server can answer a strong read. Elections are brief, so a server
 *            without a leader stays ready for that long, and its clients need not move. */
#ifndef CORE_SERVER_ADMIN_HEALTH_H
#define CORE_SERVER_ADMIN_HEALTH_H

#include "core/base/bytes.h"

enum { HEALTH_LINE_MAX = 256, HEALTH_LATE_MS = 2000 };

struct health {
    bool stopping;
    bool joined;        /* false: it waits for first contact with the other members */
    char waits_for[64]; /* the members that it waits for */
    bool copies;        /* it is installing a peer's snapshot */
    bool leads;         /* it is the serving leader */
    bool leader_known;
    uint64_t leaderless_ms;
    uint64_t lag_ms;    /* the maximum age of the applied state; UINT64_MAX: unknown */
    uint64_t lag_slots; /* chosen, as far as this server knows, and not applied here */
    bool differs;       /* its on-disk state is corrupt */
    bool disk_full;     /* here, or on so many servers that writes are rejected */
};

enum health_asks { HEALTH_STRONG, HEALTH_ANY, HEALTH_WRITES };

/* Returns 200 or 503, with one line of explanation. */
int health_ready(const struct health *h, enum health_asks asks, char line[HEALTH_LINE_MAX]);
int health_leads(const struct health *h, char line[HEALTH_LINE_MAX]);

/* Whether completing a strong read now would give a more definite result. */
bool health_is_vague(const struct health *h);

/* Each check on a line of its own. */
void health_list(const struct health *h, struct buf *out);

#endif
