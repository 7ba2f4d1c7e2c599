#include "core/paxos/lease.h"

#include <string.h>

#include "core/base/check.h"

void lease_init(struct lease *l, const struct paxos_config *config, bool restarted,
                uint64_t now_ms)
{
    *l = (struct lease){ .lease_ms = config->lease_ms };
    /* Whatever the option says here now: another server leads by its own, and this one may
     * have been started with another. */
    if (restarted) l->bound_ms = now_ms + LEASE_MS_MAX;
}

void lease_begin(struct lease *l)
{
    l->given_up = false;
    l->until_ms = l->rounds_count = 0;
}

void lease_give_up(struct lease *l)
{
    l->given_up = true;
    l->until_ms = l->rounds_count = 0;
}

uint32_t lease_asked(const struct lease *l)
{
    return l->given_up ? 0 : l->lease_ms;
}

/* For how long after a heartbeat was sent its lease is certain to last (L1). */
static uint64_t safe_ms(const struct lease *l)
{
    const uint64_t ms = (uint64_t)l->lease_ms * (1000 - LEASE_DRIFT_PERMILLE) / 1000;

    return ms > LEASE_ROUNDING_MS ? ms - LEASE_ROUNDING_MS : 0;
}

bool lease_wants_round(const struct lease *l, uint64_t now_ms)
{
    if (lease_asked(l) == 0) return false;
    if (l->rounds_count == 0) return true;
    return (now_ms - l->rounds[l->rounds_count - 1].sent_ms) * LEASE_ROUNDS_MAX >= l->lease_ms;
}

static void drop_oldest_round(struct lease *l)
{
    l->rounds_count--;
    memmove(l->rounds, l->rounds + 1, l->rounds_count * sizeof l->rounds[0]);
}

/* The rounds are so far apart that the oldest of a full array has expired. */
void lease_sent(struct lease *l, uint64_t round, uint64_t now_ms)
{
    CHECK(round > 0);
    if (l->rounds_count == LEASE_ROUNDS_MAX) drop_oldest_round(l);
    l->rounds[l->rounds_count++] = (struct lease_round){ round, now_ms };
}

/* Who answered a later round got that heartbeat later still, so counting from the earlier
 * one is on the safe side (L1). */
void lease_confirmed(struct lease *l, uint64_t round, uint64_t now_ms)
{
    for (; l->rounds_count > 0 && l->rounds[0].number <= round; drop_oldest_round(l)) {
        if (safe_ms(l) > 0) l->until_ms = l->rounds[0].sent_ms + safe_ms(l);
        l->took_ms = now_ms - l->rounds[0].sent_ms;
    }
}

/* A lease is usable from its confirmation to its end. The next must be confirmed within that
 * time, and a third of it is left for jitter. */
uint64_t lease_heartbeat_ms(const struct lease *l, uint64_t heartbeat_ms)
{
    if (l->given_up || safe_ms(l) <= heartbeat_ms || safe_ms(l) <= l->took_ms) return heartbeat_ms;
    const uint64_t ms = (safe_ms(l) - l->took_ms) * 2 / 3;

    return ms < heartbeat_ms ? ms : heartbeat_ms;
}

/* A leader at a higher ballot than that of the grant in force had a quorum's promises: the
 * grant was over, or released, where it mattered. */
void lease_grant(struct lease *l, const struct paxos_message *heartbeat, uint64_t now_ms)
{
    const uint64_t until_ms = now_ms + heartbeat->lease;

    if (heartbeat->lease == 0) return;
    l->to = heartbeat->from;
    l->ballot = heartbeat->ballot;
    if (until_ms > l->bound_ms) l->bound_ms = until_ms;
}

bool lease_forbids(const struct lease *l, uint32_t node, struct ballot released,
                   uint64_t now_ms)
{
    if (now_ms >= l->bound_ms) return false;
    if (l->to == 0) return true;
    return node != l->to && ballot_cmp(released, l->ballot) != 0; /* L2 */
}
