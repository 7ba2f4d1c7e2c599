/* t_session_ack.c -- selective acknowledgement, limits on stored results, and abandoned
 * requests, as the leader resolves them and as a second machine applies them.
 *
 * Replay the random test with: SEED=<n> ./t_session_ack */
#include "core/base/errors.h"
#include "core/base/rng.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/session/session.h"
#include "core/tree/tx_meter.h"
#include "tests/lib/machine/resolver_one.h"

static int settled(uint64_t tag)
{
    rig_settle(&g);
    return code(tag);
}

static int acknowledge(uint64_t session, uint64_t through, const uint64_t *except,
                       size_t count)
{
    struct request q = { .kind = REQUEST_ACK, .session = session, .target_seq = through };
    struct buf list = { 0 };

    for (size_t i = 0; i < count; i++) buf_put_u64(&list, except[i]);
    q.except = buf_bytes(&list);
    const uint64_t tag = rig_submit(&g, &q);

    buf_fini(&list);
    return settled(tag);
}

static enum session_verdict verdict(uint64_t session, uint64_t seq)
{
    return session_judge(&g.store.view, session, seq, 0);
}

static void begin_with_a_waiting_call(uint64_t *waiting)
{
    begin();
    IS(settled(rig_create(&g, id(0, 0), "/n", 0)), 0);
    IS(settled(rig_call(&g, id(b, 1), "lock.acquire", "/l")), 0);
    *waiting = rig_call(&g, id(a, 1), "lock.acquire", "/l");
    IS(settled(*waiting), 1);
}

static void a_waiting_call_does_not_limit_the_writes_after_it(void)
{
    const uint64_t last = SESSION_RESULTS_MAX + 1000;
    uint64_t waiting, failed = 0;

    begin_with_a_waiting_call(&waiting);
    for (uint64_t seq = 2; seq <= last; seq++) {
        failed += settled(rig_set(&g, id(a, seq), "/n", "x")) != 0;
        if (seq % 4096 == 0) IS(acknowledge(a, seq, (uint64_t[]){ 1 }, 1), 0);
    }
    IS(failed, 0);
    IS(settled(rig_call(&g, id(b, 2), "lock.release", "/l")), 0);
    IS(code(waiting), 0);
    IS(verdict(a, 1), SESSION_REPEATED);
    end();
}

static void an_acknowledged_write_is_never_executed_again(void)
{
    uint64_t waiting;

    begin_with_a_waiting_call(&waiting);
    IS(settled(rig_create(&g, id(a, 2), "/once", 0)), 0);
    IS(acknowledge(a, 2, (uint64_t[]){ 1 }, 1), 0);
    IS(settled(rig_delete(&g, id(0, 0), "/once")), 0);
    rig_new_reign(&g, 0);
    IS(settled(rig_create(&g, id(a, 2), "/once", 0)), ERR_SEQ_ACKNOWLEDGED);
    OK(!rig_exists(&g, "/once"));
    IS(verdict(a, 1), SESSION_WAITING);
    end();
}

enum { MODEL_SEQS = 400 };

/* Each one lists other exceptions, as acknowledgements that arrive out of order do. */
static void acknowledge_at_random(struct rng *rng, uint64_t last, bool *kept)
{
    const uint64_t through = rng_below(rng, last + 3);
    uint64_t except[MODEL_SEQS + 3];
    size_t count = 0;

    for (uint64_t seq = 1; seq <= through; seq++) {
        if (rng_below(rng, 8) != 0) except[count++] = seq;
        else if (seq <= last) kept[seq] = false;
    }
    IS(acknowledge(a, through, except, count), 0);
}

static void a_result_stays_until_some_acknowledgement_covers_it(void)
{
    bool kept[MODEL_SEQS + 1] = { false };
    uint64_t wrong = 0;
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    begin();
    for (uint64_t last = 1; last <= MODEL_SEQS; last++) {
        g.ack = rng_below(&rng, 20) == 0 ? rng_below(&rng, last) : 0;
        IS(settled(rig_mark(&g, id(a, last))), 0);
        kept[last] = true;
        for (uint64_t seq = 1; seq <= g.ack; seq++) kept[seq] = false;
        if (rng_below(&rng, 5) == 0) acknowledge_at_random(&rng, last, kept);
        for (uint64_t seq = 1; seq <= last; seq++) {
            wrong +=
                verdict(a, seq) != (kept[seq] ? SESSION_REPEATED : SESSION_ACKNOWLEDGED);
        }
        session_check(&g.store.view);
    }
    IS(wrong, 0);
    IS(settled(rig_close(&g, a)), 0);
    end();
}

/* --- stored results on a full disk --- */

static uint64_t read_large(struct rig_id who)
{
    return rig_multi(&g, who,
                     &(struct want){ .kind = WANT_GET, .path = BYTES_LIT("/large") }, 1);
}

static void on_a_full_disk_results_cannot_pile_up_and_deletes_still_work(void)
{
    static char data[400000];

    begin();
    memset(data, 'x', sizeof data - 1);
    IS(settled(rig_create(&g, id(0, 0), "/large", 0)), 0);
    IS(settled(rig_create(&g, id(0, 0), "/small", 0)), 0);
    IS(settled(rig_set(&g, id(0, 0), "/large", data)), 0);
    for (uint64_t seq = 1; seq <= 4; seq++) IS(settled(read_large(id(a, seq))), 0);
    resolver_full(g.resolver, true);
    IS(settled(read_large(id(a, 5))), ERR_DISK_FULL);
    IS(settled(rig_delete(&g, id(a, 5), "/small")), 0);
    g.ack = 5;
    IS(settled(read_large(id(a, 6))), 0);
    end();
}

/* --- many large results --- */

enum { LARGE_BYTES = 1000000, LARGE_COUNT = 40, LARGE_PER_STEP = 17, OTHER_READS_MAX = 8 };

/* The results lie on a disk that counts its reads. */
static void store_large_results(uint64_t session)
{
    static char data[LARGE_BYTES + 1];

    memset(data, 'x', LARGE_BYTES);
    IS(settled(rig_create(&g, id(0, 0), "/large", 0)), 0);
    IS(settled(rig_set(&g, id(0, 0), "/large", data)), 0);
    for (uint64_t seq = 1; seq <= LARGE_COUNT; seq++)
        IS(settled(read_large(id(session, seq))), 0);
    rig_chill(&g, 1);
}

static void the_end_of_a_session_reads_none_of_its_results(void)
{
    begin();
    store_large_results(a);
    IS(settled(rig_close(&g, a)), 0);
    OK(g.disk.far.reads <= OTHER_READS_MAX);
    end();
}

static void an_acknowledgement_of_all_results_reads_none_of_them(void)
{
    begin();
    store_large_results(a);
    g.ack = LARGE_COUNT;
    IS(settled(rig_set(&g, id(a, LARGE_COUNT + 1), "/large", "")), 0);
    OK(g.disk.far.reads <= OTHER_READS_MAX);
    IS(verdict(a, LARGE_COUNT), SESSION_ACKNOWLEDGED);
    end();
}

static void each_write_drops_a_part_of_many_large_results_even_on_a_full_disk(void)
{
    begin();
    store_large_results(a);
    resolver_full(g.resolver, true);
    g.ack = LARGE_COUNT - 1;
    for (uint64_t i = 1; i <= 2; i++) {
        const uint64_t tag = read_large(id(a, LARGE_COUNT + i));

        OK(g.resolver->tx.cost >= (uint64_t) SESSION_ACK_BYTES_AIM * COST_OF_LOADED_BYTE);
        IS(settled(tag), 0);
        IS(verdict(a, i * LARGE_PER_STEP), SESSION_ACKNOWLEDGED);
        IS(verdict(a, i * LARGE_PER_STEP + 1), SESSION_REPEATED);
    }
    end();
}

static void a_resent_write_drops_a_part_of_many_large_results(void)
{
    begin();
    store_large_results(a);
    g.ack = LARGE_COUNT - 1;
    IS(settled(read_large(id(a, LARGE_COUNT))), 0);
    OK(g.disk.far.reads <= LARGE_PER_STEP + OTHER_READS_MAX);
    end();
}

static void the_copy_of_a_waiting_call_drops_nothing_when_the_wait_ends(void)
{
    uint64_t first;

    begin_with_a_waiting_call(&first);
    IS(settled(rig_call(&g, id(b, 2), "lock.acquire", "/m")), 0);
    IS(settled(rig_call(&g, id(a, 2), "lock.acquire", "/m")), 1);
    g.ack = 1; /* checked while the first call has no result */
    const uint64_t copy = rig_call(&g, id(a, 2), "lock.acquire", "/m");

    g.ack = 0;
    IS(settled(rig_call(&g, id(b, 3), "lock.release", "/l")), 0);
    IS(settled(rig_call(&g, id(b, 4), "lock.release", "/m")), 0);
    OK(code(first) == 0 && code(copy) == 0);
    IS(verdict(a, 1), SESSION_REPEATED);
    end();
}

static void a_selective_acknowledgement_of_many_large_results_takes_several_attempts(void)
{
    begin();
    store_large_results(a);
    g.patient = true;
    for (int attempt = 1; attempt <= 3; attempt++) {
        IS(acknowledge(a, LARGE_COUNT, (uint64_t[]){ 2 }, 1), attempt < 3);
        IS(g.code, attempt < 3 ? ERR_PENDING : 0);
    }
    IS(verdict(a, 2), SESSION_REPEATED);
    IS(verdict(a, LARGE_COUNT), SESSION_ACKNOWLEDGED);
    end();
}

static void many_small_results_are_dropped_in_parts(bool by_write)
{
    const uint64_t last = 2 * SESSION_ACK_COUNT_MAX + 10;

    begin();
    IS(settled(rig_create(&g, id(0, 0), "/n", 0)), 0);
    for (uint64_t seq = 1; seq <= last; seq++)
        (void) settled(rig_set(&g, id(a, seq), "/n", "x"));
    g.patient = true;
    g.ack = by_write ? last - 1 : 0;
    for (uint64_t attempt = 1; attempt <= 3; attempt++) {
        IS(by_write ? settled(rig_set(&g, id(a, last + 1), "/n", "y"))
                    : acknowledge(a, last - 1, NULL, 0),
           attempt < 3);
        const uint64_t dropped = attempt < 3 ? attempt * SESSION_ACK_COUNT_MAX : last - 1;

        IS(verdict(a, dropped), SESSION_ACKNOWLEDGED);
        IS(verdict(a, dropped + 1), SESSION_REPEATED);
    }
    end();
}

static void an_acknowledgement_drops_many_small_results_in_parts(void)
{
    many_small_results_are_dropped_in_parts(false);
}

static void a_write_drops_many_small_results_in_parts_before_it_runs(void)
{
    many_small_results_are_dropped_in_parts(true);
}

static void the_large_results_of_an_older_session_are_not_counted_at_once(void)
{
    rig_init_at_level(&g, 7, NULL, 2);
    a = rig_open(&g);
    store_large_results(a);
    g.resolver->level.number = LEVEL_0_3;
    rig_submit(&g, &(struct request){ .kind = REQUEST_ACK, .session = a, .target_seq = 1 });
    OK(g.disk.far.reads <= LARGE_PER_STEP + OTHER_READS_MAX);
    IS(g.resolver->tx.ops_count, 0);
    rig_fini(&g);
}

/* --- abandoned requests --- */

static uint64_t abandon(struct rig_id who, bool is_call)
{
    struct request q = { .kind = is_call ? REQUEST_CALL : REQUEST_WRITE,
                         .session = who.session,
                         .seq = who.seq,
                         .wants_count = 1,
                         .recipe = BYTES_LIT("lock"),
                         .function = BYTES_LIT("acquire"),
                         .args = BYTES_LIT("/l") };
    struct buf wants = { 0 };

    want_encode(&wants, &(struct want){ .kind = WANT_ALIVE, .token = ABANDON_SESSION });
    q.wants = buf_bytes(&wants);
    const uint64_t tag = rig_submit(&g, &q);

    buf_fini(&wants);
    return tag;
}

static void a_late_copy_of_an_abandoned_write_has_no_effect(void)
{
    begin();
    resolver_full(g.resolver, true);
    IS(settled(rig_create(&g, id(a, 1), "/n", 0)), ERR_DISK_FULL);
    IS(settled(abandon(id(a, 1), false)), ERR_CANCELLED);
    resolver_full(g.resolver, false);
    IS(settled(rig_create(&g, id(a, 1), "/n", 0)), ERR_CANCELLED);
    OK(!rig_exists(&g, "/n"));
    end();
}

static void abandoning_a_write_that_took_effect_returns_its_result(void)
{
    begin();
    const uint64_t first = rig_create(&g, id(a, 1), "/n", 0),
                   second = abandon(id(a, 1), false);

    IS(settled(second), 0);
    OK(told_same(first, second));
    end();
}

static void abandon_waiting_call(bool new_leader)
{
    uint64_t waiting;

    begin_with_a_waiting_call(&waiting);
    if (new_leader) rig_new_reign(&g, 0);
    IS(settled(abandon(id(a, 1), true)), ERR_CANCELLED);
    IS(resolver_stats(g.resolver).waiting, 0);
    IS(settled(rig_call(&g, id(b, 2), "lock.release", "/l")), 0);
    IS(settled(rig_call(&g, id(b, 3), "lock.acquire", "/l")), 0);
    end();
}

static void an_abandoned_call_leaves_its_queue(void)
{
    abandon_waiting_call(false);
    abandon_waiting_call(true);
}

int main(void)
{
    TEST(a_waiting_call_does_not_limit_the_writes_after_it);
    TEST(an_acknowledged_write_is_never_executed_again);
    TEST(a_result_stays_until_some_acknowledgement_covers_it);
    TEST(on_a_full_disk_results_cannot_pile_up_and_deletes_still_work);
    TEST(the_end_of_a_session_reads_none_of_its_results);
    TEST(an_acknowledgement_of_all_results_reads_none_of_them);
    TEST(each_write_drops_a_part_of_many_large_results_even_on_a_full_disk);
    TEST(a_resent_write_drops_a_part_of_many_large_results);
    TEST(the_copy_of_a_waiting_call_drops_nothing_when_the_wait_ends);
    TEST(a_selective_acknowledgement_of_many_large_results_takes_several_attempts);
    TEST(an_acknowledgement_drops_many_small_results_in_parts);
    TEST(a_write_drops_many_small_results_in_parts_before_it_runs);
    TEST(the_large_results_of_an_older_session_are_not_counted_at_once);
    TEST(a_late_copy_of_an_abandoned_write_has_no_effect);
    TEST(abandoning_a_write_that_took_effect_returns_its_result);
    TEST(an_abandoned_call_leaves_its_queue);
    return tap_done();
}
