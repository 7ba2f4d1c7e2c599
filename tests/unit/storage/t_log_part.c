/* t_log_part.c -- a log can drop all its entries, so that an older version can open it.
 *
 * Method: the rig of tests/lib/storage/log_rig.h; the writer's thread is waited for. */
#include <unistd.h>

#include "core/base/errors.h"
#include "tests/lib/storage/log_rig.h"
#include "tests/lib/tap.h"

enum { VOTES = 30, VOTE_BYTES = 1000, LOOK_US = 500, LOOKS_MAX = 20000 };

static void write_votes(uint64_t first)
{
    for (uint64_t slot = first; slot < first + VOTES; slot++)
        log_rig_vote(slot, VOTE_BYTES);
    log_rig_settle();
}

/* Does what the server does on each tick (core/server/loop/downgrade.c). The on-disk state is
 * up to date. */
static bool parts(void)
{
    for (int i = 0; i < LOOKS_MAX; i++) {
        const uint64_t slot = log_slot_damaged(rig.log);

        if (slot != 0) log_trim(rig.log, slot);
        log_submit(rig.log);
        if (log_parted(rig.log)) return true;
        usleep(LOOK_US);
    }
    return false;
}

static void what_a_log_parts_from_is_on_disk_no_more_and_the_rest_goes_on(void)
{
    char names[RIG_SEGMENTS_MAX][32];
    struct proposal p;

    log_rig_fresh();
    log_rig_promise(77, 0);
    write_votes(1);
    log_part(rig.log, VOTES);
    OK(parts());
    IS(log_rig_segments(names), 1);
    IS(log_read(rig.log, VOTES, &p), ERR_NO_NODE);
    write_votes(VOTES + 1);
    OK(log_rig_reads_as(VOTES + 1, VOTE_BYTES));
    log_close(rig.log);
    log_rig_reopen();
    IS(rig.got.promised.round, 77);
    IS(rig.got.chosen, 2 * VOTES - 1);
    IS(rig.got.slot_first, VOTES + 1);
    log_close(rig.log);
}

static void a_vote_that_is_open_stays_until_it_is_decided(void)
{
    log_rig_fresh();
    write_votes(1);
    log_part(rig.log, VOTES - 1);
    for (int i = 0; i < 100; i++) {
        const uint64_t slot = log_slot_damaged(rig.log);

        if (slot != 0) log_trim(rig.log, slot);
        log_submit(rig.log);
        usleep(LOOK_US);
    }
    OK(!log_parted(rig.log));
    log_close(rig.log);
    log_rig_reopen();
    IS(rig.got.votes_count, 1);
    log_close(rig.log);
}

int main(void)
{
    if (!log_rig_begin(20270101)) return 1;
    TEST(what_a_log_parts_from_is_on_disk_no_more_and_the_rest_goes_on);
    TEST(a_vote_that_is_open_stays_until_it_is_decided);
    log_rig_end();
    return tap_done();
}
