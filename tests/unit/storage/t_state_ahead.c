/* t_state_ahead.c -- reading ahead of the loop: what was asked for is given back once, whatever
 * happens to the state meanwhile, and changes nothing that is read.
 *
 * Method: the disk is taken for cold, and threads read as they get to it. */
#include <sched.h>
#include <stdatomic.h>
#include <time.h>

#include "core/base/os_time.h"
#include "core/state/ahead.h"
#include "core/tree/node.h"
#include "tests/lib/storage/state_rig.h"

enum { CELLS = 500, ASKS = 64 };

static struct state_ahead asks[ASKS];
static int done[ASKS];
static ptrdiff_t first_done;

static void on_done(struct state_ahead *ahead)
{
    buf_fini(&ahead->cells);
    done[ahead - asks]++;
    if (first_done < 0) first_done = ahead - asks;
}

static const char *key_of(int i)
{
    static char key[16];

    snprintf(key, sizeof key, "n/%04d", i);
    return key;
}

/* Cells on disk and, with so small a cache, not in memory. */
static void cold(void)
{
    fresh();
    state_close(s);
    config.cold = true;
    reopen();
    for (int i = 0; i < CELLS; i++) put(key_of(i), "here");
    state_flush(s, slot);
    state_close(s);
    reopen();
    memset(done, 0, sizeof done);
    first_done = -1;
}

static void ask(int i)
{
    asks[i] = (struct state_ahead){ .first = i % 3 == 0, .done = on_done };
    state_ahead_get(s, &asks[i].cells, bytes_str(key_of(i)));
    state_ahead_get(s, &asks[i].cells, BYTES_LIT("n/none"));
    state_ahead_list(&asks[i].cells, BYTES_LIT("n"), BYTES_LIT("n/01"), 200);
    state_ahead(s, &asks[i]);
}

static int done_count(void)
{
    int count = 0;

    for (int i = 0; i < ASKS; i++) count += done[i];
    return count;
}

static void what_was_asked_for_is_given_back_once(void)
{
    cold();
    OK(state_is_cold(s));
    for (int i = 0; i < ASKS; i++) ask(i);
    IS(done_count(), 0); /* only when the loop asks */
    while (done_count() < ASKS) {
        state_ahead_turn(s);
        sched_yield();
    }
    state_ahead_turn(s);
    for (int i = 0; i < ASKS; i++) IS(done[i], 1);
    for (int i = 0; i < CELLS; i++) OK(holds(key_of(i), "here"));
    state_close(s);
}

static atomic_bool walks_may_end;

static void endless_walk(struct state_ahead *ahead, struct kv_view *disk)
{
    (void) ahead;
    (void) disk;
    while (!atomic_load(&walks_may_end)) sched_yield();
}

static void walks_leave_threads_for_other_reads(void)
{
    cold();
    for (int i = 1; i < ASKS; i++) {
        asks[i] = (struct state_ahead){ .first = true, .user = (uint64_t) i, .read = endless_walk, .done = on_done };
        state_ahead(s, &asks[i]);
    }
    ask(0);
    for (const time_t until = time(NULL) + 60; done[0] == 0 && time(NULL) < until; sched_yield())
        state_ahead_turn(s);
    IS(done_count(), 1);
    atomic_store(&walks_may_end, true);
    state_close(s);
    IS(done_count(), ASKS);
}

static atomic_int slices;
static atomic_bool all_are_queued, small_is_done;

/* Runs after each slice. Only one thread continues, so the order does not depend on the scheduler. */
static void hold_threads(void *ctx)
{
    const bool continues = atomic_fetch_add(&slices, 1) >= AHEAD_THREADS - 1;

    (void) ctx;
    while (!atomic_load(continues ? &all_are_queued : &small_is_done)) sched_yield();
}

static void a_huge_ask_is_read_in_slices_up_to_a_limit(void)
{
    enum { BYTES = 512 << 10, REPEATS = 1000 };
    static char large[BYTES];

    cold();
    memset(large, 'x', sizeof large - 1);
    put("n/large", large);
    state_flush(s, slot);
    state_close(s);
    config.on_flushed = hold_threads;
    reopen();
    for (int i = 1; i <= 8; i++) {
        asks[i] = (struct state_ahead){ .first = true, .done = on_done };
        for (int n = 0; n < REPEATS; n++) state_ahead_get(s, &asks[i].cells, BYTES_LIT("n/large"));
        state_ahead(s, &asks[i]);
    }
    ask(0);
    atomic_store(&all_are_queued, true);
    while (done_count() < 9) {
        state_ahead_turn(s);
        atomic_store(&small_is_done, done[0] > 0);
        sched_yield();
    }
    IS(first_done, 0);
    OK(asks[1].read_bytes < REPEATS * BYTES / 2);
    asks[9] = (struct state_ahead){ .is_brief = true, .done = on_done };
    for (int n = 0; n < REPEATS; n++) state_ahead_get(s, &asks[9].cells, BYTES_LIT("n/large"));
    state_ahead(s, &asks[9]);
    for (; done_count() < 10; sched_yield()) state_ahead_turn(s);
    OK(asks[9].read_bytes < 4 * BYTES);
    state_close(s);
}

static size_t bytes_read_for(void (*add)(struct state *, struct buf *, struct bytes))
{
    done[0] = 0;
    asks[0] = (struct state_ahead){ .done = on_done };
    add(s, &asks[0].cells, BYTES_LIT("n/large"));
    state_ahead(s, &asks[0]);
    for (; done[0] == 0; sched_yield()) state_ahead_turn(s);
    return asks[0].read_bytes;
}

static void data_that_is_apart_is_read_only_for_who_needs_it(void)
{
    static char large[2 * NODE_INLINE_BYTES_MAX];
    struct buf head = { 0 };
    struct bytes cached;

    cold();
    node_encode(&head, &(struct node){ .data = { NODE_DATA_APART, sizeof large } });
    kv_put(state_applied(s), BYTES_LIT("n/large"), buf_bytes(&head), slot);
    kv_put(state_applied(s), BYTES_LIT("o/large"), bytes_of(large, sizeof large), slot);
    put("n/last", "");
    state_flush(s, slot);
    state_close(s);
    reopen();
    IS(bytes_read_for(state_ahead_get), head.len);
    IS(bytes_read_for(state_ahead_get_node), head.len + sizeof large);
    OK(kv_get(&state_applied(s)->view, BYTES_LIT("n/large"), &cached));
    IS(bytes_read_for(state_ahead_get_node), sizeof large);
    buf_fini(&head);
    state_close(s);
}

static void what_is_in_memory_is_not_asked_for(void)
{
    struct buf cells = { 0 };

    cold();
    state_ahead_get(s, &cells, bytes_str(key_of(1)));
    OK(cells.len > 0);
    buf_clear(&cells);
    OK(holds(key_of(1), "here")); /* now it is in the cache */
    put(key_of(2), "new");
    kv_delete(state_applied(s), bytes_str(key_of(3)), slot);
    for (int i = 1; i <= 3; i++) state_ahead_get(s, &cells, bytes_str(key_of(i)));
    IS(cells.len, 0);
    buf_fini(&cells);
    state_close(s);
}

/* After a start all stands in the cache, and nothing is ever read ahead: it counts as warm soon. */
static void a_disk_that_nobody_needs_is_not_cold(void)
{
    cold();
    state_close(s);
    config.cold = false;
    reopen();
    OK(state_is_cold(s));
    for (int i = 0; i < 1000 && state_is_cold(s); i++) {
        asks[0] = (struct state_ahead){ .done = on_done };
        state_ahead(s, &asks[0]);
        state_ahead_turn(s);
        IS(done[0], i + 1);
    }
    OK(!state_is_cold(s));
    OK(done[0] > 1); /* one alone says little */
    state_close(s);
}

static void a_state_that_closes_gives_back_all(void)
{
    cold();
    for (int i = 0; i < ASKS; i++) ask(i);
    state_close(s);
    for (int i = 0; i < ASKS; i++) IS(done[i], 1);
}

/* The snapshot has only the first cell, with the value "other". */
static void install_snapshot(void)
{
    struct buf cells = { 0 };

    buf_put_bytes(&cells, bytes_str(key_of(1)));
    buf_put_bytes(&cells, BYTES_LIT("other"));
    state_stage_begin(s);
    state_stage_put(s, buf_bytes(&cells));
    state_stage_seal(s);
    for (uint64_t count = 0; count < 2; sched_yield()) {
        IS(state_staged(s, &count, why, sizeof why), 0);
    }
    IS(state_install(s, why, sizeof why), 0);
    buf_fini(&cells);
}

static void a_state_may_be_replaced_while_it_is_read(void)
{
    cold();
    for (int i = 0; i < ASKS / 2; i++) ask(i);
    install_snapshot();
    for (int i = ASKS / 2; i < ASKS; i++) ask(i);
    while (done_count() < ASKS) {
        state_ahead_turn(s);
        sched_yield();
    }
    OK(holds(key_of(1), "other"));
    OK(!has(key_of(2)));
    state_close(s);
}

static atomic_int walks_begun;

static void counted_walk(struct state_ahead *ahead, struct kv_view *disk)
{
    walks_begun++;
    if (ahead->user == 1) endless_walk(ahead, disk);
}

static void one_users_walks_delay_no_other_user_and_end_when_abandoned(void)
{
    cold();
    atomic_store(&walks_may_end, false);
    for (int i = ASKS - 1; i >= 0; i--) {
        asks[i] = (struct state_ahead){ .user = i > 0, .read = counted_walk, .done = on_done };
        state_ahead(s, &asks[i]);
    }
    for (const time_t until = time(NULL) + 60; done[0] == 0 && time(NULL) < until; sched_yield())
        state_ahead_turn(s);
    IS(done_count(), 1);
    for (int i = 1; i < ASKS; i++) asks[i].is_abandoned = true;
    atomic_store(&walks_may_end, true);
    for (; done_count() < ASKS; sched_yield()) state_ahead_turn(s);
    OK(walks_begun <= 2);
    state_close(s);
}

static void a_brief_ask_for_many_absent_cells_ends_early(void)
{
    cold();
    asks[0] = (struct state_ahead){ .is_brief = true, .done = on_done };
    for (int n = 0; n < 10000; n++) state_ahead_get(s, &asks[0].cells, BYTES_LIT("n/none"));
    const size_t len = asks[0].cells.len;

    state_ahead(s, &asks[0]);
    for (; done_count() < 1; sched_yield()) state_ahead_turn(s);
    OK(asks[0].at > 0 && asks[0].at < len / 10);
    state_close(s);
}

static void keep_values(struct state_ahead *ahead)
{
    state_ahead_keep(s, ahead);
    on_done(ahead);
}

static void ask_for_all_in_parallel(void (*when_done)(struct state_ahead *))
{
    asks[0] = (struct state_ahead){ .is_parallel = true, .done = when_done };
    state_ahead_get(s, &asks[0].cells, BYTES_LIT("n/none"));
    for (int i = 0; i < CELLS; i++) state_ahead_get(s, &asks[0].cells, bytes_str(key_of(i)));
    state_ahead(s, &asks[0]);
    for (; done_count() < 1; sched_yield()) state_ahead_turn(s);
}

static void a_parallel_ask_puts_its_cells_into_the_cache(void)
{
    cold();
    ask_for_all_in_parallel(keep_values);
    const uint64_t loaded = kv_loaded_bytes(view());

    for (int i = 0; i < CELLS; i++) OK(holds(key_of(i), "here"));
    IS(kv_loaded_bytes(view()), loaded);
    OK(!has("n/none"));
    state_close(s);
    IS(done_count(), 1);
}

static void and_ends_when_it_has_read_more_than_a_transaction_may_load(void)
{
    static const char data[1 << 20];

    cold();
    kv_put(state_applied(s), BYTES_LIT("n/large"), bytes_of(data, sizeof data), slot);
    state_close(s);
    reopen();
    asks[0] = (struct state_ahead){ .is_parallel = true, .done = keep_values };
    for (int i = 0; i < 2000; i++) state_ahead_get(s, &asks[0].cells, BYTES_LIT("n/large"));
    state_ahead(s, &asks[0]);
    for (; done_count() < 1; sched_yield()) state_ahead_turn(s);
    OK(asks[0].read_bytes >= 128 * sizeof data && asks[0].read_bytes < 600 * sizeof data);
    state_close(s);
}

/* The cells change before the values are kept: first in memory, and then also in the database. */
static void it_never_caches_an_outdated_value(void)
{
    for (int is_flushed = 0; is_flushed <= 1; is_flushed++) {
        cold();
        ask_for_all_in_parallel(on_done);
        slot = 1;
        put(key_of(1), "changed");
        kv_delete(state_applied(s), bytes_str(key_of(2)), slot);
        if (is_flushed) flush(), settle();
        state_ahead_keep(s, &asks[0]);
        OK(holds(key_of(1), "changed") && !has(key_of(2)));
        flush();
        settle();
        OK(holds(key_of(1), "changed") && !has(key_of(2)));
        state_close(s);
    }
}

static void values_from_before_a_snapshot_are_not_cached(void)
{
    cold();
    ask_for_all_in_parallel(on_done);
    install_snapshot();
    state_ahead_keep(s, &asks[0]);
    OK(holds(key_of(1), "other") && !has(key_of(2)));
    state_close(s);
}

static atomic_int blocked_threads;
static atomic_bool threads_may_go_on;

static void block_thread(void *ctx)
{
    (void) ctx;
    atomic_fetch_add(&blocked_threads, 1);
    while (!atomic_load(&threads_may_go_on)) sched_yield();
}

static void a_cancelled_ask_ends_while_all_threads_are_busy(void)
{
    cold();
    state_close(s);
    config.on_flushed = block_thread; /* each thread calls it after its first ask */
    reopen();
    int i = 0;

    for (; i < AHEAD_THREADS; i++) ask(i);
    while (atomic_load(&blocked_threads) < AHEAD_THREADS) sched_yield();
    for (; i < ASKS; i++) {
        asks[i] = (struct state_ahead){ .is_parallel = i % 2 == 0, .done = keep_values };
        state_ahead_get(s, &asks[i].cells, bytes_str(key_of(i)));
        state_ahead(s, &asks[i]);
    }
    for (i = 0; i < ASKS; i++) state_ahead_cancel(s, &asks[i]);
    state_ahead_turn(s);
    for (i = 0; i < ASKS; i++) IS(done[i], 1);
    atomic_store(&threads_may_go_on, true);
    state_close(s);
    IS(done_count(), ASKS);
}

static atomic_int permits;

static void wait_for_permit(void *ctx)
{
    (void) ctx;
    atomic_fetch_add(&blocked_threads, 1);
    while (!atomic_load(&threads_may_go_on) && atomic_exchange(&permits, 0) == 0) sched_yield();
}

/* The threads take one ask for each permit. */
static void the_small_asks_of_many_batches_share_one_turn(void)
{
    enum { BATCHES = 20, FIRST = ASKS - BATCHES };

    cold();
    state_close(s);
    blocked_threads = 0;
    threads_may_go_on = false;
    config.on_flushed = wait_for_permit;
    reopen();
    for (int i = 0; i < ASKS; i++) {
        asks[i] = (struct state_ahead){ .is_parallel = i >= FIRST, .user = i < FIRST, .done = keep_values };
        state_ahead_get(s, &asks[i].cells, bytes_str(key_of(i)));
        state_ahead(s, &asks[i]);
        while (i == AHEAD_THREADS - 1 && blocked_threads < AHEAD_THREADS) sched_yield();
    }
    for (int i = 1; i <= 1 + BATCHES; i++) {
        for (permits = 1; blocked_threads < AHEAD_THREADS + i;) sched_yield();
    }
    state_ahead_turn(s);
    for (int i = FIRST; i < ASKS; i++) IS(done[i], 1);
    threads_may_go_on = true;
    state_close(s);
}

static void an_ask_may_be_cancelled_while_threads_read_it(void)
{
    cold();
    for (int round = 0; round < 300; round++) {
        asks[0] = (struct state_ahead){ .is_parallel = true, .done = keep_values };
        for (int i = 0; i < 1000; i++) state_ahead_get(s, &asks[0].cells, BYTES_LIT("n/none"));
        state_ahead(s, &asks[0]);
        for (int i = 0; i < round % 10; i++) sched_yield();
        state_ahead_cancel(s, &asks[0]);
        for (; done[0] == round; sched_yield()) state_ahead_turn(s);
    }
    state_close(s);
    IS(done_count(), 300);
}

static void count_slice(void *ctx)
{
    (void) ctx;
    atomic_fetch_add(&slices, 1);
}

static void a_list_behind_deleted_cells_is_read_in_slices(void)
{
    cold();
    for (int i = 0; i < CELLS - 1; i++) kv_delete(state_applied(s), bytes_str(key_of(i)), slot);
    state_close(s);
    config.on_flushed = count_slice;
    reopen();
    atomic_store(&slices, 0);
    asks[0] = (struct state_ahead){ .done = on_done };
    state_ahead_list(&asks[0].cells, BYTES_LIT("n"), BYTES_LIT("n"), 10);
    state_ahead(s, &asks[0]);
    for (; done_count() < 1; sched_yield()) state_ahead_turn(s);
    state_close(s);
    OK(atomic_load(&slices) >= CELLS / 100);
}

/* Tens of thousands of them fit into one transaction. */
static void a_seek_of_a_few_microseconds_counts_as_slow(void)
{
    enum { SEEKS = 100, SEEK_US = 10 };
    struct ahead a = { 0 };

    for (int i = 0; i < SEEKS; i++) ahead_note_seek(&a, os_us(CLOCK_MONOTONIC) - SEEK_US);
    OK(a.far.slow_seeks_us >= SEEKS * SEEK_US / 2);
}

int main(void)
{
    if (!rig_begin("t_state_ahead")) return 1;
    TEST(what_was_asked_for_is_given_back_once);
    TEST(walks_leave_threads_for_other_reads);
    TEST(a_huge_ask_is_read_in_slices_up_to_a_limit);
    TEST(data_that_is_apart_is_read_only_for_who_needs_it);
    TEST(what_is_in_memory_is_not_asked_for);
    TEST(a_disk_that_nobody_needs_is_not_cold);
    TEST(a_state_that_closes_gives_back_all);
    TEST(a_state_may_be_replaced_while_it_is_read);
    TEST(one_users_walks_delay_no_other_user_and_end_when_abandoned);
    TEST(a_parallel_ask_puts_its_cells_into_the_cache);
    TEST(and_ends_when_it_has_read_more_than_a_transaction_may_load);
    TEST(it_never_caches_an_outdated_value);
    TEST(a_cancelled_ask_ends_while_all_threads_are_busy);
    TEST(an_ask_may_be_cancelled_while_threads_read_it);
    TEST(the_small_asks_of_many_batches_share_one_turn);
    TEST(values_from_before_a_snapshot_are_not_cached);
    TEST(a_brief_ask_for_many_absent_cells_ends_early);
    TEST(a_list_behind_deleted_cells_is_read_in_slices);
    TEST(a_seek_of_a_few_microseconds_counts_as_slow);
    rig_end();
    return tap_done();
}
