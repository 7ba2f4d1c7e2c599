/* t_clock.c -- the service time advances without writes, and across leader changes.
 *
 * Method: lua/trial/trial.h, an in-memory server. A restart of all servers is simulated by
 * discarding the time that has elapsed since the newest batch. */
#include "tests/lib/recipes/trial_one.h"

static bool is_there(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n);
}

static void create_for(const char *path, uint64_t ttl_ms)
{
    struct want w = want(WANT_CREATE_AS, path, "");

    w.ttl_ms = ttl_ms;
    IS(answer(send_wants(&w, 1))->code, 0);
}

static void a_new_leader_takes_up_the_time(void)
{
    begin();
    create_for("/a", 6000);
    trial_advance(&t, 5000);
    trial_new_leader(&t);
    trial_advance(&t, 900);
    OK(is_there("/a"));
    trial_advance(&t, 200);
    OK(!is_there("/a"));
    end();
}

/* The time is recorded periodically, which limits how much a restart can extend a node's TTL. */
static void a_restart_of_all_loses_little(void)
{
    begin();
    create_for("/a", 6000);
    create_for("/b", 800000);
    trial_advance(&t, 5000);
    t.machine.clock = (struct service_clock){ 0 };
    trial_new_leader(&t);
    trial_advance(&t, 2200);
    OK(!is_there("/a"));
    trial_advance(&t, 700000);
    t.machine.clock = (struct service_clock){ 0 };
    trial_new_leader(&t);
    trial_advance(&t, 110000);
    OK(!is_there("/b"));
    end();
}

static void who_has_nothing_that_expires_stays_idle(void)
{
    begin();
    const uint64_t zxid = t.machine.zxid, slot = t.slot;
    trial_advance(&t, 3600000);
    IS(t.machine.zxid, zxid);
    IS(t.slot, slot);
    create_for("/a", 3600000);
    trial_advance(&t, 3500000);
    OK(t.slot - slot < 60);
    end();
}

int main(void)
{
    TEST(a_new_leader_takes_up_the_time);
    TEST(a_restart_of_all_loses_little);
    TEST(who_has_nothing_that_expires_stays_idle);
    return tap_done();
}
