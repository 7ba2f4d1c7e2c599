/* t_zookeeper_writes.c -- ACLs and containers of ZooKeeper clients in the leader's resolver, and
 * the migration of old ACL records.
 *
 * Method: resolver_rig.h. The last test compares seeded random multis with a model. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/rng.h"
#include "core/jute/jute.h"
#include "core/jute/stored_acl.h"
#include "core/resolver/expiring.h"
#include "core/resolver/inside.h"
#include "core/tree/path.h"
#include "tests/lib/machine/resolver_one.h"

/* Clients, and the ACLs that allow everything to only that client. NOBODY's ACL is open. */
enum person { NOBODY, ANN, BOB, PEOPLE };
static struct buf identities[PEOPLE], acls[PEOPLE];

static void make_people(void)
{
    for (int who = ANN; who < PEOPLE; who++) {
        const struct bytes name = bytes_str(who == ANN ? "ann:x" : "bob:x");

        acl_identity_put(&identities[who], "digest", name);
        jute_put_int(&acls[who], 1);
        jute_put_int(&acls[who], ACL_ALL);
        jute_put_bytes(&acls[who], BYTES_LIT("digest"));
        jute_put_bytes(&acls[who], name);
    }
}

static void begin_as_admin(void)
{
    begin_cluster_at(LEVEL_NEWEST);
    g.by = PRINCIPAL_ADMIN; /* ACLs bind other native requests */
}

static void pass(uint64_t ms)
{
    rig_pass(&g, ms);
    rig_settle(&g);
}

static struct want want_of(enum want_kind kind, const char *path, enum person acl)
{
    return (struct want){
        .kind = kind, .path = bytes_str(path), .version = -1, .acl = buf_bytes(&acls[acl])
    };
}

static const struct result *send(const struct want *wants, uint32_t count)
{
    const uint64_t tag = rig_multi(&g, id(0, 0), wants, count);

    rig_settle(&g);
    return rig_answer(&g, tag);
}

enum { WANTS_MAX = 4 };

static const struct result *multi(enum person who, const struct want *wants, uint32_t count)
{
    struct want all[1 + WANTS_MAX] = {
        { .kind = WANT_ZOOKEEPER, .token = a, .data = buf_bytes(&identities[who]) }
    };

    memcpy(all + 1, wants, count * sizeof *wants);
    return send(all, 1 + count);
}

static int change(enum person who, enum want_kind kind, const char *path, enum person acl)
{
    const struct want w = want_of(kind, path, acl);

    return multi(who, &w, 1)->code;
}

static int create(const char *path, enum person acl, unsigned flags)
{
    struct want w = want_of(WANT_CREATE_AS, path, acl);

    w.flags = flags;
    return multi(acl, &w, 1)->code;
}

static struct node node_at(const char *path)
{
    struct node n = { 0 };

    OK(node_read(&g.store.view, bytes_str(path), &n));
    return n;
}

static bool stores(const char *path, enum person acl)
{
    return bytes_equal(node_at(path).acl, buf_bytes(&acls[acl]));
}

static struct result_part last_part(const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part = { 0 };

    for (uint32_t i = 0; i < r->parts_count; i++)
        CHECK(result_part_next(&parts, &part) == 0);
    return part;
}

/* --- ACLs --- */

static void a_sequential_create_does_not_open_the_node_that_it_names(void)
{
    struct want wants[] = { want_of(WANT_CREATE_AS, "/hers", NOBODY),
                            want_of(WANT_SET, "/hers", NOBODY) };

    begin_as_admin();
    IS(create("/hers", ANN, 0), 0);
    wants[0].flags = TX_SEQUENTIAL;
    const struct result *r = multi(BOB, wants, 2);

    IS(r->code, ERR_REFUSED);
    IS(r->index, 2);
    IS(multi(ANN, wants, 2)->code, 0);
    end();
}

static void an_acl_takes_no_node_and_no_quota(void)
{
    begin_as_admin();
    const struct tree_tally before = g.machine.tally;

    IS(create("/hers", ANN, 0), 0);
    IS(change(ANN, WANT_SET_ACL, "/hers", BOB), 0);
    IS(g.machine.tally.nodes, before.nodes + 1);
    IS(g.machine.tally.bytes, before.bytes);
    IS(node_at("/hers").mzxid, node_at("/hers").czxid);
    end();
}

/* As release 0.2.0 writes it. */
static void create_with_record(const char *path, enum person acl, unsigned flags)
{
    struct want wants[] = { want_of(WANT_CREATE, path, NOBODY),
                            want_of(WANT_CREATE, STORED_ACL_ROOT "/", NOBODY) };
    struct buf record = { 0 };

    jute_stored_acl_encode(&record,
                           &(struct jute_stored_acl){ .sequential = flags != 0,
                                                      .path = bytes_str(path),
                                                      .acl = buf_bytes(&acls[acl]) });
    wants[0].flags = flags | TX_PARENTS;
    wants[1].flags = TX_SEQUENTIAL | TX_PARENTS;
    wants[1].data = buf_bytes(&record);
    IS(send(wants, 2)->code, 0);
    buf_fini(&record);
}

/* They sort before the other paths of these tests, so that the migration takes several steps. */
static void create_many(void)
{
    for (unsigned i = 0; i < 1500; i++) {
        rig_create(&g, id(0, 0), "/a/", TX_SEQUENTIAL | TX_PARENTS);
    }
    rig_settle(&g);
}

/* The leader changes once, after `steps_of_first` steps. Returns false if none was left. */
static bool migrate(int steps_of_first)
{
    int steps = 0;

    for (; g.machine.needs_migration; steps++) {
        if (steps == steps_of_first) rig_new_reign(&g, 0);
        CHECK(steps < 100 && resolver_migrate(g.resolver, g.now));
        rig_settle(&g);
    }
    return steps > steps_of_first;
}

static void the_migration_moves_every_record_into_its_node_across_a_leader_change(void)
{
    bool changed = true;

    for (int steps = 0; changed; steps++) {
        begin_as_admin();
        create_many();
        OK(!g.machine.needs_migration);
        create_with_record("/q/n-", ANN, TX_SEQUENTIAL);
        create_with_record("/q/gone", ANN, 0);
        create_with_record("/0", BOB, 0);
        rig_delete(&g, id(0, 0), "/q/gone");
        rig_create(&g, id(0, 0), "/q/gone", 0);
        rig_settle(&g);
        changed = migrate(steps);
        OK(stores("/q/n-0000000000", ANN) && stores("/0", BOB) &&
           stores("/q/gone", NOBODY));
        OK(!rig_exists(&g, STORED_ACL_ROOT) && !resolver_migrate(g.resolver, g.now));
        end();
    }
}

static void a_node_below_a_record_survives_the_migration(void)
{
    begin_as_admin();
    create_with_record("/hers", ANN, 0);
    rig_create(&g, id(0, 0), STORED_ACL_ROOT "/0000000000/child", 0);
    rig_settle(&g);
    OK(migrate(0));
    OK(stores("/hers", ANN) && rig_exists(&g, STORED_ACL_ROOT "/0000000000/child"));
    end();
}

static void a_copy_keeps_acls_and_container_kinds(void)
{
    const struct want copy = { .kind = WANT_COPY,
                               .path = BYTES_LIT("/d"),
                               .to = BYTES_LIT("/e") };

    begin_as_admin();
    IS(create("/d", NOBODY, 0) + create("/d/old", ANN, 0), 0);
    IS(create("/d/box", BOB, TX_CONTAINER), 0);
    IS(send(&copy, 1)->code, 0);
    OK(stores("/e", NOBODY) && stores("/e/old", ANN) && stores("/e/box", BOB));
    IS(node_at("/e/box").life, NODE_GRACE_CONTAINER);
    end();
}

static void a_restore_overwrites_history_and_acl(void)
{
    struct want wants[] = { want_of(WANT_CREATE, "/n", NOBODY),
                            want_of(WANT_RESTORE, "/n", ANN),
                            want_of(WANT_GET_ACL, "/n", NOBODY) };

    wants[1].history =
        (struct node_history){ .version = 7, .ctime = 5, .mtime = 6, .created = 9 };
    wants[1].version = 3;
    begin_as_admin();
    const struct result_part part = last_part(send(wants, 3));

    OK(part.stat.version == 7 && part.stat.aversion == 3 && part.stat.cversion == 18);
    OK(part.stat.ctime == 5 && part.stat.mtime == 6);
    OK(bytes_equal(part.data, buf_bytes(&acls[ANN])));
    wants[1].acl.len--;
    IS(send(wants + 1, 1)->code, ERR_BAD_OPTION);
    end();
}

/* --- containers --- */

static void empty_container(void)
{
    IS(create("/box/child", NOBODY, 0), 0);
    rig_delete(&g, id(0, 0), "/box/child");
    rig_settle(&g);
}

static void a_container_is_deleted_a_minute_after_its_last_child(void)
{
    begin_as_admin();
    IS(create("/box", NOBODY, TX_CONTAINER) + create("/unused", NOBODY, TX_CONTAINER), 0);
    empty_container();
    pass(CONTAINER_GRACE_MS - 1);
    const uint64_t next = rig_create(&g, id(0, 0), "/box/next", 0);

    pass(2 * CONTAINER_GRACE_MS);
    IS(code(next), 0);
    rig_delete(&g, id(0, 0), "/box/next");
    rig_settle(&g);
    pass(CONTAINER_GRACE_MS - 1);
    rig_set(&g, id(0, 0), "/box", "does not extend the grace period");
    rig_settle(&g);
    rig_new_reign(&g, 0);
    OK(rig_exists(&g, "/box"));
    pass(1);
    OK(!rig_exists(&g, "/box") && rig_exists(&g, "/unused"));
    end();
}

static void the_leader_shortens_the_delay_only_of_empty_containers(void)
{
    struct want lease = want_of(WANT_CREATE_AS, "/lease", NOBODY);

    begin_as_admin();
    g.resolver->expiring->container_delay_ms = 500;
    lease.ttl_ms = 5000;
    IS(send(&lease, 1)->code, 0);
    IS(create("/box", NOBODY, TX_CONTAINER) + create("/unused", NOBODY, TX_CONTAINER), 0);
    empty_container();
    pass(499);
    IS(create("/box/next", NOBODY, 0), 0);
    pass(1000);
    rig_delete(&g, id(0, 0), "/box/next");
    rig_settle(&g);
    pass(499);
    rig_set(&g, id(0, 0), "/box", "records the time for the next leader");
    rig_settle(&g);
    rig_new_reign(&g, 0);
    OK(rig_exists(&g, "/box"));
    pass(1);
    OK(!rig_exists(&g, "/box") && rig_exists(&g, "/unused") && rig_exists(&g, "/lease"));
    end();
}

static void a_zookeeper_client_may_create_a_long_path(void)
{
    char path[PATH_BYTES_MAX + 2] = "/";

    memset(path + 1, 'a', PATH_BYTES_MAX);
    begin_as_admin();
    IS(create(path, NOBODY, 0), 0);
    end();
}

static void native_containers_have_no_grace_period(void)
{
    struct want native = want_of(WANT_CREATE_AS, "/box", NOBODY);

    begin_as_admin();
    native.flags = TX_CONTAINER;
    IS(send(&native, 1)->code, 0);
    empty_container();
    OK(!rig_exists(&g, "/box"));
    end();
}

/* --- a model --- */

enum { NODES = 7, STEPS = 600, SEEDS = 10 };
static const char *const paths[NODES] = { "/", "/m", "/n", "/m/x", "/m/y", "/n/x", "/n/y" };

struct acl_model {
    struct {
        bool exists;
        enum person acl;
        int32_t aversion;
    } at[NODES];
};

static int model_apply(struct acl_model *m, enum person who, enum want_kind kind,
                       unsigned node, enum person acl)
{
    const bool by_parent = kind == WANT_CREATE_AS || kind == WANT_DELETE;
    const unsigned subject = by_parent ? (node - 1) / 2 : node, child = 2 * node + 1;

    if (!m->at[subject].exists) return ERR_NO_NODE;
    if (m->at[subject].acl != NOBODY && m->at[subject].acl != who) return ERR_REFUSED;
    if (kind == WANT_CREATE_AS && m->at[node].exists) return ERR_NODE_EXISTS;
    if (kind == WANT_DELETE && !m->at[node].exists) return ERR_NO_NODE;
    if (kind == WANT_DELETE && child < NODES &&
        (m->at[child].exists || m->at[child + 1].exists)) {
        return ERR_NOT_EMPTY;
    }
    if (by_parent) m->at[node].exists = kind == WANT_CREATE_AS;
    if (by_parent) m->at[node].aversion = 0;
    if (kind == WANT_SET_ACL) m->at[node].aversion++;
    if (kind == WANT_SET_ACL || kind == WANT_CREATE_AS) m->at[node].acl = acl;
    return 0;
}

/* As in ZooKeeper, setACL is never followed by another operation. */
static bool step_matches(struct acl_model *m, struct rng *rng)
{
    static const enum want_kind kinds[] = { WANT_CREATE_AS, WANT_CREATE_AS, WANT_DELETE,
                                            WANT_SET,       WANT_CHECK,     WANT_SET_ACL };
    const enum person who = (enum person) rng_below(rng, PEOPLE);
    struct acl_model next = *m;
    struct want wants[WANTS_MAX];
    uint32_t count = 0;
    unsigned node;
    int expected;

    do {
        const enum want_kind kind = kinds[rng_below(rng, sizeof kinds / sizeof *kinds)];
        const enum person acl = (enum person) rng_below(rng, PEOPLE);
        const unsigned first = kind == WANT_CREATE_AS || kind == WANT_DELETE;

        node = first + (unsigned) rng_below(rng, NODES - first);
        wants[count++] = want_of(kind, paths[node], acl);
        expected = model_apply(&next, who, kind, node, acl);
    } while (expected == 0 && count < WANTS_MAX && wants[count - 1].kind != WANT_SET_ACL &&
             rng_below(rng, 2) == 0);
    const struct result *r = multi(who, wants, count);

    if (expected != 0) return r->code == expected && r->index == count;
    *m = next;
    return r->code == 0 && last_part(r).stat.aversion == m->at[node].aversion;
}

static void run_model(uint64_t seed)
{
    struct acl_model m = { .at[0].exists = true };
    struct rng rng;
    int step = 0;

    rng_init(&rng, seed);

    begin_as_admin();
    for (; step < STEPS && step_matches(&m, &rng); step++) {
        if (rng_below(&rng, 8) == 0) rig_new_reign(&g, 0);
    }
    if (step < STEPS) printf("# seed %d differs at step %d\n", (int) seed, step);
    IS(step, STEPS);
    for (unsigned i = 0; i < NODES; i++)
        OK(!m.at[i].exists || stores(paths[i], m.at[i].acl));
    end();
}

static void random_multis_match_a_model_across_leader_changes(void)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) run_model(seed);
}

int main(void)
{
    make_people();
    TEST(a_sequential_create_does_not_open_the_node_that_it_names);
    TEST(an_acl_takes_no_node_and_no_quota);
    TEST(the_migration_moves_every_record_into_its_node_across_a_leader_change);
    TEST(a_node_below_a_record_survives_the_migration);
    TEST(a_copy_keeps_acls_and_container_kinds);
    TEST(a_restore_overwrites_history_and_acl);
    TEST(a_container_is_deleted_a_minute_after_its_last_child);
    TEST(the_leader_shortens_the_delay_only_of_empty_containers);
    TEST(a_zookeeper_client_may_create_a_long_path);
    TEST(native_containers_have_no_grace_period);
    TEST(random_multis_match_a_model_across_leader_changes);
    return tap_done();
}
