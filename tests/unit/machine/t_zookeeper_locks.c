/* t_zookeeper_locks.c -- recognizing the nodes of ZooKeeper clients' locks.
 *
 * Method: resolver_rig.h. */
#include "core/tree/zookeeper_locks.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_one.h"

static void create(const char *path, bool ephemeral)
{
    static uint64_t seq;

    seq = rig_exists(&g, "/l") ? seq + 1 : 1;
    const uint64_t tag =
        rig_create(&g, id(a, seq), path, TX_PARENTS | (ephemeral ? TX_EPHEMERAL : 0));

    rig_settle(&g);
    IS(code(tag), 0);
}

static bool is_locked(uint32_t expected_reads)
{
    uint32_t reads = 0;
    const bool found = zookeeper_lock_is_at(&g.store.view, BYTES_LIT("/l"), &reads);

    IS(reads, expected_reads);
    return found;
}

static void a_contender_is_ephemeral_and_named_as_a_client_library_names_it(void)
{
    static const struct {
        const char *path;
        bool ephemeral, contender;
    } cases[] = {
        { "/l/lock-0000000009", true, true },      { "/l/lock-0000000009", false, false },
        { "/l/x-latch-90000000000", true, true },  { "/l/lock-000000009", true, false },
        { "/l/a__READ__0000000000", true, true },  { "/l/member-0000000000", true, false },
        { "/l/a__WRIT__0000000000", true, true },  { "/l/0000000000", true, false },
        { "/l/a__lock__0000000000", true, true },  { "/l/lock-000000000:", true, false },
        { "/l/a__rlock__0000000000", true, true }, { "/l/ock-0000000000", true, false },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        create(cases[i].path, cases[i].ephemeral);
        IS(is_locked(1), cases[i].contender);
        end();
    }
    begin();
    OK(!is_locked(0));
    create("/l/leases/lease-0000000000", true);
    OK(is_locked(2));
    end();
}

static void sixteen_children_are_examined_and_sixteen_more_from_curators_prefix(void)
{
    begin();
    for (int i = 0; i < 15; i++) create(formatted("/l/A%d", i), false);
    create("/l/Z-lock-0000000000", true);
    OK(is_locked(16));
    create("/l/B", false);
    OK(!is_locked(16));
    create("/l/_c_1-lock-0000000000", true);
    create("/l/_c_2", false);
    OK(is_locked(17));
    end();
}

int main(void)
{
    TEST(a_contender_is_ephemeral_and_named_as_a_client_library_names_it);
    TEST(sixteen_children_are_examined_and_sixteen_more_from_curators_prefix);
    return tap_done();
}
