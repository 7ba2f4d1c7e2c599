/* t_zookeeper_records.c -- ZooKeeper ACLs, the ACL records of release 0.2, and the writes that
 * check or change them.
 *
 * Method: tables of inputs, and resolver_rig.h where a tree is needed. */
#include <arpa/inet.h>

#include "core/base/errors.h"
#include "core/jute/jute.h"
#include "core/resolver/inside.h"
#include "core/tree/acl.h"
#include "core/tree/legacy_acls.h"
#include "core/tree/sequence.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_one.h"

/* --- ACLs --- */

static struct bytes acl_of(int permissions, const char *scheme, const char *name)
{
    struct buf acl = { 0 };

    jute_put_int(&acl, 1);
    jute_put_int(&acl, permissions);
    jute_put_bytes(&acl, bytes_str(scheme));
    jute_put_bytes(&acl, bytes_str(name));
    const struct bytes copy = bytes_of(memcpy(next_text(), acl.ptr, acl.len), acl.len);

    buf_fini(&acl);
    return copy;
}

static bool allows(struct bytes acl, const char *scheme, struct bytes name,
                   unsigned permissions)
{
    struct buf identities = { 0 };

    acl_identity_put(&identities, "other", BYTES_LIT("first"));
    acl_identity_put(&identities, scheme, name);
    const bool allowed =
        acl_allows(acl, buf_bytes(&identities), permissions, &(uint64_t){ 0 });

    buf_fini(&identities);
    return allowed;
}

static void a_network_contains_exactly_the_addresses_of_its_prefix(void)
{
    static const struct {
        const char *network, *address;
        bool contains;
    } cases[] = {
        { "10.1.2.3", "10.1.2.3", true },      { "10.1.2.3", "10.1.2.2", false },
        { "10.1.2.3/32", "10.1.2.3", true },   { "10.1.2.3/31", "10.1.2.2", true },
        { "10.1.2.3/31", "10.1.2.1", false },  { "10.1.2.3/9", "10.127.0.0", true },
        { "10.1.2.3/9", "10.128.0.0", false }, { "10.1.2.3/1", "138.1.2.3", false },
        { "10.1.2.3/0", "255.255.0.1", true }, { "10.1.2.3/33", "10.1.2.3", false },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct bytes acl = acl_of(ACL_READ, "ip", cases[i].network);
        uint8_t address[16] = { 0 };

        IS(inet_pton(AF_INET, cases[i].address, address), 1);
        IS(allows(acl, "ip", bytes_of(address, 4), ACL_READ), cases[i].contains);
        OK(!allows(acl, "ip", bytes_of(address, 16), ACL_READ));
    }
}

static void a_network_is_an_address_and_at_most_32_bits(void)
{
    static const char *const invalid[] = { "",           "1.2.3",      "1.2.3.4/",
                                           "1.2.3.4/33", "1.2.3.4/+8", "1.2.3.4/ 8",
                                           "1.2.3.4/8x", "1.2.3.4/:",  "/8",
                                           "::1" };

    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        OK(!acl_network_is_valid(bytes_str(invalid[i])));
    OK(acl_network_is_valid(bytes_str(formatted("1.2.3.4/%023d", 8))));
    OK(!acl_network_is_valid(bytes_str(formatted("1.2.3.4/%024d", 8))));
}

static void an_entry_needs_its_permission_its_scheme_and_its_name(void)
{
    const struct bytes ann = acl_of(ACL_READ | ACL_ADMIN, "digest", "ann");

    OK(allows(ann, "digest", BYTES_LIT("ann"), ACL_READ | ACL_WRITE));
    OK(!allows(ann, "digest", BYTES_LIT("ann"), ACL_WRITE));
    OK(!allows(ann, "digest", BYTES_LIT("bob"), ACL_READ));
    OK(!allows(ann, "sasl", BYTES_LIT("ann"), ACL_READ));
    OK(allows(ann, "super", BYTES_LIT(""), ACL_WRITE));
    OK(allows(acl_of(ACL_READ, "world", "anyone"), "sasl", BYTES_LIT("bob"), ACL_READ));
    OK(!allows(acl_of(ACL_READ, "world", "anyone"), "sasl", BYTES_LIT("bob"), ACL_WRITE));
    OK(!acl_allows(ann, BYTES_LIT("\5super"), ACL_READ, &(uint64_t){ 0 }));
}

static uint64_t steps_of_check(struct bytes acl, const char *id)
{
    struct buf identities = { 0 };
    uint64_t steps = 0;

    for (int i = 0; i < 100; i++) acl_identity_put(&identities, "digest", bytes_str(id));
    OK(!acl_allows(acl, buf_bytes(&identities), ACL_READ, &steps));
    buf_fini(&identities);
    return steps;
}

static void a_check_pays_for_each_id_that_it_compares(void)
{
    const struct bytes ann = acl_of(ACL_READ, "digest", "ann");

    OK(steps_of_check(ann, "bob") > steps_of_check(ann, "carol") + 10);
}

static void a_stored_acl_is_complete_not_empty_and_of_limited_size(void)
{
    const struct bytes open = acl_of(ACL_ALL, "world", "anyone");

    OK(acl_is_valid(open) && acl_is_valid((struct bytes){ 0 }));
    OK(!acl_is_valid(bytes_of(open.ptr, open.len - 1)));
    OK(!acl_is_valid(bytes_of(open.ptr, open.len + 1)));
    OK(!acl_is_valid(BYTES_LIT("\0\0\0\0")));
    OK(acl_is_valid(acl_of(1, "s", repeated("x", ACL_BYTES_MAX - 17))));
    OK(!acl_is_valid(acl_of(1, "s", repeated("x", ACL_BYTES_MAX - 16))));
    IS(acl_stored_form(open).len, 0);
    IS(acl_stored_form(acl_of(ACL_READ, "world", "anyone")).len, open.len);
}

static void only_minus_one_is_a_null_string_and_no_list_contains_it(void)
{
    struct reader r = reader_of(BYTES_LIT("\xff\xff\xff\xff\xff\xff\xff\xfe"));
    struct jute_list list;
    struct jute_acl entry;
    struct bytes item;

    OK(jute_bytes(&r).ptr == NULL && !r.bad);
    OK(jute_bytes(&r).ptr == NULL && r.bad);
    r = reader_of(BYTES_LIT("\0\0\0\1\xff\xff\xff\xff"));
    list = jute_strings(&r);
    OK(r.bad && list.count == -1 && !jute_string_next(&list, &item));
    r = reader_of(BYTES_LIT("\xff\xff\xff\xf0"));
    list = jute_acls(&r);
    OK(!r.bad && list.count == -1 && !jute_acl_next(&list, &entry));
    r = reader_of(BYTES_LIT("\0\0\0\0"));
    IS(jute_strings(&r).count, 0);
}

/* --- records of release 0.2 --- */

static void a_sequential_record_belongs_to_its_prefix_and_ten_digits_or_more(void)
{
    static const char *const others[] = { "/n-012345678", "/m-0123456789", "/n-/123456789",
                                          "/n-012345678:", "/n-" };
    const struct jute_stored_acl record = { .sequential = true, .path = BYTES_LIT("/n-") };

    OK(jute_stored_acl_is_of(&record, BYTES_LIT("/n-0123456789")));
    OK(jute_stored_acl_is_of(&record, BYTES_LIT("/n-01234567890")));
    for (size_t i = 0; i < COUNT_OF(others); i++)
        OK(!jute_stored_acl_is_of(&record, bytes_str(others[i])));
}

static struct legacy_acls records;

static bool is_sequential;

static void add_record(const char *path, uint64_t czxid, int32_t aversion, struct bytes acl)
{
    struct buf data = { 0 };

    jute_stored_acl_encode(&data, &(struct jute_stored_acl){ .later = true,
                                                             .czxid = czxid,
                                                             .aversion = aversion,
                                                             .sequential = is_sequential,
                                                             .path = bytes_str(path),
                                                             .acl = acl });
    rig_want(&g, id(0, 0),
             &(struct want){ .kind = WANT_CREATE,
                             .path = BYTES_LIT(STORED_ACL_ROOT "/"),
                             .flags = TX_SEQUENTIAL | TX_PARENTS,
                             .data = buf_bytes(&data) });
    rig_settle(&g);
    buf_fini(&data);
}

static size_t refresh(void)
{
    legacy_acls_fini(&records);
    legacy_acls_init(&records, &g.store.view);
    return records.by_node.count;
}

static const char *acl_for(const char *path, struct node n)
{
    const struct node_acl acl = legacy_acls_resolve(&records, bytes_str(path), &n);

    return formatted("%s %d", as_text(acl.list), (int) acl.version);
}

static void the_newest_record_applies_unless_the_node_has_a_later_acl(void)
{
    begin_cluster_at(LEVEL_0_3);
    g.by = PRINCIPAL_ADMIN;
    legacy_acls_init(&records, &g.store.view);
    add_record("/n", 5, 1, BYTES_LIT("old"));
    IS(refresh(), 1);
    add_record("/n", 5, 2, BYTES_LIT("new"));
    add_record("/m", 5, 0, BYTES_LIT("other"));
    rig_create(&g, id(0, 0), STORED_ACL_ROOT "/", TX_SEQUENTIAL);
    rig_create(&g, id(0, 0), STORED_ACL_ROOT "/stray", 0);
    rig_settle(&g);
    IS(refresh(), 2);
    STR(acl_for("/n", (struct node){ .czxid = 5 }), "new 2");
    STR(acl_for("/m", (struct node){ .czxid = 5 }), "other 0");
    STR(acl_for("/m", (struct node){ .czxid = 5, .acl = BYTES_LIT("own") }), "own 0");
    STR(acl_for("/n", (struct node){ .czxid = 6 }), " 0");
    STR(acl_for("/n", (struct node){ .czxid = 5, .aversion = 1 }), "new 2");
    STR(acl_for("/n", (struct node){ .czxid = 5, .aversion = 2 }), " 2");
    legacy_acls_fini(&records);
    end();
}

static void the_record_of_a_sequential_node_is_found_behind_any_digits(void)
{
    begin_cluster_at(LEVEL_0_3);
    g.by = PRINCIPAL_ADMIN;
    legacy_acls_init(&records, &g.store.view);
    add_record("/n70000000001", 5, 0, BYTES_LIT("plain"));
    is_sequential = true;
    add_record("/n7", 5, 0, BYTES_LIT("seven"));
    add_record("/m", 5, 0, BYTES_LIT("m"));
    is_sequential = false;
    add_record("/n70000000002", 5, 1, BYTES_LIT("later"));
    IS(refresh(), 4);
    STR(acl_for("/n70000000001", (struct node){ .czxid = 5 }), "seven 0");
    STR(acl_for("/n70000000002", (struct node){ .czxid = 5 }), "later 1");
    STR(acl_for("/m00000000001", (struct node){ .czxid = 5 }), "m 0");
    STR(acl_for("/m12345678901234567890", (struct node){ .czxid = 5 }), "m 0");
    STR(acl_for("/m123456789012345678901", (struct node){ .czxid = 5 }), " 0");
    STR(acl_for("/m000000001", (struct node){ .czxid = 5 }), " 0");
    STR(acl_for("/m", (struct node){ .czxid = 5 }), " 0");
    legacy_acls_fini(&records);
    end();
}

/* --- writes --- */

static const struct result *submit(const struct want *wants, uint32_t count)
{
    const uint64_t tag = rig_multi(&g, id(0, 0), wants, count);

    rig_settle(&g);
    return rig_answer(&g, tag);
}

/* As a ZooKeeper client without identities. */
static int write_one(enum want_kind kind, const char *path, struct bytes acl)
{
    const struct want wants[] = {
        { .kind = WANT_ZOOKEEPER, .token = a },
        { .kind = kind, .path = bytes_str(path), .version = -1, .acl = acl }
    };

    return submit(wants, 2)->code;
}

static struct node node_at(const char *path)
{
    struct node n = { 0 };

    OK(node_read(&g.store.view, bytes_str(path), &n));
    return n;
}

static void an_invalid_name_is_reported_after_the_errors_of_its_parent(void)
{
    const struct bytes open = { 0 };

    begin_cluster_at(LEVEL_0_3);
    IS(write_one(WANT_CREATE_AS, "/shut", acl_of(ACL_READ, "world", "anyone")), 0);
    IS(write_one(WANT_CREATE, "/.", open), ERR_BAD_PATH);
    IS(write_one(WANT_CREATE, "/missing/.", open), ERR_NO_NODE);
    IS(write_one(WANT_CREATE, "/./.", open), ERR_NO_NODE);
    IS(write_one(WANT_CREATE, "/shut/.", open), ERR_REFUSED);
    IS(write_one(WANT_SET, "/zookeeper/quota", open), 0);
    IS(write_one(WANT_SET, "/zookeeper/other", open), ERR_NO_NODE);
    end();
}

/* Submits one request that checks a node 1,000 times. Of the 700 entries of its ACL,
 * only the first or the last one admits the client. The others are networks. */
static int check_networks(int logins, bool world_is_first)
{
    enum { ENTRIES = 700, CHECKS = 1000 };
    static struct want wants[CHECKS + 1];
    struct buf acl = { 0 }, identities = { 0 };

    begin_cluster_at(LEVEL_0_3);
    jute_put_int(&acl, ENTRIES);
    for (int i = 0; i < ENTRIES; i++) {
        const bool is_world = i == (world_is_first ? 0 : ENTRIES - 1);

        jute_put_int(&acl, ACL_READ);
        jute_put_bytes(&acl, bytes_str(is_world ? "world" : "ip"));
        jute_put_bytes(&acl, bytes_str(is_world ? "anyone" : "1.1.1.1"));
    }
    IS(write_one(WANT_CREATE_AS, "/n", buf_bytes(&acl)), 0);
    acl_identity_put(&identities, "ip", BYTES_LIT("\2\2\2\2"));
    for (int i = 0; i < logins; i++)
        acl_identity_put(&identities, "digest", BYTES_LIT("x"));
    wants[0] =
        (struct want){ .kind = WANT_ZOOKEEPER, .token = a, .data = buf_bytes(&identities) };
    for (size_t i = 1; i <= CHECKS; i++)
        wants[i] =
            (struct want){ .kind = WANT_CHECK, .path = BYTES_LIT("/n"), .version = -1 };
    const int code = submit(wants, CHECKS + 1)->code;

    buf_fini(&acl);
    buf_fini(&identities);
    end();
    return code;
}

static void the_acl_checks_of_one_request_have_a_budget(void)
{
    IS(check_networks(5, false), 0);
    IS(check_networks(10, false), ERR_TOO_LARGE);
    IS(check_networks(100, true), 0);
}

static void on_a_full_disk_an_acl_may_not_grow(void)
{
    begin_cluster_at(LEVEL_0_3);
    IS(write_one(WANT_CREATE_AS, "/n", acl_of(ACL_ADMIN, "world", "anyone")), 0);
    resolver_full(g.resolver, true);
    IS(write_one(WANT_SET_ACL, "/n", acl_of(ACL_ADMIN, "world", "anyone!")), ERR_DISK_FULL);
    IS(write_one(WANT_SET_ACL, "/n", acl_of(ACL_ALL - 1, "world", "anyone")), 0);
    end();
}

static void a_rejected_acl_is_explained(void)
{
    struct want want = { .kind = WANT_SET_ACL,
                         .path = BYTES_LIT("/n"),
                         .version = -1,
                         .acl = BYTES_LIT("not a list") };

    begin_cluster_at(LEVEL_0_3);
    rig_create(&g, id(0, 0), "/n", 0);
    HAS(as_text(submit(&want, 1)->message),
        formatted("the ACL must be a list in ZooKeeper's Jute encoding, with a size of "
                  "at most %d bytes",
                  ACL_BYTES_MAX));
    end();
}

static void a_restore_needs_real_versions_and_a_counter_of_ten_digits(void)
{
    static const struct {
        int32_t version, aversion;
        uint64_t created;
        int code;
    } cases[] = {
        { -1, 0, 0, ERR_BAD_OPTION },
        { 0, -1, 0, ERR_BAD_OPTION },
        { 0, 0, SEQUENCE_RAISE_MAX + 1, ERR_BAD_OPTION },
        { -2, 5, SEQUENCE_RAISE_MAX, 0 },
    };

    begin_cluster_at(LEVEL_0_3);
    rig_create(&g, id(0, 0), "/n", 0);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct want restore = { .kind = WANT_RESTORE,
                                      .path = BYTES_LIT("/n"),
                                      .version = cases[i].aversion,
                                      .history = { .version = cases[i].version,
                                                   .created = cases[i].created } };
        const struct result *r = submit(&restore, 1);

        IS(r->code, cases[i].code);
        if (r->code == 0) continue;
        HAS(as_text(r->message),
            cases[i].created > 0 ? "more than ten digits" : "-1 is not a valid data");
    }
    OK(node_at("/n").version == -2 && node_at("/n").aversion == 5);
    end();
}

static void a_restore_at_the_limit_keeps_a_counter_that_has_passed_it(void)
{
    struct want restore = { .kind = WANT_RESTORE,
                            .path = BYTES_LIT("/n"),
                            .history.created = SEQUENCE_RAISE_MAX };

    begin_cluster_at(LEVEL_0_3);
    rig_create(&g, id(0, 0), "/n", 0);
    IS(submit(&restore, 1)->code, 0);
    rig_create(&g, id(0, 0), "/n/a", 0);
    rig_create(&g, id(0, 0), "/n/b", 0);
    for (uint64_t more = 0; more <= 3; more++) {
        restore.history.created = SEQUENCE_RAISE_MAX + more;
        IS(submit(&restore, 1)->code, more <= 2 ? 0 : ERR_BAD_OPTION);
        OK(node_at("/n").created == SEQUENCE_RAISE_MAX + 2);
    }
    end();
}

static int fenced(uint64_t session, uint64_t epoch)
{
    const uint64_t tag = rig_submit(
        &g, &(struct request){ .kind = REQUEST_WRITE,
                               .fence = { .session = session, .epoch = epoch } });

    rig_settle(&g);
    return code(tag);
}

static void resuming_a_session_fences_its_earlier_epoch(void)
{
    begin_cluster_at(LEVEL_0_3);
    IS(fenced(a + 1, FENCE_RESUME), ERR_SESSION_EXPIRED);
    for (uint64_t epoch = 2; epoch < 5; epoch++) {
        IS(fenced(a, FENCE_RESUME), 0);
        IS(fenced(a, epoch - 1), ERR_NOT_ATTACHED);
        IS(fenced(a, epoch + 1), ERR_NOT_ATTACHED);
        IS(fenced(a, epoch), 0);
    }
    end();
}

int main(void)
{
    TEST(a_network_contains_exactly_the_addresses_of_its_prefix);
    TEST(a_network_is_an_address_and_at_most_32_bits);
    TEST(an_entry_needs_its_permission_its_scheme_and_its_name);
    TEST(a_check_pays_for_each_id_that_it_compares);
    TEST(a_stored_acl_is_complete_not_empty_and_of_limited_size);
    TEST(only_minus_one_is_a_null_string_and_no_list_contains_it);
    TEST(a_sequential_record_belongs_to_its_prefix_and_ten_digits_or_more);
    TEST(the_newest_record_applies_unless_the_node_has_a_later_acl);
    TEST(the_record_of_a_sequential_node_is_found_behind_any_digits);
    TEST(an_invalid_name_is_reported_after_the_errors_of_its_parent);
    TEST(the_acl_checks_of_one_request_have_a_budget);
    TEST(on_a_full_disk_an_acl_may_not_grow);
    TEST(a_restore_needs_real_versions_and_a_counter_of_ten_digits);
    TEST(a_restore_at_the_limit_keeps_a_counter_that_has_passed_it);
    TEST(resuming_a_session_fences_its_earlier_epoch);
    TEST(a_rejected_acl_is_explained);
    return tap_done();
}
