/* t_format_version.c -- when the format level rises, which members an error names, and what the
 * log and the state contain at each level.
 *
 * Method: a leader's and a follower's machine (resolver_rig.h), and three members whose
 * supported levels the test sets. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_one.h"

enum { FOUNDING = 0x1234 };

static void three_servers(nodes_set heard, nodes_set able)
{
    struct roster roster = { .number = 1, .count = 3 };

    rig_init_at_level(&g, 1, &g.scripts, LEVEL_FIRST);
    for (uint32_t i = 0; i < 3; i++) {
        roster.at[i] =
            (struct member){ .id = i + 1, .kind = MEMBER_VOTER, .incarnation = i + 1 };
        snprintf(roster.at[i].peer, sizeof roster.at[i].peer, "h%u:1", i + 1);
    }
    rig_settle(&g);
    resolver_found(g.resolver, &roster, &(struct format_version){ .number = LEVEL_FIRST },
                   g.now);
    rig_settle(&g);
    resolver_peers(g.resolver, &(struct resolver_peers){ heard, able, LEVEL_NEWEST });
}

static int ask(uint32_t level)
{
    const struct request q = { .kind = REQUEST_LEVEL,
                               .level = { .number = level, .founding = FOUNDING } };
    const uint64_t tag = rig_submit(&g, &q);

    rig_settle(&g);
    return code(tag);
}

static void raise_to(uint32_t level)
{
    resolver_found(g.resolver, NULL,
                   &(struct format_version){ .number = level, .founding = FOUNDING },
                   g.now);
    rig_settle(&g);
}

/* Returns the version byte of a new batch. */
static unsigned batch_version(void)
{
    rig_create(&g, (struct rig_id){ 0 }, "/n", TX_SEQUENTIAL);
    CHECK(rig_take(&g));
    const unsigned version = blob_bytes(g.slots[g.taken % RIG_SLOTS_MAX].batch).ptr[0];
    rig_settle(&g);
    return version;
}

static bool has_cell(void)
{
    struct bytes cell;

    return kv_get(&g.store.view, BYTES_LIT("mlevel"), &cell);
}

static void a_batch_of_a_later_level_is_no_damage(void)
{
    struct buf bytes = { 0 };
    struct batch batch;

    batch_begin(&bytes, &(struct batch){ .level = LEVEL_NEWEST + 1, .zxid_first = 1 });
    buf_put_uint(&bytes, 0);
    IS(batch_decode(buf_bytes(&bytes), &batch), ERR_OTHER_VERSION);
    IS(batch_level(buf_bytes(&bytes)), LEVEL_NEWEST + 1);
    buf_fini(&bytes);
}

static void a_change_of_the_level_stands_in_no_batch_of_the_first(void)
{
    struct buf bytes = { 0 }, level = { 0 }, ops = { 0 };
    struct batch batch;

    format_version_encode(&level, &(struct format_version){ .number = 2, .founding = 1 });
    op_encode(&ops, &(struct op){ .kind = OP_LEVEL, .data = buf_bytes(&level) });
    for (uint32_t number = 1; number <= 2; number++) {
        buf_clear(&bytes);
        batch_begin(&bytes, &(struct batch){ .level = number, .zxid_first = 1 });
        buf_put_uint(&bytes, 1);
        txn_encode(&bytes, &(struct txn){ .flags = TXN_FINAL, .ops = buf_bytes(&ops) });
        IS(batch_decode(buf_bytes(&bytes), &batch), number == 1 ? ERR_BAD_MESSAGE : 0);
    }
    buf_fini(&bytes);
    buf_fini(&level);
    buf_fini(&ops);
}

static void a_recovery_is_counted_from_the_second_level_on(void)
{
    struct roster roster;

    three_servers(7, 7);
    CHECK(machine_roster(&g.machine, &roster) == 0);
    machine_refound(&g.machine, &roster, g.machine.zxid + 1);
    OK(!has_cell());
    machine_refound(&g.twin, &roster, g.twin.zxid + 1);
    resolver_stop(g.resolver);
    resolver_start(g.resolver, g.now.now_ms);
    raise_to(2);
    machine_refound(&g.machine, &roster, g.machine.zxid + 1);
    IS(g.machine.level.recoveries, 1);
    OK(g.machine.level.founding == FOUNDING);
    rig_fini(&g);
}

static const char *refusal_of(uint32_t level, int expected)
{
    const uint64_t tag =
        rig_submit(&g, &(struct request){ .kind = REQUEST_LEVEL, .level.number = level });

    rig_settle(&g);
    IS(code(tag), expected);
    return message(tag);
}

static void a_refusal_names_each_server_that_is_not_ready(void)
{
    three_servers(node_bit(1) | node_bit(3), node_bit(1) | node_bit(2));
    HAS(refusal_of(2, ERR_NOT_ALL_READY),
        "server 2 cannot be reached, server 3 runs an older version");
    LACKS(refusal_of(2, ERR_NOT_ALL_READY), ", server 2");
    LACKS(refusal_of(2, ERR_NOT_ALL_READY), "server 1");
    end();
}

static void the_level_rises_by_one_within_what_the_leader_supports_and_never_falls(void)
{
    three_servers(7, 7);
    HAS(refusal_of(3, ERR_BAD_PARAMS), "only the next level is allowed");
    raise_to(LEVEL_NEWEST);
    HAS(refusal_of(LEVEL_NEWEST + 1, ERR_BAD_PARAMS), "the leader supports levels up to");
    HAS(refusal_of(LEVEL_NEWEST - 1, ERR_BAD_PARAMS), "cannot be rolled back");
    IS(ask(LEVEL_NEWEST), 0); /* a retry succeeds */
    OK(g.machine.level.number == LEVEL_NEWEST && g.machine.level.founding == FOUNDING);
    end();
}

static void a_state_needs_migration_until_its_level_is_raised(void)
{
    three_servers(7, 7);
    OK(g.machine.needs_migration && !has_cell());
    raise_to(LEVEL_SERVED - 1);
    OK(g.machine.needs_migration);
    raise_to(LEVEL_SERVED);
    OK(!g.machine.needs_migration && has_cell());
    IS(batch_version(), 4);
    end();
}

static void a_member_that_has_never_started_does_not_delay_an_upgrade(void)
{
    struct roster roster = {
        .number = 1,
        .count = 2,
        .at = { { .id = 1, .kind = MEMBER_VOTER, .incarnation = 1, .peer = "h:1" },
                { .id = 2, .kind = MEMBER_LEARNER, .peer = "h:2" } }
    };

    rig_init_at_level(&g, 1, &g.scripts, LEVEL_FIRST);
    resolver_found(g.resolver, &roster, &(struct format_version){ .number = LEVEL_FIRST },
                   g.now);
    rig_settle(&g);
    resolver_peers(g.resolver, &(struct resolver_peers){ 1, 1, LEVEL_NEWEST });
    IS(ask(2), 0);
    end();
}

int main(void)
{
    TEST(a_batch_of_a_later_level_is_no_damage);
    TEST(a_change_of_the_level_stands_in_no_batch_of_the_first);
    TEST(a_recovery_is_counted_from_the_second_level_on);
    TEST(a_refusal_names_each_server_that_is_not_ready);
    TEST(the_level_rises_by_one_within_what_the_leader_supports_and_never_falls);
    TEST(a_state_needs_migration_until_its_level_is_raised);
    TEST(a_member_that_has_never_started_does_not_delay_an_upgrade);
    return tap_done();
}
