/* t_pacer.c -- the pacer, the pieces that it writes, and their reassembly.
 *
 * Method: one connection whose bytes and receipts the test moves by hand. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/replica/frame.h"
#include "core/server/peers/pacer.h"
#include "core/server/peers/pieces.h"
#include "core/server/peers/wire.h"
#include "tests/lib/tap.h"

enum { LARGE = 1000000, ARRIVED_MAX = 64 };

static struct pacer pacer;
static struct reassembly receiver;
static struct buf wire;
static uint64_t now_ms;
static struct arrival {
    enum paxos_message_kind kind;
    uint64_t slot;
    size_t batch_len;
    bool overtook;
} arrived[ARRIVED_MAX];
static uint32_t arrived_count;

static void begin(void)
{
    pacer_fini(&pacer);
    reassembly_fini(&receiver);
    buf_clear(&wire);
    now_ms = 1000;
    arrived_count = 0;
}

static void send_message(struct paxos_message m)
{
    struct frame f = { .kind = FRAME_PAXOS, .paxos = m };
    struct buf bytes = { 0 };

    f.paxos.ballot = (struct ballot){ 1, 1 };
    frame_encode(&bytes, &f);
    pacer_send(&pacer, now_ms, buf_bytes(&bytes), &wire);
    buf_fini(&bytes);
}

static void send_accept(uint64_t slot, size_t len)
{
    uint8_t *value = mem_zalloc(len);
    const struct proposal p = { .reign = { 1, 1 },
                                .reign_first = 1,
                                .batch = blob_new(bytes_of(value, len)) };

    send_message(
        (struct paxos_message){ .kind = PAXOS_ACCEPT, .slot = slot, .vote.proposal = p });
    blob_unref(p.batch);
    free(value);
}

static void send_heartbeat(void)
{
    send_message((struct paxos_message){ .kind = PAXOS_HEARTBEAT });
}

static bool on_body(void *ctx, struct bytes body)
{
    struct bytes bytes;
    struct frame f;
    const enum reassembly_result result = reassembly_take(&receiver, body, &bytes);

    (void) ctx;
    CHECK(result != REASSEMBLY_INVALID);
    if (result == REASSEMBLY_PENDING) return true;
    CHECK(frame_decode(bytes, &f) == 0 && arrived_count < ARRIVED_MAX);
    arrived[arrived_count++] =
        (struct arrival){ f.paxos.kind, f.paxos.slot,
                          blob_bytes(f.paxos.vote.proposal.batch).len, f.paxos.overtook };
    blob_unref(f.paxos.vote.proposal.batch);
    return true;
}

/* Everything that was written arrives, and its receipt returns after `ms`. */
static void round_trip(uint64_t ms)
{
    static const size_t body_max = FRAME_BYTES_MAX;
    struct buf rest = { 0 };

    CHECK(wire_feed(&rest, buf_bytes(&wire), &body_max, on_body, NULL) && rest.len == 0);
    buf_fini(&rest);
    buf_clear(&wire);
    now_ms += ms;
    if (!reassembly_owes_receipt(&receiver)) return;
    receiver.confirmed = receiver.position;
    CHECK(pacer_take_receipt(&pacer, now_ms, receiver.position, &wire));
}

static uint32_t round_trips_until_idle(uint64_t ms)
{
    uint32_t count = 0;

    for (; wire.len > 0; count++) round_trip(ms);
    return count;
}

static void probe(uint64_t ms)
{
    pacer_probe(&pacer, now_ms, &wire);
    round_trips_until_idle(ms);
}

static void a_heartbeat_overtakes_values_and_values_keep_their_order(void)
{
    begin();
    send_accept(1, LARGE);
    send_accept(2, 1);
    send_heartbeat();
    OK(wire.len < LARGE / 10);
    round_trips_until_idle(1);
    IS(arrived_count, 3);
    OK(arrived[0].kind == PAXOS_HEARTBEAT && arrived[0].overtook);
    OK(arrived[1].slot == 1 && arrived[1].batch_len == LARGE && !arrived[1].overtook);
    OK(arrived[2].slot == 2 && arrived[2].batch_len == 1);
}

/* No receipt arrives, as if the small frames alone kept the window full. */
static void small_frames_share_a_full_window_equally_with_values(void)
{
    begin();
    send_accept(1, LARGE);
    const size_t queued = pacer.queue_bytes, written = wire.len;

    while (wire.len - written < LARGE / 2) send_heartbeat();
    OK(queued - pacer.queue_bytes > LARGE / 8 && queued - pacer.queue_bytes < LARGE / 3);
}

static void small_frames_on_an_idle_link_cost_no_receipt(void)
{
    begin();
    send_accept(1, 100);
    send_heartbeat();
    IS(pacer_delay(&pacer, now_ms).backlog_ms, 0);
    round_trip(1);
    IS(receiver.position, 0);
    OK(arrived_count == 2 && !arrived[1].overtook);
}

static void frames_around_the_size_of_a_piece_arrive_whole(void)
{
    for (size_t len = PACER_PIECE_BYTES - 20; len <= PACER_PIECE_BYTES; len++) {
        begin();
        send_accept(1, len);
        send_accept(2, PACER_PIECE_BYTES + len);
        send_accept(3, BATCH_BYTES_MAX);
        round_trips_until_idle(1);
        IS(arrived_count, 3);
        IS(arrived[0].batch_len, len);
        IS(arrived[1].batch_len, PACER_PIECE_BYTES + len);
        IS(arrived[2].batch_len, BATCH_BYTES_MAX);
    }
}

static void the_window_opens_on_a_fast_distant_link(void)
{
    begin();
    probe(100);
    send_accept(1, BATCH_BYTES_MAX);
    OK(round_trips_until_idle(100) <= 4);
    send_accept(2, LARGE);
    IS(round_trips_until_idle(100), 1);
}

static void the_window_closes_when_the_link_slows_down(void)
{
    begin();
    send_accept(1, BATCH_BYTES_MAX);
    round_trips_until_idle(1);
    send_accept(2, BATCH_BYTES_MAX);
    send_accept(3, BATCH_BYTES_MAX);
    OK(wire.len > LARGE);
    round_trip(wire.len / PACER_BYTES_PER_MS_MIN);
    OK(wire.len < LARGE / 10);
}

static void a_busy_loop_at_either_end_is_not_taken_for_a_slow_link(void)
{
    enum { ITERATION_MS = 60 };

    for (enum pacer_end end = 0; end < PACER_ENDS; end++) {
        int round_trips = 0;

        begin();
        probe(1);
        send_accept(1, BATCH_BYTES_MAX);
        for (; wire.len > 0; round_trips++) {
            pacer_note_busy(&pacer, end, now_ms, ITERATION_MS);
            round_trip(2 * ITERATION_MS);
        }
        OK(round_trips <= 8);
    }
}

static void a_busy_loop_enlarges_the_window_of_a_slow_link_only_a_little_and_briefly(void)
{
    enum { ITERATION_MS = 30, BUSY_ROUND_TRIPS = 20 };

    begin();
    probe(1);
    send_accept(1, BATCH_BYTES_MAX);
    send_accept(2, BATCH_BYTES_MAX);
    for (int i = 0; i < 2 * BUSY_ROUND_TRIPS; i++) {
        if (i < BUSY_ROUND_TRIPS)
            pacer_note_busy(&pacer, PACER_SENDER, now_ms, ITERATION_MS);
        round_trip(wire.len / PACER_BYTES_PER_MS_MIN);
        OK(wire.len / PACER_BYTES_PER_MS_MIN < 2 * (2 * ITERATION_MS + PACER_QUEUE_MS));
    }
    OK(wire.len > 0 && wire.len < LARGE / 10);
}

static void the_backlog_lasts_until_the_receiver_had_time_to_respond(void)
{
    begin();
    send_accept(1, 50000);
    OK(pacer_delay(&pacer, now_ms + 400).backlog_ms > 400);
    round_trip(400);
    OK(pacer_delay(&pacer, now_ms + 399).backlog_ms > 0);
    IS(pacer_delay(&pacer, now_ms + 400).backlog_ms, 0);
}

static void one_slow_probe_does_not_raise_the_round_trip(void)
{
    begin();
    probe(10);
    probe(900);
    IS(pacer_delay(&pacer, now_ms).rtt_ms, 10);
    probe(300);
    IS(pacer_delay(&pacer, now_ms).rtt_ms, 300);
    probe(5);
    IS(pacer_delay(&pacer, now_ms).rtt_ms, 5);
}

static void probes_that_wait_out_outages_leave_the_round_trip_unchanged(void)
{
    begin();
    for (int outage = 0; outage < 3; outage++) {
        pacer_probe(&pacer, now_ms, &wire);
        round_trip(3000);
        round_trips_until_idle(2);
        IS(pacer_delay(&pacer, now_ms).rtt_ms, 2);
    }
}

static void a_full_queue_drops_whole_frames(void)
{
    enum { FITTING = PACER_QUEUE_BYTES_MAX / BATCH_BYTES_MAX + 1 };

    begin();
    for (uint64_t slot = 1; slot <= FITTING + 3; slot++) send_accept(slot, BATCH_BYTES_MAX);
    OK(pacer_is_congested(&pacer));
    round_trips_until_idle(1);
    IS(arrived_count, FITTING);
    OK(!pacer_is_congested(&pacer));
}

static void a_receipt_for_unsent_or_confirmed_bytes_is_rejected(void)
{
    begin();
    probe(1);
    OK(!pacer_take_receipt(&pacer, now_ms, receiver.position, &wire));
    OK(!pacer_take_receipt(&pacer, now_ms, receiver.position + 1, &wire));
}

static enum reassembly_result take(enum peer_piece_kind kind, uint64_t position, size_t len)
{
    uint8_t *part = mem_zalloc(len + 1);
    struct bytes frame;

    buf_clear(&wire);
    piece_put(&wire, kind, position, bytes_of(part, len));
    free(part);
    return reassembly_take(
        &receiver, bytes_of(wire.ptr + WIRE_FRAME_HEADER, wire.len - WIRE_FRAME_HEADER),
        &frame);
}

static void only_a_link_without_any_receipt_is_given_up(void)
{
    struct buf receipt = { 0 };
    uint64_t position;

    begin();
    for (int i = 0; i < 100; i++) OK(pacer_tick(&pacer, 0));
    send_accept(1, LARGE);
    receiver.position = pacer.requested;
    const size_t written = wire.len;

    for (int i = 0; i < 100; i++) {
        buf_clear(&receipt);
        reassembly_put_least_receipt(&receiver, &receipt);
        buf_drop(&receipt, WIRE_FRAME_HEADER);
        OK(pacer_tick(&pacer, 0) && piece_read_receipt(buf_bytes(&receipt), &position) &&
           pacer_take_receipt(&pacer, now_ms, position, &wire));
    }
    OK(wire.len < written + 2 * PACER_PIECE_BYTES);
    for (int i = 0; i < PACER_SILENT_TICKS_MAX; i++) OK(pacer_tick(&pacer, 0));
    OK(pacer_tick(&pacer, 1));
    OK(!pacer_tick(&pacer, 1));
    buf_fini(&receipt);
}

static void malformed_pieces_are_rejected(void)
{
    begin();
    IS(take(PIECE_LAST, 1, 0), REASSEMBLY_INVALID);
    IS(take(PIECE_MARK, 2, 1), REASSEMBLY_INVALID);
    IS(take(PIECE_MORE, 3, FRAME_BYTES_MAX), REASSEMBLY_PENDING);
    IS(take(PIECE_MARK, 3, 0), REASSEMBLY_INVALID);
    IS(take(PIECE_LAST, 4, 1), REASSEMBLY_INVALID);
}

int main(void)
{
    pacer_init(&pacer);
    TEST(a_heartbeat_overtakes_values_and_values_keep_their_order);
    TEST(small_frames_share_a_full_window_equally_with_values);
    TEST(small_frames_on_an_idle_link_cost_no_receipt);
    TEST(frames_around_the_size_of_a_piece_arrive_whole);
    TEST(the_window_opens_on_a_fast_distant_link);
    TEST(the_window_closes_when_the_link_slows_down);
    TEST(a_busy_loop_at_either_end_is_not_taken_for_a_slow_link);
    TEST(a_busy_loop_enlarges_the_window_of_a_slow_link_only_a_little_and_briefly);
    TEST(the_backlog_lasts_until_the_receiver_had_time_to_respond);
    TEST(one_slow_probe_does_not_raise_the_round_trip);
    TEST(probes_that_wait_out_outages_leave_the_round_trip_unchanged);
    TEST(a_full_queue_drops_whole_frames);
    TEST(a_receipt_for_unsent_or_confirmed_bytes_is_rejected);
    TEST(only_a_link_without_any_receipt_is_given_up);
    TEST(malformed_pieces_are_rejected);
    begin();
    buf_fini(&wire);
    return tap_done();
}
