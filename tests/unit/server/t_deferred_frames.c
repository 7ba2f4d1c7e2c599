/* t_deferred_frames.c -- peer messages wait in order until their entries are cached, and
 * duplicates cost nothing.
 *
 * Method: the cache is treated as cold, and threads prefetch at their own pace. */
#include <sched.h>

#include "core/machine/batch.h"
#include "core/machine/request.h"
#include "core/replica/frame.h"
#include "core/server/loop/held.h"
#include "core/tree/op.h"
#include "tests/lib/storage/state_rig.h"

static struct held_frames held;
static uint64_t given[2 * HELD_MAX];
static enum paxos_message_kind kind;
static int given_count, first_node, nodes_set_count, copies;
static enum op_kind op_kind;
static struct bytes value;
static size_t asked_bytes, cancelled, lookups;
static uint64_t now_ms;
static bool is_warm, has_small_txns;

static void on_given(void *ctx, struct peer_id from, struct bytes bytes)
{
    struct frame f;

    (void) ctx, (void) from;
    IS(frame_decode(bytes, &f), 0);
    given[given_count++] = f.paxos.slot;
    blob_unref(f.paxos.vote.proposal.batch);
}

bool __wrap_state_is_cold(struct state *state);
bool __wrap_state_is_cold(struct state *state)
{
    (void) state;
    return !is_warm;
}

void __real_state_ahead(struct state *state, struct state_ahead *ahead);
void __wrap_state_ahead(struct state *state, struct state_ahead *ahead);
void __wrap_state_ahead(struct state *state, struct state_ahead *ahead)
{
    asked_bytes += ahead->cells.len;
    __real_state_ahead(state, ahead);
}

void __real_state_ahead_cancel(struct state *state, struct state_ahead *ahead);
void __wrap_state_ahead_cancel(struct state *state, struct state_ahead *ahead);
void __wrap_state_ahead_cancel(struct state *state, struct state_ahead *ahead)
{
    cancelled++;
    __real_state_ahead_cancel(state, ahead);
}

void __real_state_ahead_get(struct state *state, struct buf *cells, struct bytes key);
void __wrap_state_ahead_get(struct state *state, struct buf *cells, struct bytes key);
void __wrap_state_ahead_get(struct state *state, struct buf *cells, struct bytes key)
{
    lookups++;
    __real_state_ahead_get(state, cells, key);
}

void __real_state_ahead_get_node(struct state *state, struct buf *cells, struct bytes key);
void __wrap_state_ahead_get_node(struct state *state, struct buf *cells, struct bytes key);
void __wrap_state_ahead_get_node(struct state *state, struct buf *cells, struct bytes key)
{
    lookups++;
    __real_state_ahead_get_node(state, cells, key);
}

static uint64_t on_now_ms(void *ctx)
{
    (void) ctx;
    return now_ms;
}

static void begin(void)
{
    fresh();
    state_close(s);
    config.cold = true;
    reopen();
    held_init(&held);
    held.state = s;
    held.give = on_given;
    held.cpu_ms = NULL;
    held.now_ms = on_now_ms;
    held.spent_ms = 0;
    given_count = 0;
    nodes_set_count = copies = 1;
    first_node = 0;
    op_kind = OP_SET;
    value = (struct bytes){ 0 };
    asked_bytes = cancelled = 0;
    kind = PAXOS_ACCEPT;
}

static struct bytes path_of(int i)
{
    static char path[32];

    snprintf(path, sizeof path, "/directory/%d", i);
    return bytes_str(path);
}

/* Delivers a batch that sets some nodes, for the slot `at`. */
static bool take(uint32_t from, uint64_t round, uint64_t at)
{
    struct buf ops = { 0 }, batch = { 0 }, frame = { 0 };

    const int count = nodes_set_count * copies;

    batch_begin(&batch, &(struct batch){ .zxid_first = 1 });
    buf_put_uint(&batch, has_small_txns ? (uint64_t) count : 1);
    for (int i = 0; i < count; i++) {
        op_encode(&ops, &(struct op){ .kind = op_kind,
                                      .data = value,
                                      .path = path_of(first_node + i % nodes_set_count) });
        if (!has_small_txns && i < count - 1) continue;
        txn_encode(&batch, &(struct txn){ .ops = buf_bytes(&ops) });
        buf_clear(&ops);
    }
    struct blob *blob = blob_new(buf_bytes(&batch));
    frame_encode(&frame,
                 &(struct frame){ .kind = FRAME_PAXOS,
                                  .paxos = { .kind = kind,
                                             .chosen = kind == PAXOS_LEARN ? at : 0,
                                             .ballot = { round, from },
                                             .slot = at,
                                             .vote.proposal = { .reign = { round, from },
                                                                .reign_first = 1,
                                                                .batch = blob } } });
    const bool taken = held_take(&held, (struct peer_id){ from, 9 }, buf_bytes(&frame));

    blob_unref(blob);
    buf_fini(&ops);
    buf_fini(&batch);
    buf_fini(&frame);
    return taken;
}

static void wait_for(int count)
{
    while (given_count < count) {
        state_ahead_turn(s);
        sched_yield();
    }
}

static void a_batch_that_is_sent_again_while_it_waits_is_read_for_once(void)
{
    begin();
    OK(take(2, 5, 1));
    for (int i = 0; i < 100; i++) OK(take(2, 5, 1));
    IS(held.count, 1);
    OK(take(2, 5, 2));
    OK(take(2, 6, 1)); /* another ballot or sender is no duplicate */
    OK(take(3, 5, 1));
    IS(held.count, 4);
    wait_for(4);
    IS(given_count, 4);
    IS(given[0], 1);
    IS(given[1], 2);
    OK(take(2, 5, 1)); /* the first copy was delivered, so this one is kept */
    wait_for(5);
    state_close(s);
}

static void a_catch_up_that_overflows_the_queue_stays_in_order(void)
{
    int taken = 0;

    begin();
    kind = PAXOS_LEARN;
    for (uint64_t at = 1; at <= 2 * HELD_MAX; at++, first_node++) {
        IS(held_is_busy(&held), at > HELD_BUSY);
        taken += take(2, 5, at);
    }
    IS(taken, 2 * HELD_MAX);
    IS(held.count, HELD_MAX);
    wait_for(taken);
    for (int i = 0; i < taken; i++) IS(given[i], i + 1);
    OK(!held_is_busy(&held));
    state_close(s);
}

static void so_does_one_that_overflows_its_bytes(void)
{
    enum { FRAMES = 80 };
    static const char data[HELD_BYTES_MAX / 64];

    begin();
    kind = PAXOS_LEARN;
    value = bytes_of(data, sizeof data);
    for (uint64_t at = 1; at <= FRAMES; at++, first_node++) OK(take(2, 5, at));
    OK(held_is_busy(&held));
    wait_for(given_count + (int) held.count);
    for (int i = 0; i < FRAMES; i++) IS(given[i], i + 1);
    state_close(s);
}

static uint32_t ten_ms_for_each_frame(void *ctx)
{
    (void) ctx;
    return 10 * (uint32_t) given_count;
}

static void slow_frames_that_are_ready_together_take_several_iterations(void)
{
    begin();
    held.cpu_ms = ten_ms_for_each_frame;
    for (uint64_t at = 1; at <= 7; at++, first_node++) OK(take(2, 5, at));
    wait_for(3);
    state_close(s); /* it finishes all reads */
    IS(given_count, 3);
    held_turn(&held);
    IS(given_count, 6);
    OK(held_again(&held));
    held_turn(&held);
    IS(given[6], 7);
    OK(!held_again(&held));
}

static bool take_forwarded_write(void)
{
    struct buf wants = { 0 }, request = { 0 }, frame = { 0 };

    want_encode(&wants,
                &(struct want){ .kind = WANT_SET, .path = path_of(0), .version = -1 });
    request_encode(&request, &(struct request){ .kind = REQUEST_WRITE,
                                                .wants_count = 1,
                                                .wants = buf_bytes(&wants) });
    frame_encode(
        &frame,
        &(struct frame){
            .kind = FRAME_FORWARD, .reign = { 1, 1 }, .boot = 1, .number = 1, .count = 1 });
    frame_put_request(&frame, 1, 1, buf_bytes(&request));
    const bool taken = held_take(&held, (struct peer_id){ 2, 9 }, buf_bytes(&frame));

    buf_fini(&wants);
    buf_fini(&request);
    buf_fini(&frame);
    return taken;
}

/* Without state_ahead_turn(), no read ever finishes. */
static void forwarded_requests_wait_only_briefly_and_batches_until_they_are_read(void)
{
    begin();
    OK(take_forwarded_write() && take_forwarded_write() && take(2, 5, 1));
    now_ms += HELD_FORWARD_MS_MAX - 1;
    OK(!held_again(&held));
    now_ms++;
    held_turn(&held);
    IS(given_count, 2);
    state_close(s);
    IS(given_count, 3);
    IS(cancelled, 2);
}

static void a_node_is_read_once_however_often_the_waiting_batches_change_it(void)
{
    begin();
    nodes_set_count = 100;
    copies = 50;
    OK(take(2, 5, 1) && take(2, 5, 2));
    OK(asked_bytes > 100 && asked_bytes < 100 * 2 * path_of(99).len);
    wait_for(2);
    state_close(s);
}

static void the_node_of_a_quota_is_not_read(void)
{
    begin();
    OK(take(2, 5, 1));
    const size_t before = asked_bytes;

    op_kind = OP_QUOTA;
    first_node = 1;
    OK(take(2, 5, 2));
    IS(asked_bytes, before);
    wait_for(2);
    state_close(s);
}

static void a_batch_of_many_uncached_nodes_is_loaded_first_even_from_a_warm_disk(void)
{
    enum { NODES = 3000 };
    struct buf key = { 0 }, cells = { 0 };

    begin();
    for (int i = 0; i < NODES; i++) {
        buf_clear(&key);
        node_key(&key, path_of(i));
        kv_put(state_applied(s), buf_bytes(&key), BYTES_LIT("node"), slot);
    }
    state_close(s);
    reopen();
    held.state = s;
    is_warm = true;
    nodes_set_count = HELD_MANY_CELLS - 1;
    OK(!take(2, 5, 1));
    nodes_set_count = NODES;
    OK(take(2, 5, 1));
    wait_for((int) held.count);
    state_ahead_get(s, &cells, buf_bytes(&key));
    IS(cells.len, 0);
    lookups = 0;
    OK(!take(2, 5, 2)); /* all its nodes are cached now */
    OK(lookups <= (has_small_txns ? NODES / 20 : NODES));
    is_warm = false;
    buf_fini(&key);
    buf_fini(&cells);
    state_close(s);
}

static void so_is_one_of_many_small_transactions_which_are_only_sampled_if_cached(void)
{
    has_small_txns = true;
    a_batch_of_many_uncached_nodes_is_loaded_first_even_from_a_warm_disk();
    has_small_txns = false;
}

int main(void)
{
    if (!rig_begin("t_held")) return 1;
    TEST(a_batch_that_is_sent_again_while_it_waits_is_read_for_once);
    TEST(a_catch_up_that_overflows_the_queue_stays_in_order);
    TEST(so_does_one_that_overflows_its_bytes);
    TEST(slow_frames_that_are_ready_together_take_several_iterations);
    TEST(forwarded_requests_wait_only_briefly_and_batches_until_they_are_read);
    TEST(a_node_is_read_once_however_often_the_waiting_batches_change_it);
    TEST(the_node_of_a_quota_is_not_read);
    TEST(a_batch_of_many_uncached_nodes_is_loaded_first_even_from_a_warm_disk);
    TEST(so_is_one_of_many_small_transactions_which_are_only_sampled_if_cached);
    rig_end();
    return tap_done();
}
