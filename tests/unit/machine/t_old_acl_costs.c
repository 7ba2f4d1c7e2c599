/* t_old_acl_costs.c -- the work for ACL records, below format level 3 and during the upgrade. */
#include "core/base/errors.h"
#include "core/jute/jute.h"
#include "core/resolver/inside.h"
#include "core/tree/legacy_acls.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_one.h"

enum { NODES = 1000, READS_PER_NODE_MAX = 40 };

#define NO_READING BYTES_LIT("\0\0\0\1\0\0\0\36\0\0\0\5world\0\0\0\6anyone")

static bool (*plain_get)(struct kv_view *, struct bytes, uint64_t, struct bytes *);
static uint64_t reads;
static struct want wants[NODES + 2];
static char paths[NODES][16];

static bool counted_get(struct kv_view *v, struct bytes key, uint64_t hash,
                        struct bytes *value)
{
    reads++;
    return plain_get(v, key, hash, value);
}

static void begin_at_level_2(void)
{
    begin_cluster_at(LEVEL_0_2);
    plain_get = g.resolver->tx.over.view.get;
    g.resolver->tx.over.view.get = counted_get;
}

static void submit(uint32_t count)
{
    reads = 0;
    const uint64_t tag = rig_multi(&g, id(0, 0), wants, count);

    rig_settle(&g);
    IS(code(tag), 0);
}

/* The parent is new too, so that the check of each create looks for its record. */
static void create_family(void)
{
    wants[0] = (struct want){ .kind = WANT_ZOOKEEPER, .token = a };
    wants[1] =
        (struct want){ .kind = WANT_CREATE_AS, .path = BYTES_LIT("/p"), .acl = NO_READING };
    for (int i = 0; i < NODES; i++) {
        snprintf(paths[i], sizeof paths[i], "/p/%04d", i);
        wants[2 + i] = wants[1];
        wants[2 + i].path = bytes_str(paths[i]);
    }
    submit(NODES + 2);
}

static void a_multi_reads_each_of_its_new_records_a_few_times(void)
{
    begin_at_level_2();
    create_family();
    OK(reads > NODES && reads < NODES * READS_PER_NODE_MAX);
    end();
}

static void upgrade(void)
{
    resolver_peers(g.resolver, &(struct resolver_peers){ 1, 1, LEVEL_NEWEST });
    rig_submit(&g, &(struct request){ .kind = REQUEST_LEVEL, .level.number = LEVEL_0_3 });
    rig_settle(&g);
}

static bool upgrade_ends(void)
{
    for (int i = 0; i < 100 && rig_exists(&g, STORED_ACL_ROOT); i++) {
        rig_pass(&g, 10);
        rig_settle(&g);
    }
    return !rig_exists(&g, STORED_ACL_ROOT);
}

static void the_upgrade_waits_for_the_flush(void)
{
    static char large[900000];

    begin_at_level_2();
    for (int i = 0; i < 20; i++) {
        wants[0] = (struct want){ .kind = WANT_CREATE_AS,
                                  .path = bytes_str(formatted("/n%d", i)),
                                  .data = bytes_of(large, sizeof large),
                                  .acl = NO_READING };
        submit(1);
    }
    upgrade();
    g.resolver->unflushed_bytes_max = 1;
    OK(!upgrade_ends());
    g.resolver->unflushed_bytes_max = SIZE_MAX;
    OK(upgrade_ends());
    end();
}

static size_t acl_bytes_from_a_sequential_record_of(size_t size)
{
    static char list[ACL_BYTES_MAX + 1];
    struct buf data = { 0 };
    struct node n = { 0 };

    begin_at_level_2();
    jute_stored_acl_encode(&data, &(struct jute_stored_acl){ .sequential = true,
                                                             .path = BYTES_LIT("/n"),
                                                             .acl = bytes_of(list, size) });
    wants[0] = (struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/n0000000001") };
    wants[1] = (struct want){ .kind = WANT_CREATE,
                              .path = BYTES_LIT(STORED_ACL_ROOT "/"),
                              .flags = TX_SEQUENTIAL | TX_PARENTS,
                              .data = buf_bytes(&data) };
    submit(2);
    buf_fini(&data);
    upgrade();
    OK(upgrade_ends() && node_read(&g.store.view, wants[0].path, &n));
    end();
    return n.acl.len;
}

static void an_oversized_record_is_not_copied_into_many_nodes(void)
{
    IS(acl_bytes_from_a_sequential_record_of(ACL_BYTES_MAX), ACL_BYTES_MAX);
    IS(acl_bytes_from_a_sequential_record_of(ACL_BYTES_MAX + 1), 0);
}

static int write_with_large_acl(struct want want)
{
    static const char head[] = "\0\0\0\2\0\0\0\37\0\0\0\5world\0\0\0\6anyone"
                               "\0\0\0\37\0\0\0\6digest\0\0\x3e\x80";
    static char name[16000];
    struct buf acl = { 0 };

    memset(name, 'x', sizeof name);
    buf_put(&acl, head, sizeof head - 1);
    buf_put(&acl, name, sizeof name);
    wants[0] = (struct want){ .kind = WANT_ZOOKEEPER, .token = a };
    wants[1] = want;
    wants[1].path = BYTES_LIT("/n");
    wants[1].acl = buf_bytes(&acl);
    const uint64_t tag = rig_multi(&g, id(0, 0), wants, 2);

    rig_settle(&g);
    buf_fini(&acl);
    return code(tag);
}

static int create_with_large_acl(void)
{
    return write_with_large_acl(
        (struct want){ .kind = WANT_CREATE_AS, .flags = TX_SEQUENTIAL, .ttl_ms = 1 });
}

static void a_replaced_record_no_longer_counts(void)
{
    begin_at_level_2();
    IS(write_with_large_acl((struct want){ .kind = WANT_CREATE_AS }), 0);
    for (int i = 0; i < 100; i++)
        IS(write_with_large_acl((struct want){ .kind = WANT_SET_ACL, .version = -1 }), 0);
    const size_t bytes = g.resolver->tx.legacy_acls->bytes;

    OK(bytes > 16000 && bytes < 2 * 16000);
    end();
}

/* The record of a node that expires stays until the upgrade, and no quota counts it. */
static void the_records_have_a_total_limit(void)
{
    const int fit = LEGACY_ACLS_BYTES_MAX / 16000;
    int created = 0, err;

    begin_at_level_2();
    while ((err = create_with_large_acl()) == 0 && ++created <= fit) {
        if (created % 100 == 0) rig_pass(&g, 2);
    }
    IS(err, ERR_OVER_QUOTA);
    OK(created > fit - fit / 20);
    upgrade();
    IS(create_with_large_acl(), 0);
    end();
}

int main(void)
{
    TEST(a_multi_reads_each_of_its_new_records_a_few_times);
    TEST(the_upgrade_waits_for_the_flush);
    TEST(an_oversized_record_is_not_copied_into_many_nodes);
    TEST(a_replaced_record_no_longer_counts);
    TEST(the_records_have_a_total_limit);
    return tap_done();
}
