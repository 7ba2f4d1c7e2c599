#include "core/server/loop/leader_history.h"

uint32_t leader_history_newest(const struct leader_history *l)
{
    return l->count == 0 ? 0 : l->at[(l->count - 1) % LEADER_HISTORY_KEPT].leader;
}

bool leader_history_note(struct leader_history *l, uint32_t leader, bool reached,
                         uint64_t now_ms, int64_t utc_ms)
{
    const uint32_t before = leader_history_newest(l);

    if (leader == 0) {
        if (l->lost_ms == 0) {
            l->lost_ms = now_ms;
            l->was_reached = reached;
        }
        return false;
    }
    if (l->lost_ms == 0) l->was_reached = reached;
    const uint64_t leaderless_ms = l->lost_ms == 0 ? 0 : now_ms - l->lost_ms;
    l->lost_ms = 0;
    l->leaderless_ms += leaderless_ms;
    if (leader == before) return false;
    l->at[l->count++ % LEADER_HISTORY_KEPT] =
        (struct leader_change){ .time_ms = utc_ms,
                                .leader = leader,
                                .before = before,
                                .was_reached = before != 0 && l->was_reached,
                                .leaderless_ms = before == 0 ? 0 : leaderless_ms };
    return true;
}
