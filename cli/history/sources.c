#include "cli/history/sources.h"

#include "cli/common/probe.h"

enum { PROBE_MS = 2000 };

const struct servers *sources_find(const struct options *o)
{
    static struct servers all, responding;
    static struct probe probes[SERVERS_MAX];
    char why[SERVERS_WHY_MAX];

    if (all.count > 0 || remote_servers(o->servers, &all, why, sizeof why) != 0)
        return &responding;
    (void) probe_all(probes, &all, o->timeout_ms < PROBE_MS ? o->timeout_ms : PROBE_MS);
    for (size_t i = 0; i < all.count; i++) {
        if (probes[i].node != 0) responding.at[responding.count++] = all.at[i];
    }
    return &responding;
}
