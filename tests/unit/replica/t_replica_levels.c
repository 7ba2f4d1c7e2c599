/* t_replica_levels.c -- the migration of old data, and which servers can read a replica's level.
 *
 * Method: three replicas (replica_rig.h). The test reports each server's supported level to the
 * others, as a hello would. */
#include "core/base/errors.h"
#include "core/replica/internal.h"
#include "tests/lib/replica/replica_one.h"

/* The next heartbeat announces the chosen slots to all servers. */
static void spread(void)
{
    trio_settle(t);
    trio_pass(t, 4 * HEARTBEAT_MS);
}

static void begin_cluster(void)
{
    t = trio_new(3);
    trio_lead(t, 1);
    spread();
}

/* As if server 1 ran an older release, and led a cluster at level 2. */
static void lower_the_level(uint32_t id)
{
    struct machine *m = replica_machine(trio_replica(t, id));
    struct buf level = { 0 };

    m->level = (struct format_version){ .number = 2, .founding = 1 };
    format_version_encode(&level, &m->level);
    format_version_apply(m->applied, m->zxid, buf_bytes(&level));
    buf_fini(&level);
    m->needs_migration = true;
}

static void a_new_leader_raises_an_old_level_and_then_serves(void)
{
    begin_cluster();
    for (uint32_t id = 1; id <= 3; id++) lower_the_level(id);
    const uint64_t write = trio_create(t, 2, "/x");

    trio_crash(t, 1);
    trio_pass(t, 4 * ELECTION_MAX_MS);
    IS(code(write), 0);
    for (uint32_t id = 2; id <= 3; id++) {
        IS(trio_status(t, id).level.number, LEVEL_SERVED);
        OK(trio_exists(t, id, "/x"));
    }
    end();
}

static void a_new_cluster_starts_at_the_newest_level_that_its_members_support(void)
{
    for (uint32_t level = LEVEL_SERVED; level <= LEVEL_NEWEST; level++) {
        t = trio_new(3);
        OK(replica_speaks(trio_replica(t, 1), 3, level));
        trio_lead(t, 1);
        spread();
        IS(trio_status(t, 3).level.number, level);
        end();
    }
}

static void a_server_with_old_data_answers_and_forwards_nothing(void)
{
    for (uint32_t id = 1; id <= 2; id++) {
        begin_cluster();
        lower_the_level(id);
        const uint64_t write = trio_create(t, id, "/x"), read = trio_read(t, id, 0);

        spread();
        IS(count(write) + count(read), 0);
        OK(!trio_exists(t, 3, "/x"));
        end();
    }
}

static void a_release_that_cannot_serve_the_level_is_sent_nothing_and_not_heard(void)
{
    begin_cluster();
    for (uint32_t id = 1; id <= 2; id++)
        OK(!replica_speaks(trio_replica(t, id), 3, LEVEL_SERVED - 1));
    hold_all(ACCEPT);
    hold_all(HEARTBEAT);
    trio_create(t, 1, "/x");
    trio_turn(t, 1);
    trio_tick(t, 1, HEARTBEAT_MS);
    OK(trio_lying(t, 1, 2, ACCEPT) > 0);
    IS(trio_lying(t, 1, 3, ACCEPT) + trio_lying(t, 1, 3, HEARTBEAT), 0);
    release();
    spread();
    OK(trio_exists(t, 2, "/x") && !trio_exists(t, 3, "/x"));
    trio_create(t, 3, "/y"); /* forwarded, but not accepted */
    spread();
    OK(!trio_exists(t, 1, "/y"));
    for (uint32_t id = 1; id <= 2; id++)
        OK(replica_speaks(trio_replica(t, id), 3, LEVEL_NEWEST));
    trio_pass(t, 1000);
    all_agree();
    end();
}

static void an_old_release_is_refused_even_while_the_data_is_as_old(void)
{
    static struct replica r = { .self = 1 };

    levels_init(&r);
    OK(!replica_speaks(&r, 2, LEVEL_SERVED - 1) && replica_speaks(&r, 3, LEVEL_SERVED));
    IS(levels_deaf(&r), node_bit(2));
}

/* The recorded level is what keeps an older version from opening the data directory. */
static void a_replica_records_a_level_when_it_accepts_data_of_that_level(void)
{
    t = trio_new(3);
    for (uint32_t id = 1; id <= 3; id++) IS(t->nodes[id - 1].level_recorded, 0);
    hold_all(ACCEPTED);
    trio_pass(t, 2 * ELECTION_MAX_MS);
    for (uint32_t id = 1; id <= 3; id++) IS(t->nodes[id - 1].level_recorded, LEVEL_NEWEST);
    end();
}

static void a_replica_stops_at_data_of_a_level_that_it_does_not_support(void)
{
    begin_cluster();
    levels_use(trio_replica(t, 3), LEVEL_NEWEST + 1);
    IS(t->nodes[2].stops, 1);
    IS(t->nodes[2].level_recorded, LEVEL_NEWEST);
    end();
}

static void a_migration_keeps_the_lineage_or_gives_one_to_a_state_without_it(void)
{
    static struct replica r = { .config.founding = 7, .machine.level.number = LEVEL_FIRST };

    OK(levels_initial(&r).founding == 7 && levels_initial(&r).created_at_0_3);
    r.membership.stated = true;
    OK(levels_initial(&r).founding == 7 && !levels_initial(&r).created_at_0_3);
    r.machine.level =
        (struct format_version){ .number = 2, .founding = 5, .recoveries = 1 };
    OK(levels_initial(&r).founding == 5 && levels_initial(&r).recoveries == 1);
}

int main(void)
{
    TEST(a_new_leader_raises_an_old_level_and_then_serves);
    TEST(a_new_cluster_starts_at_the_newest_level_that_its_members_support);
    TEST(a_server_with_old_data_answers_and_forwards_nothing);
    TEST(a_release_that_cannot_serve_the_level_is_sent_nothing_and_not_heard);
    TEST(an_old_release_is_refused_even_while_the_data_is_as_old);
    TEST(a_replica_records_a_level_when_it_accepts_data_of_that_level);
    TEST(a_replica_stops_at_data_of_a_level_that_it_does_not_support);
    TEST(a_migration_keeps_the_lineage_or_gives_one_to_a_state_without_it);
    return tap_done();
}
