/* t_replica_levels.c -- which servers can read a replica's format level, and how that affects
 * the cluster.
 *
 * Method: three replicas (replica_rig.h). The test reports each server's supported level to the
 * others, as a hello would. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/replica/internal.h"
#include "tests/lib/replica/replica_one.h"

static void all_speak(uint32_t newest)
{
    for (uint32_t id = 1; id <= 3; id++) {
        for (uint32_t peer = 1; peer <= 3; peer++) {
            if (peer != id) OK(replica_speaks(trio_replica(t, id), peer, newest));
        }
    }
}

static void begin_at_level(uint32_t level)
{
    t = trio_new(3);
    all_speak(level);
    trio_lead(t, 1);
}

/* The next heartbeat announces the chosen slots to all servers. */
static void spread(void)
{
    trio_settle(t);
    trio_pass(t, 4 * HEARTBEAT_MS);
}

static int finish(uint32_t at)
{
    const struct request q = { .kind = REQUEST_LEVEL,
                               .level = { .number = 2, .founding = 9 } };
    const uint64_t tag = trio_submit(t, at, &q);

    spread();
    return code(tag);
}

static void the_level_rises_on_all_or_on_none(void)
{
    begin_at_level(1);
    all_speak(2);
    OK(replica_speaks(trio_replica(t, 1), 3, 1));
    IS(finish(2), ERR_NOT_ALL_READY);
    IS(trio_status(t, 1).level.number, 1);
    IS(trio_status(t, 1).level_used, 1);
    OK(replica_speaks(trio_replica(t, 1), 3, 2));
    IS(finish(2), 0);
    for (uint32_t id = 1; id <= 3; id++) {
        IS(trio_status(t, id).level.number, 2);
        IS(trio_status(t, id).level_used, 2);
    }
    all_agree();
    end();
}

static void an_older_program_that_comes_back_is_sent_nothing_and_not_heard(void)
{
    begin_at_level(1);
    all_speak(2);
    IS(finish(1), 0);
    OK(!replica_speaks(trio_replica(t, 1), 3, 1));
    hold_all(ACCEPT);
    hold_all(HEARTBEAT);
    trio_create(t, 1, "/x");
    trio_turn(t, 1);
    trio_tick(t, 1, HEARTBEAT_MS);
    OK(trio_lying(t, 1, 2, ACCEPT) > 0);
    IS(trio_lying(t, 1, 3, ACCEPT), 0);
    IS(trio_lying(t, 1, 3, HEARTBEAT), 0);
    release();
    spread();
    OK(trio_exists(t, 2, "/x"));
    OK(!trio_exists(t, 3, "/x"));
    trio_create(t, 3, "/y"); /* forwarded, but not accepted */
    spread();
    OK(!trio_exists(t, 1, "/y"));
    OK(replica_speaks(trio_replica(t, 1), 3, 2));
    trio_pass(t, 1000);
    all_agree();
    end();
}

static void at_the_first_level_everybody_is_heard_whatever_he_speaks(void)
{
    begin_at_level(1);
    all_speak(0);
    trio_create(t, 3, "/x");
    spread();
    OK(trio_exists(t, 2, "/x"));
    all_speak(1);
    trio_create(t, 2, "/y");
    spread();
    all_agree();
    end();
}

/* Server 3 reports `reported` as its newest level, and the others LEVEL_NEWEST. */
static void check_initial_level(uint32_t reported, uint32_t expected)
{
    t = trio_new(3);
    OK(replica_speaks(trio_replica(t, 1), 3, reported));
    IS(replica_awaits_levels(trio_replica(t, 1)), reported == 0);
    trio_lead(t, 1);
    spread();
    OK(!replica_awaits_levels(trio_replica(t, 1)));
    for (uint32_t id = 1; id <= 3; id++) {
        IS(trio_status(t, id).zxid, 1);
        IS(trio_status(t, id).level.number, expected);
        IS(trio_status(t, id).level_used, expected);
    }
    all_agree();
    end();
}

static void a_new_cluster_starts_at_the_newest_level_of_its_oldest_member(void)
{
    for (uint32_t level = LEVEL_FIRST; level <= LEVEL_NEWEST; level++)
        check_initial_level(level, level);
    check_initial_level(LEVEL_NEWEST + 1, LEVEL_NEWEST);
}

static void a_member_that_reports_no_level_counts_as_the_first_release(void)
{
    check_initial_level(0, LEVEL_FIRST);
}

static void a_new_leader_does_not_raise_the_level_of_an_existing_cluster(void)
{
    for (uint32_t level = LEVEL_FIRST; level < LEVEL_NEWEST; level++) {
        begin_at_level(level);
        spread();
        all_speak(LEVEL_NEWEST);
        trio_crash(t, 1);
        trio_pass(t, 4 * ELECTION_MAX_MS);
        trio_create(t, 2, "/x");
        spread();
        OK(trio_exists(t, 2, "/x"));
        IS(trio_status(t, 2).level.number, level);
        end();
    }
}

/* A cluster at level 1 whose servers support level 2. Server 3 is a learner. */
static void begin_with_learner(void)
{
    begin_at_level(1);
    const uint64_t tag = trio_member(t, 1, MEMBER_DEMOTE, 3);

    trio_pass(t, 4 * ELECTION_MAX_MS);
    IS(code(tag), 0);
    IS(roster_sets(replica_roster(trio_replica(t, 1))).learners, node_bit(3));
    OK(trio_status(t, 1).serving);
    all_speak(2);
}

static void an_upgrade_waits_for_a_learner_that_runs_an_older_version(void)
{
    begin_with_learner();
    OK(replica_speaks(trio_replica(t, 1), 3, 1));
    IS(finish(1), ERR_NOT_ALL_READY);
    OK(replica_speaks(trio_replica(t, 1), 3, 2));
    IS(finish(1), 0);
    IS(trio_status(t, 3).level.number, 2);
    all_agree();
    end();
}

static void an_upgrade_waits_for_a_learner_that_is_unreachable(void)
{
    begin_with_learner();
    t->cut = node_bit(3);
    trio_pass(t, 4 * ELECTION_MAX_MS);
    IS(finish(1), ERR_NOT_ALL_READY);
    release();
    spread();
    IS(finish(1), 0);
    IS(trio_status(t, 3).level.number, 2);
    end();
}

static void after_a_rollback_each_replica_names_the_last_slot_of_the_higher_level(void)
{
    begin_at_level(1);
    all_speak(2);
    IS(finish(1), 0);
    trio_create(t, 1, "/x");
    spread();
    const uint64_t written = trio_status(t, 1).applied;

    IS(replica_level_slot(trio_replica(t, 1)), 0);
    const uint64_t tag =
        trio_submit(t, 1, &(struct request){ .kind = REQUEST_LEVEL, .level.number = 1 });
    spread();
    IS(code(tag), 0);
    const uint64_t rolled_back = trio_status(t, 1).applied;

    trio_create(t, 1, "/y");
    spread();
    for (uint32_t id = 1; id <= 3; id++) {
        struct replica *r = trio_replica(t, id);

        OK(replica_level_slot(r) >= written && replica_level_slot(r) <= rolled_back);
        IS(trio_status(t, id).level_used, 2);
        OK(!replica_speaks(r, id % 3 + 1, 1));
        replica_level_settle(r);
        IS(trio_status(t, id).level_used, 1);
        IS(replica_level_slot(r), 0);
        OK(replica_speaks(r, id % 3 + 1, 1));
    }
    end();
}

/* The recorded level is what keeps an older version from opening the data directory. */
static void a_replica_records_a_level_when_it_accepts_data_of_that_level(void)
{
    const struct request q = { .kind = REQUEST_LEVEL,
                               .level = { .number = 2, .founding = 9 } };

    begin_at_level(1);
    all_speak(2);
    spread();
    for (uint32_t id = 1; id <= 3; id++) IS(t->nodes[id - 1].level_recorded, 0);
    hold_all(ACCEPTED);
    trio_submit(t, 1, &q);
    trio_settle(t);
    IS(trio_status(t, 1).level.number, 1); /* the change is not chosen yet */
    for (uint32_t id = 1; id <= 3; id++) IS(t->nodes[id - 1].level_recorded, 2);
    end();
}

static void a_replica_stops_at_data_of_a_level_that_it_does_not_support(void)
{
    begin_at_level(1);
    all_speak(2);
    trio_replica(t, 3)->levels.newest = 1;
    IS(finish(1), 0);
    IS(t->nodes[2].stops, 1);
    IS(t->nodes[2].level_recorded, 0);
    IS(trio_status(t, 3).level_used, 1);
    end();
}

static void each_peer_is_judged_by_the_level_that_it_has_reported(void)
{
    static struct replica r;

    r.self = 1;
    r.config.level_newest = r.config.level_used = 2;
    levels_init(&r);
    OK(r.levels.newest == 2 && r.levels.used == 2);
    for (uint32_t id = 2; id <= NODES_MAX; id++) OK(replica_speaks(&r, id, 2));
    OK(!replica_speaks(&r, NODES_MAX, 1) && replica_speaks(&r, 2, 0) &&
       replica_speaks(&r, 3, 3));
    IS(levels_deaf(&r), node_bit(2) | node_bit(NODES_MAX));
    OK(replica_speaks(&r, 1, 3) && replica_speaks(&r, NODES_MAX, 3));
    IS(levels_speakers(&r, 3), node_bit(3) | node_bit(NODES_MAX));
    for (uint32_t level = 1; level <= 3; level++) {
        r.machine.level.number = level;
        IS(levels_in_effect(&r), level == 1 ? 1 : 2);
    }
}

static void the_last_slot_of_a_higher_level_is_the_highest_that_was_used(void)
{
    static struct replica r;

    r.config.level_used = LEVEL_NEWEST;
    levels_init(&r);
    levels_use(&r, 9, LEVEL_NEWEST);
    levels_use(&r, 8, LEVEL_NEWEST);
    levels_use(&r, 20, 1);
    r.machine.level.number = 1;
    IS(replica_level_slot(&r), 9);
    levels_use(&r, 10, 2);
    IS(replica_level_slot(&r), 10);
    r.machine.level.number = 2;
    IS(replica_level_slot(&r), 9);
    r.stopped = true;
    levels_use(&r, 30, LEVEL_NEWEST + 1);
    OK(r.levels.used == LEVEL_NEWEST && r.levels.speaks[0] == 0);
    r.levels.used = 1;
    levels_use(&r, 31, 2);
    IS(r.levels.used, 1);
}

static void only_a_cluster_that_begins_above_level_1_has_a_lineage(void)
{
    static struct replica r;

    r.config.founding = 7;
    for (uint32_t level = 1; level <= LEVEL_NEWEST; level++) {
        r.levels.newest = level;
        IS(levels_initial(&r).founding, level == 1 ? 0 : 7);
        IS(levels_initial(&r).created_at_0_3, level == LEVEL_0_3);
    }
}

static void the_server_with_the_highest_id_can_follow_an_upgrade(void)
{
    begin_at_level(1);
    struct replica *r = trio_replica(t, 1);

    OK(replica_speaks(r, NODES_MAX, 2));
    levels_turn(r);
    IS(r->resolver->peers.able & (node_bit(2) | node_bit(NODES_MAX)), node_bit(NODES_MAX));
    end();
}

int main(void)
{
    TEST(a_new_cluster_starts_at_the_newest_level_of_its_oldest_member);
    TEST(a_member_that_reports_no_level_counts_as_the_first_release);
    TEST(a_new_leader_does_not_raise_the_level_of_an_existing_cluster);
    TEST(the_level_rises_on_all_or_on_none);
    TEST(an_older_program_that_comes_back_is_sent_nothing_and_not_heard);
    TEST(at_the_first_level_everybody_is_heard_whatever_he_speaks);
    TEST(an_upgrade_waits_for_a_learner_that_runs_an_older_version);
    TEST(an_upgrade_waits_for_a_learner_that_is_unreachable);
    TEST(after_a_rollback_each_replica_names_the_last_slot_of_the_higher_level);
    TEST(a_replica_records_a_level_when_it_accepts_data_of_that_level);
    TEST(a_replica_stops_at_data_of_a_level_that_it_does_not_support);
    TEST(each_peer_is_judged_by_the_level_that_it_has_reported);
    TEST(the_last_slot_of_a_higher_level_is_the_highest_that_was_used);
    TEST(only_a_cluster_that_begins_above_level_1_has_a_lineage);
    TEST(the_server_with_the_highest_id_can_follow_an_upgrade);
    return tap_done();
}
