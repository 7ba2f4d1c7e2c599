/* t_calls_again.c -- waiting calls that are resent, woken repeatedly, or ended among many
 * others.
 *
 * Method: the rig of tests/lib/machine/resolver_rig.h, as in t_resolver_calls. */
#include "core/base/errors.h"
#include "core/base/rng.h"
#include "tests/lib/machine/resolver_one.h"

/* Simulates a client that keeps reconnecting. Only its last request is still connected. */
static void
a_call_that_is_asked_for_again_and_again_is_answered_where_it_was_asked_last(void)
{
    enum { TIMES = 40 };
    uint64_t first, tags[TIMES];

    begin();
    first = rig_call(&g, id(a, 1), "lock.acquire", "/l");
    for (int i = 0; i < TIMES; i++) tags[i] = rig_call(&g, id(b, 1), "lock.acquire", "/l");
    rig_call(&g, id(a, 2), "lock.release", "/l");
    rig_settle(&g);
    IS(code(first), 0);
    for (int i = TIMES - 10; i < TIMES; i++) IS(code(tags[i]), 0);
    end();
}

/* The second copy of a call joins the first and commits nothing, so later requests proceed. */
static void a_call_that_came_twice_before_its_turn_holds_up_nothing(void)
{
    uint64_t late;

    begin();
    rig_call(&g, id(a, 2), "any.read", "/none");
    rig_call(&g, id(a, 2), "any.read", "/none");
    late = rig_create(&g, id(a, 3), "/late", 0);
    rig_create(&g, id(a, 1), "/first", 0);
    rig_settle(&g);
    IS(code(late), 0);
    OK(rig_exists(&g, "/late"));
    end();
}

/* Many calls start and end in random order. */
static void each_call_ends_at_its_own_time(void)
{
    enum { CALLS = 3000, CANCELS = 50, STEP_MS = 10, LONGEST_MS = 900 };
    uint64_t tags[CALLS], ends[CALLS], now_ms = 0;
    struct rng rng;
    long wrong = 0;

    begin();
    rng_init(&rng, 1);
    for (uint64_t i = 0; i < CALLS; i++) {
        const struct request q = { .kind = REQUEST_CALL,
                                   .session = a,
                                   .seq = i + 1,
                                   .timeout_ms = 1 + rng_below(&rng, LONGEST_MS),
                                   .recipe = BYTES_LIT("any"),
                                   .function = BYTES_LIT("read"),
                                   .args = BYTES_LIT("/none") };

        tags[i] = rig_submit(&g, &q);
        ends[i] = now_ms + q.timeout_ms;
    }
    for (int step = 0; step < LONGEST_MS / STEP_MS + 1; step++) {
        for (int n = 0; n < CANCELS; n++) {
            const uint64_t i = rng_below(&rng, CALLS);

            if (rig_answer(&g, tags[i])->code == 1) ends[i] = 0;
            rig_cancel(&g, id(a, i + 1));
        }
        rig_pass(&g, STEP_MS);
        rig_settle(&g);
        now_ms += STEP_MS;
        for (uint64_t k = 0; k < CALLS; k++) {
            const int code = rig_answer(&g, tags[k])->code;

            if (ends[k] == 0) wrong += code != ERR_CANCELLED;
            else wrong += code != (ends[k] <= now_ms ? ERR_TIMEOUT : 1);
        }
    }
    IS(wrong, 0);
    end();
}

int main(void)
{
    TEST(a_call_that_is_asked_for_again_and_again_is_answered_where_it_was_asked_last);
    TEST(a_call_that_came_twice_before_its_turn_holds_up_nothing);
    TEST(each_call_ends_at_its_own_time);
    return tap_done();
}
