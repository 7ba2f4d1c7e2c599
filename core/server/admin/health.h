/* health.h -- the responses to the liveness, readiness and leader probes. Pure.
 *
 * Liveness   Fails, by not responding, only for problems that a restart fixes.
 *            It needs no quorum, so that an outage does not restart the healthy servers.
 * Readiness  This server can answer a strong read. Elections are brief, so a server
 *            without a leader stays ready meanwhile, and its clients need not move. */
#ifndef CORE_SERVER_ADMIN_HEALTH_H
#define CORE_SERVER_ADMIN_HEALTH_H

#include "core/base/bytes.h"

enum { HEALTH_LINE_MAX = 256, HEALTH_LATE_MS = 2000 };

struct health {
    bool stopping;
    bool joined;        /* false until this server has contacted the other members */
    char waits_for[64]; /* the members that this server is waiting for */
    bool copies;        /* this server is installing a peer's snapshot */
    bool leads;         /* this server is the leader and is serving */
    bool leader_known;
    uint64_t leaderless_ms;
    /* An upper bound on the age of the applied state, or UINT64_MAX if unknown. */
    uint64_t lag_ms;
    uint64_t lag_slots; /* the number of slots known to be chosen but not yet applied */
    bool differs;       /* this server's on-disk state is corrupt */
    /* Writes are rejected for lack of disk space, on this server or on too many others. */
    bool disk_full;
};

enum health_asks { HEALTH_STRONG, HEALTH_ANY, HEALTH_WRITES };

/* Returns 200 or 503, with one line of explanation. */
int health_ready(const struct health *h, enum health_asks asks, char line[HEALTH_LINE_MAX]);
int health_leads(const struct health *h, char line[HEALTH_LINE_MAX]);

/* True if a probe needs a linearizable read to find out whether this server is up to
 * date. */
bool health_is_vague(const struct health *h);

/* Appends one line for each check. */
void health_list(const struct health *h, struct buf *out);

#endif
