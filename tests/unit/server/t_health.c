/* t_health.c -- a server's health responses in each state, as listed in
 * docs/operations/monitoring.md. */
#include "core/server/admin/health.h"
#include "tests/lib/tap.h"

static const struct health good = { .joined = true, .leader_known = true };
static char line[HEALTH_LINE_MAX];

static void each_state_has_its_answers(void)
{
    static const struct {
        const char *says;
        struct health h;
        int strong, any, writes;
    } states[] = {
        { "ok", { .joined = true, .leader_known = true }, 200, 200, 200 },
        { "ok", { .joined = true, .leads = true, .leader_known = true }, 200, 200, 200 },
        { "stopping", { .joined = true, .stopping = true }, 503, 503, 503 },
        { "waiting for members 2, 3", { .waits_for = "2, 3" }, 503, 503, 503 },
        { "installing a snapshot from another server",
          { .joined = true, .copies = true },
          503,
          503,
          503 },
        { "ok", { .joined = true, .leaderless_ms = 1999 }, 200, 200, 200 },
        { "no_quorum: no leader for 2000 ms",
          { .joined = true, .leaderless_ms = 2000 },
          503,
          200,
          503 },
        { "no_quorum: this server is the leader, but no majority responds",
          { .joined = true, .leads = true, .lag_ms = 5000 },
          503,
          200,
          503 },
        { "lags 9000 slots",
          { .joined = true, .lag_ms = UINT64_MAX, .lag_slots = 9000 },
          503,
          200,
          503 },
        { "writes refused: the disk is full",
          { .joined = true, .disk_full = true },
          200,
          200,
          503 },
    };

    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
        IS(health_ready(&states[i].h, HEALTH_ANY, line), states[i].any);
        IS(health_ready(&states[i].h, HEALTH_WRITES, line), states[i].writes);
        IS(health_ready(&states[i].h, HEALTH_STRONG, line), states[i].strong);
        STR(line, states[i].says);
    }
}

static void only_who_serves_as_leader_says_so(void)
{
    struct health h = good;

    IS(health_leads(&h, line), 503);
    STR(line, "another server is the leader");
    h.leads = true;
    IS(health_leads(&h, line), 200);
    h.lag_ms = HEALTH_LATE_MS; /* partitioned, and unaware of the new leader */
    IS(health_leads(&h, line), 503);
}

/* An unnecessary strong read would cost a round trip. */
static void what_is_known_is_not_asked_for(void)
{
    struct health h = good;

    OK(!health_is_vague(&h));
    h.lag_ms = UINT64_MAX;
    OK(health_is_vague(&h));
    h.leaderless_ms = HEALTH_LATE_MS;
    OK(!health_is_vague(&h));
}

int main(void)
{
    TEST(each_state_has_its_answers);
    TEST(only_who_serves_as_leader_says_so);
    TEST(what_is_known_is_not_asked_for);
    return tap_done();
}
