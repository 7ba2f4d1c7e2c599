#include "cli/cluster/spare_check.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/cluster/status_checks.h"
#include "cli/common/clock.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum {
    PROBE_MS = 2000,
    /* The leader needs this long to notice that a server has just stopped or returned. */
    SETTLE_MS = 3000,
    LOOK_US = 200000,
    WHY_MAX = 200,
};

static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks statuses;

static uint32_t bit_of(uint32_t id)
{
    return id >= 1 && id <= NODES_MAX ? UINT32_C(1) << (id - 1) : 0;
}

/* The members that answer this client, if only with a rejection. */
static uint32_t running_members(void)
{
    const struct probe *leader = &probes[statuses.leader];
    char address[SERVER_TEXT_MAX];
    uint32_t running = 0;

    for (size_t i = 0; i < servers.count; i++) {
        if (!statuses.foreign[i] && !statuses.differs[i]) running |= bit_of(probes[i].node);
        for (size_t m = 0; m < leader->members_count && probes[i].rejection != 0; m++) {
            if (strcmp(leader->members[m].client, server_text(&servers.at[i], address)) ==
                0)
                running |= bit_of(leader->members[m].node);
        }
    }
    return running;
}

/* In doubt, the server that loses its vote counts as healthy, and the others do not. Returns false
 * with `why`, and sets `is_final` if waiting will not help. */
static bool is_safe(uint32_t id, char why[WHY_MAX], bool *is_final)
{
    if (statuses.leader < 0 || statuses.at[statuses.leader].voters == 0) {
        snprintf(why, WHY_MAX, "the leader cannot be asked which servers are healthy");
        return false;
    }
    const struct server_status *leader = &statuses.at[statuses.leader];
    const uint32_t own = bit_of(id), others = leader->voters & ~own;
    const uint32_t running = running_members();
    const uint32_t ill =
        (leader->silent | leader->late | leader->full) & ~bit_of(leader->node);
    const uint32_t down = others & (ill | ~running);

    if ((leader->voters & own & ~ill) == 0) return true;
    if (down != 0) {
        snprintf(why, WHY_MAX,
                 "server %u is healthy, but server %d is down, behind or full. Repair or "
                 "remove that server first",
                 (unsigned) id, __builtin_ctz(down) + 1);
        return false;
    }
    *is_final = (running & own) != 0;
    snprintf(
        why, WHY_MAX,
        "without the vote of server %u, one failure would cause an outage. Add a server "
        "first",
        (unsigned) id);
    return __builtin_popcount(others) >= 3;
}

int spare_check(const struct options *o, uint32_t id)
{
    const uint64_t until_ms = clock_now_ms() + SETTLE_MS;
    char why[SERVERS_WHY_MAX + WHY_MAX];
    bool is_final = false;

    if (options_given(o, FLAG_FORCE)) return CLI_OK;
    if (remote_servers(o->servers, &servers, why, sizeof why) != 0)
        return report_error(o->command, ERR_CONFIG, why);
    for (; !is_final; usleep(LOOK_US)) {
        is_final = clock_now_ms() >= until_ms;
        (void) status_checks_survey(&statuses, probes, &servers, PROBE_MS);
        bool is_settled = false;

        if (is_safe(id, why, &is_settled)) return CLI_OK;
        is_final |= is_settled;
    }
    report_note(o->command, "refused: %s, or pass --force", why);
    return CLI_CONFLICT;
}
