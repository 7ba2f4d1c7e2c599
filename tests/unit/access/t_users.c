/* t_users.c -- users and keys at the leader, and the ownership of requests and sessions.
 *
 * Method: tests/lib/machine/resolver_rig.h at level 2. A follower applies every batch and must
 * reach the same state. */
#include <stdio.h>

#include "core/access/principal.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/session/session.h"
#include "tests/lib/machine/resolver_one.h"

static uint8_t hashes[16][KEY_HASH_BYTES];

static struct bytes hash(int i)
{
    memset(hashes[i], i + 1, KEY_HASH_BYTES);
    return bytes_of(hashes[i], KEY_HASH_BYTES);
}

static void begin_at(uint32_t level)
{
    struct roster roster = { .number = 1,
                             .count = 1,
                             .at = {
                                 { .id = 1, .kind = MEMBER_VOTER, .incarnation = 1 } } };

    rig_init_at_level(&g, 7, &g.scripts, LEVEL_FIRST);
    a = rig_open(&g);
    b = rig_open(&g);
    resolver_found(g.resolver, &roster,
                   &(struct format_version){ .number = level, .founding = 9 }, g.now);
    rig_settle(&g);
    IS(g.machine.level.number, level);
}

static uint64_t submit(uint64_t by, struct rig_id who, struct user_ask ask)
{
    const struct request q = {
        .kind = REQUEST_USER, .by = by, .session = who.session, .seq = who.seq, .user = ask
    };
    const uint64_t tag = rig_submit(&g, &q);

    IS(g.code, 0);
    rig_settle(&g);
    return tag;
}

/* Returns the key number in the response. */
static uint64_t number(uint64_t tag)
{
    struct result_parts parts = result_parts_of(rig_answer(&g, tag));
    struct result_part p = { 0 };

    IS(code(tag), 0);
    if (code(tag) == 0) CHECK(result_part_next(&parts, &p) == 0);
    return p.id;
}

static struct user_ask add(const char *name, int i)
{
    return (
        struct user_ask){ .action = USER_ADD, .name = bytes_str(name), .hash = hash(i) };
}

static struct kv_view *applied(void)
{
    return &g.machine.applied->view;
}

static bool opens(uint64_t key, int i)
{
    struct key_record r;

    return principal_key_read(applied(), key, &r) && key_record_fits(&r, hash(i));
}

static const char *name_of(uint64_t key)
{
    static struct access_principal who;

    return principal_find(applied(), key, &who) ? who.name : "nobody";
}

static bool text_is(const char *path, const char *text)
{
    struct node n;

    return node_read(applied(), bytes_str(path), &n) &&
           bytes_equal(n.data, bytes_str(text));
}

static void a_user_gets_a_key_and_further_ones(void)
{
    begin_at(2);
    const uint64_t first = number(submit(0, id(0, 0), add("web", 1)));
    const uint64_t second = number(submit(0, id(0, 0), add("web", 2)));

    OK(first >= PRINCIPAL_KEYS_FIRST && second > first);
    STR(name_of(first), "web");
    OK(opens(first, 1) && !opens(first, 2));
    OK(opens(second, 2) && !opens(second, 1));
    OK(text_is("/tidelock/access/users/web", ""));
    end();
}

static void an_administrator_is_one_by_a_rule(void)
{
    struct user_ask ask = add("ann", 1);

    begin_at(2);
    ask.admin = true;
    (void) submit(0, id(0, 0), ask);
    OK(text_is("/tidelock/access/users/ann", "allow admin /\n"));
    (void) submit(0, id(0, 0), ask); /* already an administrator */
    OK(text_is("/tidelock/access/users/ann", "allow admin /\n"));
    rig_set(&g, id(0, 0), "/tidelock/access/users/ann",
            "# not: allow admin /\nallow read /");
    (void) submit(0, id(0, 0), ask);
    OK(text_is("/tidelock/access/users/ann",
               "# not: allow admin /\nallow read /\nallow admin /\n"));
    end();
}

static void whichever_answer_arrives_its_key_is_good(void)
{
    begin_at(2);
    const uint64_t first = number(submit(0, id(a, 1), add("web", 1)));
    /* The response was lost, and the retry through another server has another secret. */
    IS(number(submit(0, id(a, 1), add("web", 2))), first);
    OK(opens(first, 1) && opens(first, 2));
    IS(number(submit(0, id(a, 1), add("web", 2))), first);
    for (int i = 3; i < 12; i++) (void) submit(0, id(a, 1), add("web", i));
    OK(opens(first, 11) && !opens(first, 1)); /* only the newest hashes are kept */
    end();
}

static void a_repeat_gives_a_key_to_no_other_user(void)
{
    begin_at(2);
    const uint64_t first = number(submit(0, id(a, 1), add("web", 1)));

    (void) submit(0, id(a, 1), add("ann", 2));
    OK(!opens(first, 2));
    (void) submit(0, id(a, 2),
                  (struct user_ask){ .action = USER_REMOVE, .name = BYTES_LIT("web") });
    (void) submit(0, id(a, 1), add("web", 3));
    OK(!opens(first, 3)); /* a retry does not restore a deleted key */
    end();
}

static void a_user_goes_with_all_keys(void)
{
    struct user_ask cert = { .action = USER_ADD,
                             .name = BYTES_LIT("web"),
                             .cert = BYTES_LIT("spiffe://a/web") };
    struct user_ask gone = { .action = USER_REMOVE, .name = BYTES_LIT("web") };

    begin_at(2);
    const uint64_t first = number(submit(0, id(0, 0), add("web", 1)));
    const uint64_t second = number(submit(0, id(0, 0), cert));
    const uint64_t other = number(submit(0, id(0, 0), add("ann", 3)));

    IS(principal_cert_find(applied(), cert.cert), second);
    cert.name = BYTES_LIT("ann");
    IS(code(submit(0, id(0, 0), cert)), ERR_NODE_EXISTS);
    gone.number = other; /* not web's */
    IS(code(submit(0, id(0, 0), gone)), ERR_NO_NODE);
    STR(name_of(other), "ann");
    gone.number = 0;
    IS(code(submit(0, id(0, 0), gone)), 0);
    STR(name_of(first), "nobody");
    STR(name_of(second), "nobody");
    STR(name_of(other), "ann");
    IS(principal_cert_find(applied(), cert.cert), 0);
    OK(!rig_exists(&g, "/tidelock/access/users/web"));
    IS(code(submit(0, id(0, 0), gone)), ERR_NO_NODE);
    end();
}

static void a_key_may_end_by_itself(void)
{
    struct user_ask ask = add("web", 1);

    begin_at(2);
    ask.ttl_ms = 60000;
    const uint64_t key = number(submit(0, id(0, 0), ask));

    rig_pass(&g, 59000);
    rig_settle(&g);
    STR(name_of(key), "web");
    rig_pass(&g, 2000);
    rig_settle(&g);
    STR(name_of(key), "nobody");
    end();
}

static void the_servers_own_names_are_nobodys(void)
{
    begin_at(2);
    IS(code(submit(0, id(0, 0), add("admin", 1))), ERR_BAD_PARAMS);
    IS(code(submit(0, id(0, 0), add("anybody", 1))), ERR_BAD_PARAMS);
    end();
}

static void a_session_belongs_to_the_name_that_opened_it(void)
{
    struct request open = { .kind = REQUEST_SESSION_OPEN,
                            .timeout_ms = 5000,
                            .secret = BYTES_LIT("0123456789abcdef") };

    begin_at(2);
    open.by = number(submit(0, id(0, 0), add("web", 1)));
    uint64_t tag = rig_submit(&g, &open);
    rig_settle(&g);
    const uint64_t session = number(tag);

    OK(bytes_equal(session_user(applied(), session), BYTES_LIT("web")));
    OK(bytes_equal(session_user(&g.twin.applied->view, session), BYTES_LIT("web")));
    IS(session_user(applied(), a).len, 0);
    IS(code(rig_close(&g, session)), 1);
    rig_settle(&g);
    IS(session_user(applied(), session).len, 0);
    end();
}

static void a_session_records_its_key_from_level_3_on(void)
{
    static const uint8_t secret[SESSION_SECRET_BYTES];

    for (uint32_t level = 2; level <= 3; level++) {
        begin_at(level);
        const uint64_t key = number(submit(0, id(0, 0), add("web", 1)));
        const uint64_t tag =
            rig_submit(&g, &(struct request){ .kind = REQUEST_SESSION_OPEN,
                                              .by = key,
                                              .timeout_ms = 10000,
                                              .secret = bytes_of(secret, sizeof secret) });

        rig_settle(&g);
        const uint64_t session = rig_answer(&g, tag)->zxid;

        OK(bytes_equal(session_user(applied(), session), BYTES_LIT("web")));
        IS(session_key(applied(), session), level == 3 ? key : 0);
        end();
    }
}

static void only_an_administrator_changes_the_level(void)
{
    begin_at(2);
    g.resolver->permissions.mode = ACCESS_CLOSED;
    const uint64_t tag = rig_submit(&g, &(struct request){ .kind = REQUEST_LEVEL,
                                                           .by = PRINCIPAL_KEYS_FIRST,
                                                           .level.number = 3 });

    rig_settle(&g);
    IS(code(tag), ERR_NOT_PERMITTED);
    IS(g.machine.level.number, 2);
    end();
}

static struct user_ask with_certificate(const char *name, const char *cert)
{
    return (struct user_ask){ .action = USER_ADD,
                              .name = bytes_str(name),
                              .cert = bytes_str(cert) };
}

static void the_certificate_of_an_expired_key_can_be_given_to_another_user(void)
{
    struct user_ask ask = with_certificate("web", "host");

    begin_at(2);
    ask.ttl_ms = 1000;
    (void) number(submit(0, id(0, 0), ask));
    rig_pass(&g, 2000);
    rig_settle(&g);
    const uint64_t key = number(submit(0, id(0, 0), with_certificate("ann", "host")));

    IS(principal_cert_find(applied(), ask.cert), key);
    const uint64_t tag = submit(0, id(0, 0), with_certificate("ann", ".."));

    IS(code(tag), ERR_BAD_PARAMS);
    OK(strstr(message(tag), "certificate name") != NULL);
    end();
}

static void removing_a_key_leaves_a_certificate_that_names_another_key(void)
{
    begin_at(2);
    const uint64_t key = number(submit(0, id(0, 0), with_certificate("web", "host")));

    rig_set(&g, id(0, 0), ACCESS_CERTS "/host", "99");
    IS(code(submit(0, id(0, 0),
                   (struct user_ask){
                       .action = USER_REMOVE, .name = BYTES_LIT("web"), .number = key })),
       0);
    OK(text_is(ACCESS_CERTS "/host", "99"));
    end();
}

static void a_user_stays_whole_if_one_of_its_nodes_cannot_be_deleted(void)
{
    for (int blocks_key = 0; blocks_key <= 1; blocks_key++) {
        char child[100] = ACCESS_CERTS "/host/child";

        begin_at(2);
        const uint64_t key = number(submit(0, id(0, 0), with_certificate("web", "host")));
        const uint64_t second = number(submit(0, id(0, 0), add("web", 1)));

        if (blocks_key)
            snprintf(child, sizeof child, ACCESS_KEYS "/%" PRIu64 "/child", key);
        rig_create(&g, id(0, 0), child, 0);
        IS(code(submit(
               0, id(0, 0),
               (struct user_ask){ .action = USER_REMOVE, .name = BYTES_LIT("web") })),
           ERR_NOT_EMPTY);
        STR(name_of(key), "web");
        STR(name_of(second), "web");
        end();
    }
}

static void only_an_administrator_adds_a_key_or_repeats_its_creation(void)
{
    begin_at(2);
    const uint64_t key = number(submit(0, id(a, 1), add("web", 1)));

    g.resolver->permissions.mode = ACCESS_CLOSED;
    IS(code(submit(PRINCIPAL_ANYBODY, id(0, 0), add("web", 2))), ERR_NOT_PERMITTED);
    (void) submit(PRINCIPAL_ANYBODY, id(a, 1), add("web", 2));
    OK(!opens(key, 2));
    end();
}

static void a_repeat_adds_each_secret_once_and_only_to_a_key_that_its_request_created(void)
{
    struct key_record record;
    char path[100];

    begin_at(2);
    const uint64_t key = number(submit(0, id(a, 1), add("web", 1)));

    for (int i = 0; i < 3; i++) (void) submit(0, id(a, 1), add("web", 2));
    OK(principal_key_read(applied(), key, &record) && record.hashes_count == 2);
    for (int i = 3; i <= KEY_HASHES_MAX + 1; i++) (void) submit(0, id(a, 1), add("web", i));
    for (int i = 1; i <= KEY_HASHES_MAX + 1; i++) IS(opens(key, i), i > 1);
    for (int i = 0; i < 2; i++)
        IS(code(submit(0, id(a, 2), add("admin", i))), ERR_BAD_PARAMS);
    snprintf(path, sizeof path, ACCESS_KEYS "/%" PRIu64, key);
    rig_set(&g, id(0, 0), path, "user ann\n");
    (void) submit(0, id(a, 1), add("web", 12));
    OK(text_is(path, "user ann\n"));
    end();
}

static void a_cluster_has_at_most_10000_keys(void)
{
    begin_at(2);
    (void) number(submit(0, id(0, 0), add("web", 1)));
    for (int i = 2; i < 10000; i++) {
        rig_create(&g, id(0, 0), ACCESS_KEYS "/x", TX_SEQUENTIAL);
        if (i % 100 == 0) rig_settle(&g);
    }
    IS(code(submit(0, id(0, 0), add("web", 2))), 0);
    IS(code(submit(0, id(0, 0), add("web", 3))), ERR_TOO_LARGE);
    end();
}

int main(void)
{
    TEST(a_user_gets_a_key_and_further_ones);
    TEST(an_administrator_is_one_by_a_rule);
    TEST(whichever_answer_arrives_its_key_is_good);
    TEST(a_repeat_gives_a_key_to_no_other_user);
    TEST(a_user_goes_with_all_keys);
    TEST(a_key_may_end_by_itself);
    TEST(the_servers_own_names_are_nobodys);
    TEST(a_session_belongs_to_the_name_that_opened_it);
    TEST(a_session_records_its_key_from_level_3_on);
    TEST(only_an_administrator_changes_the_level);
    TEST(the_certificate_of_an_expired_key_can_be_given_to_another_user);
    TEST(removing_a_key_leaves_a_certificate_that_names_another_key);
    TEST(a_user_stays_whole_if_one_of_its_nodes_cannot_be_deleted);
    TEST(only_an_administrator_adds_a_key_or_repeats_its_creation);
    TEST(a_repeat_adds_each_secret_once_and_only_to_a_key_that_its_request_created);
    TEST(a_cluster_has_at_most_10000_keys);
    return tap_done();
}
