/* leader_history.h -- who led lately, as this server saw it, and how the one before went. */
#ifndef CORE_SERVER_LOOP_LEADER_HISTORY_H
#define CORE_SERVER_LOOP_LEADER_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

enum { LEADERS_KEPT = 20 };

struct leader_change {
    int64_t time_ms; /* UTC */
    uint32_t leader;
    uint32_t before;  /* 0: nobody */
    bool was_reached; /* the one before was connected: it handed over or was too slow */
    uint64_t leaderless_ms; /* how long nobody led */
};

struct leaders {
    struct leader_change at[LEADERS_KEPT];
    uint64_t count;         /* of all time; the newest is at[(count - 1) % LEADERS_KEPT] */
    uint64_t leaderless_ms; /* of all time, until lost_ms */
    uint64_t lost_ms;       /* since when nobody leads; 0: somebody does */
    bool was_reached;       /* by then */
};

/* `leader` 0: nobody leads now. `reached`: whether the one before is connected.
 * Returns whether another server leads than before. */
bool leaders_note(struct leaders *l, uint32_t leader, bool reached, uint64_t now_ms,
                  int64_t utc_ms);
uint32_t leaders_newest(const struct leaders *l); /* 0: there was none yet */

#endif
