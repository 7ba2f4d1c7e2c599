/* t_replayed_blocks.c -- a restart applies the log again, and its blocks overlap the journal. */
#include "core/history/authors.h"
#include "core/history/record.h"
#include "tests/lib/tap.h"

/* A gap ends where the next block begins. If that is too early, a read by time skips the gap. */
static void the_rest_of_a_block_does_not_begin_before_the_journal_ends(void)
{
    enum { JOURNAL_ZXID = 15, JOURNAL_MS = 1500 };
    const struct history_block replayed = {
        .covers = { .from = 10, .through = 20, .from_ms = 1000, .through_ms = 2000 }
    };
    struct buf blocks = { 0 }, joined = { 0 };
    struct history_block rest;
    uint64_t through = JOURNAL_ZXID;

    block_end(&blocks, block_begin(&blocks), &replayed);
    authors_join(&(struct authors){ 0 }, buf_bytes(&blocks), &through, &joined);
    struct reader reader = reader_of(buf_bytes(&joined));

    OK(block_next(&reader, &rest));
    IS(rest.covers.from, JOURNAL_ZXID + 1);
    IS(rest.covers.through, 20);
    OK(rest.covers.from_ms >= JOURNAL_MS);
    buf_fini(&blocks);
    buf_fini(&joined);
}

int main(void)
{
    TEST(the_rest_of_a_block_does_not_begin_before_the_journal_ends);
    return tap_done();
}
