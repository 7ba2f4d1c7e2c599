/* t_busy_loops.c -- which loop iterations the pacers at both ends of a link hear of.
 *
 * Method: servers 1 and 2 without sockets. The notes of server 1 reach server 2 at once. */
#include "core/server/peers/busy_loops.h"
#include "core/server/peers/notes.h"
#include "core/server/peers/peers_inside.h"
#include "tests/lib/tap.h"

static uv_loop_t loop;
static struct peers one, two;
static struct link to_one, to_two;

void __wrap_link_send_note(struct link *l, struct bytes body);
void __wrap_link_send_note(struct link *l, struct bytes body)
{
    OK(l == &to_two && peer_notes_take(&two, (struct peer_id){ .node = 1 }, body));
}

bool __wrap_roster_knows(const struct roster *r, uint32_t id, uint64_t incarnation);
bool __wrap_roster_knows(const struct roster *r, uint32_t id, uint64_t incarnation)
{
    (void) r;
    (void) incarnation;
    return id == 1;
}

void __wrap_peers_flush(struct peers *p);
void __wrap_peers_flush(struct peers *p)
{
    OK(p == &one);
}

static void begin(void)
{
    to_one = to_two = (struct link){ 0 };
    one = (struct peers){ .config.loop = &loop, .links[1] = &to_two };
    two = (struct peers){ .config.loop = &loop, .links[0] = &to_one };
}

static void only_a_series_of_long_iterations_counts(void)
{
    begin();
    busy_loops_count(&one, 1000, 1200);
    busy_loops_count(&one, 1200, 1202);
    busy_loops_count(&one, 2000, 2040);
    IS(to_two.pacer.busy[PACER_SENDER].iteration_ms, 0);
    busy_loops_count(&one, 2040, 2041);
    busy_loops_count(&one, 2041, 2091);
    IS(to_two.pacer.busy[PACER_SENDER].iteration_ms, 50);
    IS(to_one.pacer.busy[PACER_RECEIVER].iteration_ms, 0);
}

static void a_busy_server_that_receives_values_tells_their_sender(void)
{
    begin();
    one.context.piece_ms = 1000;
    busy_loops_count(&one, 1000, 1040);
    busy_loops_count(&one, 1040, 1080);
    IS(to_one.pacer.busy[PACER_RECEIVER].iteration_ms, 40);
}

static void other_notes_and_truncated_ones_change_nothing(void)
{
    begin();
    OK(!busy_loops_take(&two, 1, BYTES_LIT("\1\50")));
    OK(busy_loops_take(&two, 1, BYTES_LIT("\200\377")));
    OK(busy_loops_take(&two, 3, BYTES_LIT("\200\50")));
    IS(to_one.pacer.busy[PACER_RECEIVER].iteration_ms, 0);
}

int main(void)
{
    TEST(only_a_series_of_long_iterations_counts);
    TEST(a_busy_server_that_receives_values_tells_their_sender);
    TEST(other_notes_and_truncated_ones_change_nothing);
    return tap_done();
}
