/* t_address_table.c -- the table of client addresses, compared with a scan of all connections. */
#include "core/base/hash.h"
#include "core/server/clients/address_table.h"
#include "tests/lib/tap.h"

enum { MEMBERS = 200, ADDRESSES = 40 };
static struct address_member members[MEMBERS];

static uint32_t count_by_scan(int member, bool admitted)
{
    uint32_t count = 0;

    for (int i = member % ADDRESSES; i < MEMBERS; i += ADDRESSES)
        count += members[i].entry != NULL && members[i].admitted == admitted;
    return count;
}

static const struct address_member *victim_by_scan(void)
{
    const struct address_member *victim = NULL;
    uint32_t most = 0;

    for (int i = 0; i < MEMBERS; i++) {
        if (members[i].entry == NULL || members[i].admitted) continue;
        const uint32_t count = count_by_scan(i, false);

        if (victim == NULL || count > most ||
            (count == most && members[i].number < victim->number)) {
            victim = &members[i];
            most = count;
        }
    }
    return victim;
}

static void the_address_table_agrees_with_a_scan_of_all_connections(void)
{
    const uint64_t seed = tap_seed(1);
    struct address_table t = { .seed = seed };

    for (uint64_t step = 0; step < 20000; step++) {
        const uint64_t draw = hash_u64(step, seed);
        const int i = (int) (draw % MEMBERS);
        const uint8_t address[CLIENT_ADDRESS_BYTES] = { [15] = (uint8_t) (i % ADDRESSES) };

        if (members[i].entry == NULL) {
            address_table_add(&t, &members[i], address);
        } else if (!members[i].admitted && (draw >> 32) % 2 == 0) {
            address_table_admit(&t, &members[i]);
        } else {
            address_table_remove(&t, &members[i]);
        }
        OK(address_table_victim(&t) == victim_by_scan());
        if (members[i].entry != NULL)
            IS(members[i].entry->admitted_count, count_by_scan(i, true));
    }
    for (int i = 0; i < MEMBERS; i++) address_table_remove(&t, &members[i]);
    IS(t.pending + t.admitted + t.entries.count, 0);
    address_table_fini(&t);
}

int main(void)
{
    TEST(the_address_table_agrees_with_a_scan_of_all_connections);
    return tap_done();
}
