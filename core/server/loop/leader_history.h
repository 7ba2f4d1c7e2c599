/* leader_history.h -- the recent leader changes that this server saw, and how each
 * previous term ended. */
#ifndef CORE_SERVER_LOOP_LEADER_HISTORY_H
#define CORE_SERVER_LOOP_LEADER_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

enum { LEADER_HISTORY_KEPT = 20 };

struct leader_change {
    int64_t time_ms; /* UTC */
    uint32_t leader;
    uint32_t before; /* the previous leader; 0: none */
    /* The previous leader was connected, so it transferred leadership or was too slow. */
    bool was_reached;
    uint64_t leaderless_ms; /* how long there was no leader */
};

struct leader_history {
    struct leader_change at[LEADER_HISTORY_KEPT];
    uint64_t count; /* of all time; the newest is at[(count - 1) % LEADER_HISTORY_KEPT] */
    uint64_t leaderless_ms; /* of all time, until lost_ms */
    uint64_t lost_ms;       /* when the leader was lost; 0: there is a leader */
    bool was_reached;       /* by then */
};

/* `leader` is 0 if there is no leader now. `reached` is true if the previous leader is
 * connected. Returns whether the leader is a different server than before. */
bool leader_history_note(struct leader_history *l, uint32_t leader, bool reached,
                         uint64_t now_ms, int64_t utc_ms);
uint32_t leader_history_newest(const struct leader_history *l); /* 0: there was none yet */

#endif
