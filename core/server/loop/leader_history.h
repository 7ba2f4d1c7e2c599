/* leader_history.h -- the recent leader changes that this server saw, and how each
 * previous term ended. */
#ifndef CORE_SERVER_LOOP_LEADER_HISTORY_H
#define CORE_SERVER_LOOP_LEADER_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

enum { LEADER_HISTORY_KEPT = 20 };

struct leader_change {
    int64_t time_ms; /* the time of the change, in UTC */
    uint32_t leader;
    uint32_t before; /* the previous leader, or 0 if there was none */
    /* True if the previous leader was still sending messages. In that case it neither
     * crashed nor froze. */
    bool was_reached;
    uint64_t leaderless_ms; /* how long there was no leader */
};

struct leader_history {
    struct leader_change at[LEADER_HISTORY_KEPT];
    /* The number of changes so far. The newest is at[(count - 1) % LEADER_HISTORY_KEPT]. */
    uint64_t count;
    uint64_t leaderless_ms; /* the total length of all finished periods without a leader */
    uint64_t lost_ms;       /* when the leader was lost, or 0 while there is a leader */
    bool was_reached;       /* the leader was still sending at lost_ms */
};

/* Records the current leader, which is 0 if there is none. `reached` is true if the previous
 * leader is still sending messages. Returns true if a different server has become leader. */
bool leader_history_note(struct leader_history *l, uint32_t leader, bool reached,
                         uint64_t now_ms, int64_t utc_ms);
/* Returns the most recent leader, or 0 if there was none. */
uint32_t leader_history_newest(const struct leader_history *l);

#endif
