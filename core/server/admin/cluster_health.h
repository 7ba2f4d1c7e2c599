/* cluster_health.h -- the health of the whole cluster, as one server knows it.
 *
 * From format level 3 on, every server sends a report to all others once a second. The
 * admin page of any server can therefore show another server's full disk or `access`
 * setting. The leader's report also lists the members that respond to it.
 *
 * Invariant C1: a member counts as responding only if a message arrived from it recently.
 * An open connection is not enough, because a frozen process keeps its connections. */
#ifndef CORE_SERVER_ADMIN_CLUSTER_HEALTH_H
#define CORE_SERVER_ADMIN_CLUSTER_HEALTH_H

#include "core/health/checks.h"
#include "core/server/admin/health.h"
#include "core/server/clients/service_state.h"

enum { HEALTH_REPORT_MS = 1000, HEALTH_REPORT_VALID_MS = 4000 };

struct member_sets {
    nodes_set responding;
    nodes_set helping; /* responding voters that are up to date and can store writes */
};

struct cluster_health {
    struct service *service; /* borrowed; the functions need its driver */
    struct health_report {
        uint64_t received_ms; /* 0: never */
        bool leads;
        struct member_sets sets; /* only if it leads */
        struct server_facts facts;
    } reports[NODES_MAX]; /* by id - 1 */
};

void cluster_health_send(const struct cluster_health *c); /* every HEALTH_REPORT_MS */
void cluster_health_receive(struct cluster_health *c, uint32_t from, struct bytes report);

/* The member's latest report, or NULL if it has sent none recently. */
const struct health_report *cluster_health_report(const struct cluster_health *c,
                                                  uint32_t id);

void cluster_health_members(const struct cluster_health *c, struct member_sets *sets);
/* How many more voters may fail. Negative: there is no quorum. */
int cluster_health_tolerates(const struct cluster_health *c);
/* Without `names_timers`, failing timers are only counted. */
void cluster_health_check(const struct cluster_health *c, const struct health *own,
                          bool names_timers, struct findings *f);

#endif
