/* paced_rig.h -- two_users_rig.h with a limit on each user's share of the leader's time. */
#ifndef TESTS_LIB_PACED_RIG_H
#define TESTS_LIB_PACED_RIG_H

#include "tests/lib/machine/two_users_rig.h"

enum { LONGEST_PAUSE_MS = 150 };

static inline void begin_paced(void)
{
    begin();
    shares = (struct user_shares){ .max = { [SHARE_WORK] = USER_WORK_PERCENT } };
    g.patient = true;
}

/* Also makes that user active. */
static inline bool is_paused(uint64_t by)
{
    const uint64_t before = g.by;

    g.by = by;
    rig_call(&g, (struct rig_id){ 0 }, "any.echo", "1");
    g.by = before;
    return g.code == ERR_RESTING;
}

#endif
