/* t_gather.c -- which batch waits for more, and for how long.
 *
 * Method: answers and batches at chosen times. */
#include "core/server/loop/gather.h"
#include "tests/lib/tap.h"

static struct gather g;

static void answer(uint32_t clients, uint64_t now_us)
{
    while (clients-- > 0) gather_answer(&g);
    gather_answered(&g, now_us);
}

static void a_client_alone_waits_for_nobody(void)
{
    g = (struct gather){ 0 };
    answer(1, 1000);
    OK(!gather_waits(&g, 1, 1010));
}

static void a_batch_waits_for_all_that_were_answered_together(void)
{
    g = (struct gather){ 0 };
    answer(3, 1000);
    OK(gather_waits(&g, 1, 1020));
    OK(gather_waits(&g, 2, 1025));
    OK(!gather_waits(&g, 3, 1030));
    OK(!gather_waits(&g, 1, 1030)); /* of the next batch nobody was answered yet */
}

static void it_does_not_wait_long_for_one_who_does_not_come(void)
{
    const uint64_t until = 1000 + GATHER_US + 2 * GATHER_CLIENT_US;

    g = (struct gather){ 0 };
    answer(2, 1000);
    OK(gather_waits(&g, 1, until - 1));
    IS(g.wake_us, until);
    OK(!gather_waits(&g, 1, until));
}

static void answers_while_it_waits_are_waited_for_too(void)
{
    g = (struct gather){ 0 };
    answer(2, 1000);
    OK(gather_waits(&g, 1, 1050));
    gather_answer(&g);
    gather_answer(&g);
    OK(gather_waits(&g, 2, 1100)); /* they leave behind this */
    OK(g.wake_us > 1100);
    gather_answered(&g, 1100);
    OK(gather_waits(&g, 2, 1150));
    IS(g.wake_us, 1100 + GATHER_US + 4 * GATHER_CLIENT_US);
    OK(!gather_waits(&g, 4, 1160));
}

/* Who queues for a lock is not answered, and its batch would hold up who gives it back. */
static void a_batch_that_answers_nobody_waits_for_one_that_does(void)
{
    g = (struct gather){ 0 };
    OK(gather_waits(&g, 0, 1000));
    IS(g.wake_us, 1000 + GATHER_NOBODY_US);
    OK(gather_waits(&g, 0, 1900));
    OK(!gather_waits(&g, 1, 1901));
    OK(gather_waits(&g, 0, 2000));
    IS(g.wake_us, 2000 + GATHER_NOBODY_US);
    OK(!gather_waits(&g, 0, 2000 + GATHER_NOBODY_US)); /* nothing came */
}

/* How many of the next batches go on although others were answered too. */
static uint32_t batches_at_once(void)
{
    uint32_t count = 0;

    for (;; count++) {
        answer(2, 5000);
        if (gather_waits(&g, 1, 5001)) return count;
    }
}

static void after_waits_in_vain_it_waits_ever_more_seldom(void)
{
    uint32_t before = 0;

    g = (struct gather){ 0 };
    IS(batches_at_once(), 0);
    for (int i = 0; i < 10; i++) {
        OK(!gather_waits(&g, 1, 10000)); /* the other one did not come */
        uint32_t count = batches_at_once();
        OK(count > before || count == GATHER_REST_MAX);
        before = count;
    }
    OK(!gather_waits(&g, 2, 5002)); /* now it has */
    IS(batches_at_once(), 0);
}

static void many_clients_fill_batches_by_themselves(void)
{
    g = (struct gather){ 0 };
    answer(GATHER_CLIENTS_MAX + 1, 1000);
    OK(!gather_waits(&g, 1, 1010));
}

int main(void)
{
    TEST(a_client_alone_waits_for_nobody);
    TEST(a_batch_waits_for_all_that_were_answered_together);
    TEST(it_does_not_wait_long_for_one_who_does_not_come);
    TEST(answers_while_it_waits_are_waited_for_too);
    TEST(a_batch_that_answers_nobody_waits_for_one_that_does);
    TEST(after_waits_in_vain_it_waits_ever_more_seldom);
    TEST(many_clients_fill_batches_by_themselves);
    return tap_done();
}
