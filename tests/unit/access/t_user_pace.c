/* t_user_pace.c -- a user's share of a server's time, one rule a test.
 *
 * Method: the test moves the time, and counts the work that is allowed. */
#include "core/access/user_pace.h"
#include "tests/lib/tap.h"

static struct user_shares shares;
static struct user_ledger ledger;
static struct user_usage *busy, *other;
static uint64_t now_ms;

static void begin(uint64_t percent)
{
    shares = (struct user_shares){ .max = { [SHARE_WORK] = percent } };
    user_ledger_clear(&ledger);
    busy = user_ledger_entry(&ledger, BYTES_LIT("busy"));
    other = user_ledger_entry(&ledger, BYTES_LIT("other"));
    now_ms = 5000;
}

static bool waits(const struct user_usage *u)
{
    return pace_must_wait(&shares, u, &u->pace, now_ms);
}

/* `busy` asks for 10 ms of work in each millisecond. Returns the milliseconds that it got. */
static uint64_t work_in_a_second(uint64_t piece_us)
{
    uint64_t done_us = 0;

    for (const uint64_t end_ms = now_ms + 1000; now_ms < end_ms; now_ms++) {
        for (uint64_t us = 0; us < 10000 && !waits(busy); us += piece_us) {
            pace_charge(&shares, busy, &busy->pace, piece_us, now_ms);
            done_us += piece_us;
        }
    }
    return done_us / 1000;
}

static void a_user_who_is_alone_never_waits(void)
{
    begin(50);
    IS(work_in_a_second(10), 10000);
    IS(work_in_a_second(10000), 10000);
    pace_note_active(&shares, other, now_ms);
    OK(!waits(busy));
}

static void a_user_gets_its_percentage_while_another_is_active(void)
{
    for (uint64_t percent = 25; percent <= 100; percent *= 2) {
        begin(percent);
        pace_note_active(&shares, other, now_ms);
        const uint64_t ms = work_in_a_second(10);

        OK(ms >= 10 * percent && ms <= 10 * percent + PACE_BURST_US / 1000);
    }
}

static void long_requests_get_less_time_than_short_ones(void)
{
    begin(50);
    pace_note_active(&shares, other, now_ms);
    IS(work_in_a_second(10000), 90);
}

static void the_limit_ends_when_the_other_user_is_idle(void)
{
    begin(50);
    pace_note_active(&shares, other, now_ms);
    work_in_a_second(10000);
    IS(work_in_a_second(10), 10000);
}

static void a_pause_is_bounded_and_affects_one_user(void)
{
    begin(50);
    pace_note_active(&shares, other, now_ms);
    for (int i = 0; i < 3; i++) pace_charge(&shares, busy, &busy->pace, UINT64_MAX, now_ms);
    now_ms += 149;
    OK(waits(busy));
    OK(!waits(other));
    now_ms++;
    OK(!waits(busy));
}

static void long_work_pauses_from_its_end_even_if_its_estimate_is_low(void)
{
    begin(50);
    pace_note_active(&shares, other, now_ms);
    pace_charge_timed(&shares, busy, &busy->pace, 10, PACE_LONG_MS - 1, now_ms);
    OK(!waits(busy));
    pace_charge_timed(&shares, busy, &busy->pace, 10, 300, now_ms);
    now_ms += 600;
    OK(waits(busy));
    now_ms += 100;
    OK(!waits(busy));
}

static void zero_removes_the_limit(void)
{
    begin(0);
    pace_note_active(&shares, other, now_ms);
    IS(work_in_a_second(10), 10000);
}

static void long_work_in_several_queues_leaves_gaps_and_starves_no_queue(void)
{
    enum { QUEUES = 5, PIECE_MS = 130, TOTAL_MS = 60000 };
    struct user_pace paces[QUEUES] = { 0 };
    uint64_t runs[QUEUES] = { 0 }, ended_ms = 0, short_gaps = 0;

    begin(50);
    for (const uint64_t end_ms = now_ms + TOTAL_MS; now_ms < end_ms; now_ms++) {
        pace_note_active(&shares, other, now_ms);
        for (int i = 0; i < QUEUES; i++) {
            const struct user_usage *u = i == 1 ? NULL : busy;

            if (pace_must_wait(&shares, u, &paces[i], now_ms)) continue;
            /* A queue without a user is known to be slow only after its first piece. */
            short_gaps += now_ms < ended_ms + PIECE_MS && (u != NULL || runs[i] > 0);
            pace_charge_timed(&shares, u, &paces[i], 10, PIECE_MS, now_ms);
            ended_ms = now_ms += PIECE_MS;
            runs[i]++;
        }
        if (waits(other)) break;
    }
    OK(!waits(other));
    IS(short_gaps, 0);
    for (int i = 0; i < QUEUES; i++) OK(runs[i] > TOTAL_MS / (3 * PIECE_MS * QUEUES));
}

static uint64_t test_clock_ms(void)
{
    return now_ms;
}

/* Each piece takes three times its CPU time, as on a busy machine. */
static void several_slow_users_leave_gaps_and_take_turns(void)
{
    enum { USERS = 6, PIECE_MS = 50, PIECES = 600 };
    uint64_t runs[USERS] = { 0 }, ended_ms = 0, short_gaps = 0, delays = 0;

    begin(50);
    shares.clock_ms = test_clock_ms;
    for (int pieces = 0; pieces < PIECES; now_ms++) {
        const uint64_t began_ms = now_ms;

        pace_note_active(&shares, other, now_ms);
        for (int i = 0; i < USERS; i++) {
            struct user_usage *u = user_ledger_entry(&ledger, bytes_of(&"abcdef"[i], 1));

            if (pace_must_wait(&shares, u, &u->pace, began_ms)) continue;
            short_gaps += runs[i]++ > 1 && now_ms < ended_ms + 15;
            ended_ms = now_ms += 3 * PIECE_MS;
            pace_charge_timed(&shares, u, &u->pace, 10, PIECE_MS, began_ms);
            pieces++;
        }
        delays += waits(other);
    }
    IS(short_gaps + delays, 0);
    for (int i = 0; i < USERS; i++) IS(runs[i], PIECES / USERS);
}

static void one_long_request_does_not_put_its_user_among_the_slow_ones(void)
{
    begin(50);
    pace_note_active(&shares, busy, now_ms);
    pace_charge_timed(&shares, other, &other->pace, 10, PACE_LONG_MS, now_ms);
    now_ms += 500;
    pace_charge_timed(&shares, busy, &busy->pace, 10, PACE_LONG_MS, now_ms);
    OK(!waits(other));
}

static void a_slow_user_stops_waiting_when_another_has_had_two_turns(void)
{
    begin(50);
    pace_note_active(&shares, busy, now_ms);
    for (int i = 0; i < 4; i++) {
        struct user_usage *u = i < 2 ? other : busy;

        now_ms += 300;
        pace_charge_timed(&shares, u, &u->pace, 10, PACE_LONG_MS, now_ms);
        IS(waits(other), i < 3);
    }
}

int main(void)
{
    user_ledger_init(&ledger, sizeof(struct user_usage));
    TEST(a_user_who_is_alone_never_waits);
    TEST(a_user_gets_its_percentage_while_another_is_active);
    TEST(long_requests_get_less_time_than_short_ones);
    TEST(the_limit_ends_when_the_other_user_is_idle);
    TEST(a_pause_is_bounded_and_affects_one_user);
    TEST(long_work_pauses_from_its_end_even_if_its_estimate_is_low);
    TEST(zero_removes_the_limit);
    TEST(long_work_in_several_queues_leaves_gaps_and_starves_no_queue);
    TEST(several_slow_users_leave_gaps_and_take_turns);
    TEST(one_long_request_does_not_put_its_user_among_the_slow_ones);
    TEST(a_slow_user_stops_waiting_when_another_has_had_two_turns);
    user_ledger_clear(&ledger);
    return tap_done();
}
