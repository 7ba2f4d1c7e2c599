#include "cli/common/enforcement.h"

#include "cli/common/broadcast.h"
#include "cli/common/report.h"
#include "cli/common/status_facts.h"
#include "core/health/checks.h"

/* Servers are indexed by ID, because two addresses may lead to the same server. */
static void take_status(void *ctx, const msgpack_object *result)
{
    struct server_facts *servers = ctx, facts;

    status_facts_read(result, &facts);
    if (facts.node >= 1 && facts.node <= NODES_MAX) servers[facts.node - 1] = facts;
}

void enforcement_warn(const struct options *o)
{
    struct server_facts servers[NODES_MAX] = { 0 };
    const struct cluster_facts cluster = { .servers = servers, .count = NODES_MAX };
    struct findings f = { 0 };

    (void) broadcast_receive(o, METHOD_STATUS, take_status, servers);
    check_enforcement(&f, &cluster);
    for (size_t i = 0; i < f.count; i++)
        report_note(o->command, "WARNING: %s; %s", f.at[i].what, f.at[i].to_do);
    findings_fini(&f);
}
