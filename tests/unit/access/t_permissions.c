/* Authorization at the leader: each operation and call, with and without its permission.
 *
 * The client is unauthenticated, so its user is `anybody`. The test switches the resolver to
 * open mode to write that user's rules. */
#include "core/access/permissions.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

#define ANYBODY "/tidelock/access/users/anybody"

static const struct rig_id none = { 0 };
static struct rig rig;

static int code_of(uint64_t tag)
{
    rig_settle(&rig);
    return rig_answer(&rig, tag)->code;
}

static int put(const char *path, const char *data)
{
    return code_of(rig_want(&rig, none,
                            &(struct want){ .kind = WANT_CREATE,
                                            .path = bytes_str(path),
                                            .data = bytes_str(data),
                                            .flags = TX_PARENTS }));
}

static void set_rules(const char *rules)
{
    const enum access_mode mode = rig.resolver->permissions.mode;

    rig.resolver->permissions.mode = ACCESS_OPEN;
    IS(code_of(rig_set(&rig, none, ANYBODY, rules)), 0);
    rig.resolver->permissions.mode = mode;
}

static void begin(const char *rules)
{
    rig_init(&rig, 1);
    IS(put(ANYBODY, rules), 0);
    IS(put("/a/one", "1"), 0);
    IS(put("/a/two/x", "2"), 0);
    IS(put("/b", ""), 0);
    rig.resolver->permissions.mode = ACCESS_CLOSED;
    rig.by = PRINCIPAL_ANYBODY;
}

static const char *text_of(uint64_t tag)
{
    static char text[400];
    const struct result *r = rig_answer(&rig, tag);

    snprintf(text, sizeof text, "%.*s", (int) r->message.len,
             (const char *) r->message.ptr);
    return text;
}

/* Each kind of operation, the permission that it needs at /a/one, and its result with that
 * permission. */
static const struct {
    enum want_kind kind;
    const char *right, *path, *to;
    int code;
} wants[] = {
    { WANT_CHECK, "read", "/a/one", NULL, 0 },
    { WANT_CHECK_ABSENT, "read", "/a/none", NULL, 0 },
    { WANT_GET, "read", "/a/one", NULL, 0 },
    { WANT_STAT, "read", "/a/one", NULL, 0 },
    { WANT_CREATE, "create", "/a/new", NULL, 0 },
    { WANT_CREATE_AS, "create", "/a/new", NULL, 0 },
    { WANT_SET, "write", "/a/one", NULL, 0 },
    { WANT_TOUCH, "write", "/a/one", NULL, 0 },
    { WANT_DELETE, "delete", "/a/one", NULL, 0 },
    { WANT_DELETE_TREE, "delete", "/a/two", NULL, 0 },
    { WANT_COPY, "read create", "/a/two", "/a/copy", 0 },
    { WANT_PUT, "create", "/a/new", NULL, 0 },
    { WANT_PUT, "write", "/a/one", NULL, 0 },
    { WANT_QUOTA, "admin", "/a", NULL, 0 },
};

static uint64_t ask(size_t i, const char *path, const char *to)
{
    struct want w = {
        .kind = wants[i].kind, .path = bytes_str(path), .version = -1, .nodes_max = 100
    };

    if (to != NULL) w.to = bytes_str(to);
    return rig_want(&rig, none, &w);
}

static void each_want_takes_its_right_and_no_other(void)
{
    char rules[200];

    for (size_t i = 0; i < sizeof wants / sizeof *wants; i++) {
        const bool admin = strcmp(wants[i].right, "admin") == 0;

        snprintf(rules, sizeof rules, "allow %s /a\n", wants[i].right);
        begin(rules);
        IS(code_of(ask(i, wants[i].path, wants[i].to)), wants[i].code);
        rig_fini(&rig);
        /* Allow every permission except that one. */
        begin("");
        snprintf(rules, sizeof rules, "allow read create write delete%s /a\ndeny %.*s /a\n",
                 admin ? "" : " admin", (int) strcspn(wants[i].right, " "), wants[i].right);
        set_rules(rules);
        IS(code_of(ask(i, wants[i].path, wants[i].to)), ERR_NOT_PERMITTED);
        rig_fini(&rig);
    }
}

/* No error may reveal whether a hidden node exists. */
static void what_is_hidden_looks_the_same_there_or_not(void)
{
    char first[400];

    begin("");
    for (size_t i = 0; i < sizeof wants / sizeof *wants; i++) {
        uint64_t tag = ask(i, "/a/one", "/b/one");
        IS(code_of(tag), ERR_NOT_PERMITTED);
        snprintf(first, sizeof first, "%s", text_of(tag));
        tag = ask(i, "/a/six", "/b/one");
        IS(code_of(tag), ERR_NOT_PERMITTED);
        IS(strlen(text_of(tag)), strlen(first));
    }
    OK(strstr(first, "`admin` permission on /a/one") != NULL);
    rig_fini(&rig);
}

static void a_guard_takes_no_right(void)
{
    begin("allow write /b");
    struct want both[] = {
        { .kind = WANT_GUARD, .path = BYTES_LIT("/a/one"), .token = 3 },
        { .kind = WANT_SET, .path = BYTES_LIT("/b"), .version = -1 },
    };
    struct node n;

    OK(node_read(&rig.store.view, BYTES_LIT("/a/one"), &n));
    both[0].token = n.czxid;
    IS(code_of(rig_multi(&rig, none, both, 2)), 0);
    both[0].token++;
    IS(code_of(rig_multi(&rig, none, both, 2)), ERR_GUARD_FAILED);
    rig_fini(&rig);
}

static void one_op_without_its_right_refuses_all(void)
{
    begin("allow write /b");
    const struct want both[] = {
        { .kind = WANT_SET,
          .path = BYTES_LIT("/b"),
          .data = BYTES_LIT("new"),
          .version = -1 },
        { .kind = WANT_GET, .path = BYTES_LIT("/a/one") },
    };
    const uint64_t tag = rig_multi(&rig, none, both, 2);
    struct node n;

    IS(code_of(tag), ERR_NOT_PERMITTED);
    IS(rig_answer(&rig, tag)->index, 1);
    OK(node_read(&rig.store.view, BYTES_LIT("/b"), &n) && n.data.len == 0);
    rig_fini(&rig);
}

static void a_subtree_is_asked_for_node_by_node(void)
{
    begin("allow read create delete /a\ndeny delete read /a/two/x\nallow create /b");
    IS(code_of(ask(9, "/a/two", NULL)), ERR_NOT_PERMITTED);
    IS(code_of(ask(10, "/a/two", "/b/copy")), ERR_NOT_PERMITTED);
    OK(rig_exists(&rig, "/a/two/x") && !rig_exists(&rig, "/b/copy"));
    set_rules("allow read delete /a\nallow create /b\ndeny create /b/copy/x");
    IS(code_of(ask(10, "/a/two", "/b/copy")), ERR_NOT_PERMITTED);
    IS(code_of(ask(10, "/a/two", "/b/other")), 0);
    IS(code_of(ask(9, "/a/two", NULL)), 0);
    rig_fini(&rig);
}

static void missing_parents_take_no_right(void)
{
    begin("allow create /new/deep/node");
    IS(put("/new/deep/node", "1"), 0);
    IS(put("/new/other", "1"), ERR_NOT_PERMITTED);
    rig_fini(&rig);
}

static void new_rules_count_from_the_next_request_on(void)
{
    begin("allow write /a");
    const uint64_t before = rig_set(&rig, none, "/a/one", "x");
    rig.resolver->permissions.mode = ACCESS_OPEN;
    const uint64_t rules =
        rig_set(&rig, none, ANYBODY, "allow read /a"); /* the same batch */
    rig.resolver->permissions.mode = ACCESS_CLOSED;
    const uint64_t after = rig_set(&rig, none, "/a/one", "y");

    IS(code_of(before), 0);
    IS(code_of(rules), 0);
    IS(code_of(after), ERR_NOT_PERMITTED);
    rig.resolver->permissions.mode = ACCESS_OPEN;
    IS(code_of(rig_delete(&rig, none, ANYBODY)), 0);
    rig.resolver->permissions.mode = ACCESS_CLOSED;
    IS(code_of(ask(2, "/a/one", NULL)), ERR_NOT_PERMITTED);
    rig_fini(&rig);
}

static void a_recipe_does_for_a_user_what_it_may_not(void)
{
    begin("allow lock /locks");
    const uint64_t session = rig_open(&rig);

    IS(code_of(rig_call(&rig, (struct rig_id){ session, 1 }, "lock.acquire", "/locks")), 0);
    OK(rig_exists(&rig, "/locks"));
    IS(code_of(rig_call(&rig, (struct rig_id){ session, 2 }, "any.read", "/locks")),
       ERR_NOT_PERMITTED);
    IS(code_of(rig_call(&rig, (struct rig_id){ session, 3 }, "lock.acquire", "/other")),
       ERR_NOT_PERMITTED);
    OK(!rig_exists(&rig, "/other"));
    IS(put("/locks/holder", "mine"), ERR_NOT_PERMITTED);
    rig_fini(&rig);
}

static void a_call_that_waits_is_judged_at_each_run(void)
{
    begin("allow read /wait");
    const uint64_t session = rig_open(&rig);
    const uint64_t waits =
        rig_call(&rig, (struct rig_id){ session, 1 }, "any.read", "/wait");

    IS(code_of(waits), 1); /* not answered */
    set_rules("allow read /other");
    rig.resolver->permissions.mode = ACCESS_OPEN;
    IS(put("/wait", "secret"), 0);
    rig.resolver->permissions.mode = ACCESS_CLOSED;
    rig_settle(&rig);
    /* The call ran when the node was created, in open mode. Repeat it in closed mode. */
    const uint64_t again =
        rig_call(&rig, (struct rig_id){ session, 2 }, "any.read", "/wait");
    IS(code_of(again), ERR_NOT_PERMITTED);
    rig_fini(&rig);
}

/* The next leader's writes may have the same zxid. */
static void a_reign_forgets_rules_that_were_never_chosen(void)
{
    begin("");
    rig.by = PRINCIPAL_ADMIN;
    (void) rig_set(&rig, none, ANYBODY, "allow write /a");
    rig.by = PRINCIPAL_ANYBODY;
    (void) rig_set(&rig, none, "/a/one", "x");
    rig_new_reign(&rig, 0);
    /* Write without a permission check, as the expiry of a node does. */
    rig.resolver->permissions.mode = ACCESS_OPEN;
    (void) rig_set(&rig, none, ANYBODY, "allow read /a");
    rig.resolver->permissions.mode = ACCESS_CLOSED;
    IS(code_of(rig_set(&rig, none, "/a/one", "y")), ERR_NOT_PERMITTED);
    rig_fini(&rig);
}

/* Each user has a session. Requests carry their user from level 2 on. */
static void nobody_ends_anothers_hold(void)
{
    uint64_t sessions[2];

    begin("");
    rig.by = PRINCIPAL_ADMIN;
    IS(put("/tidelock/access/users/ann", "allow lock /locks"), 0);
    IS(put("/tidelock/access/users/bob", "allow lock /locks"), 0);
    IS(put("/tidelock/access/keys/100", "user ann"), 0);
    IS(put("/tidelock/access/keys/101", "user bob"), 0);
    IS(put("/tidelock/access/keys/102", "user ann"), 0);
    for (int i = 0; i < 2; i++) {
        rig.by = 100 + (uint64_t) i;
        sessions[i] = rig_open(&rig);
    }
    rig.by = 100;
    IS(code_of(rig_call(&rig, (struct rig_id){ sessions[0], 1 }, "lock.acquire", "/locks")),
       0);
    rig.by = 101;
    IS(code_of(rig_call(&rig, (struct rig_id){ sessions[1], 1 }, "lock.release", "/locks")),
       ERR_NOT_PERMITTED);
    OK(rig_exists(&rig, "/locks/holder"));
    rig.by = 102; /* the same user's other key, without a session */
    IS(code_of(rig_call(&rig, none, "lock.release", "/locks")), 0);
    OK(!rig_exists(&rig, "/locks/holder"));
    rig_fini(&rig);
}

/* A3: no client requests the expiry, so it needs no permission. */
static void a_session_ends_whatever_its_user_may(void)
{
    begin("allow create /a");
    const uint64_t session = rig_open(&rig);
    const struct want w = { .kind = WANT_CREATE,
                            .path = BYTES_LIT("/a/mine"),
                            .flags = TX_EPHEMERAL };

    IS(code_of(rig_want(&rig, (struct rig_id){ session, 1 }, &w)), 0);
    set_rules("");
    rig_pass(&rig, 6000);
    rig_settle(&rig);
    OK(!rig_exists(&rig, "/a/mine"));
    rig_fini(&rig);
}

static void rules_are_checked_before_they_are_stored(void)
{
    begin("allow admin /");
    const uint64_t tag = rig_set(&rig, none, ANYBODY, "allow admin /\nallow raed /a/ ");

    IS(code_of(tag), ERR_BAD_PARAMS);
    OK(strstr(text_of(tag), "line 2: ") != NULL);
    IS(put("/tidelock/access/users/we b", ""), ERR_BAD_PATH);
    IS(put("/tidelock/access/users/web", "permit"), ERR_BAD_PARAMS);
    IS(put("/tidelock/access/users/web", "like anybody"), 0);
    IS(code_of(ask(10, "/a", "/tidelock/access/users/copied")), ERR_RESERVED);
    IS(code_of(ask(10, "/a", "/tidelock/access/other")), ERR_RESERVED);
    rig_fini(&rig);
}

static void replaced_rules_are_kept_a_while(void)
{
    struct node n;

    begin("allow admin /");
    for (int i = 0; i < 30; i++)
        IS(code_of(rig_set(&rig, none, ANYBODY, "allow admin /")), 0);
    OK(node_read(&rig.store.view, BYTES_LIT("/tidelock/access/history/anybody"), &n));
    IS(n.children, SCRIPT_HISTORY_MAX);
    rig_fini(&rig);
}

static void an_open_cluster_asks_nobody(void)
{
    begin("deny read /");
    rig.resolver->permissions.mode = ACCESS_OPEN;
    IS(code_of(ask(2, "/a/one", NULL)), 0);
    rig.resolver->permissions.mode = ACCESS_WATCH;
    IS(code_of(ask(2, "/a/one", NULL)), 0);
    IS(code_of(rig_set(&rig, none, "/a/one", "x")), 0);
    IS(code_of(rig_call(&rig, none, "any.read", "/a/one")), 0);
    rig_fini(&rig);
}

/* If a function of tx.h adds an op without checking permissions, a second check catches it. */
static void an_op_that_nobody_asked_about_is_found(void)
{
    begin("allow create /a");
    struct tx *t = &rig.resolver->tx;

    txn_begin(rig.resolver, 0, 10);
    txn_ask(rig.resolver, &(struct asker){ .by = PRINCIPAL_ANYBODY }, (struct bytes){ 0 });
    tx_append(t, &(struct op){ .kind = OP_CREATE, .path = BYTES_LIT("/a/good") });
    IS(txn_allowed(rig.resolver), 0);
    txn_begin(rig.resolver, 0, 10);
    txn_ask(rig.resolver, &(struct asker){ .by = PRINCIPAL_ANYBODY }, (struct bytes){ 0 });
    tx_append(t, &(struct op){ .kind = OP_CREATE, .path = BYTES_LIT("/c") });
    IS(txn_allowed(rig.resolver), ERR_NOT_PERMITTED);
    txn_begin(rig.resolver, 0, 0);
    rig_fini(&rig);
}

int main(void)
{
    TEST(each_want_takes_its_right_and_no_other);
    TEST(what_is_hidden_looks_the_same_there_or_not);
    TEST(a_guard_takes_no_right);
    TEST(one_op_without_its_right_refuses_all);
    TEST(a_subtree_is_asked_for_node_by_node);
    TEST(missing_parents_take_no_right);
    TEST(new_rules_count_from_the_next_request_on);
    TEST(a_recipe_does_for_a_user_what_it_may_not);
    TEST(a_call_that_waits_is_judged_at_each_run);
    TEST(a_reign_forgets_rules_that_were_never_chosen);
    TEST(nobody_ends_anothers_hold);
    TEST(a_session_ends_whatever_its_user_may);
    TEST(rules_are_checked_before_they_are_stored);
    TEST(replaced_rules_are_kept_a_while);
    TEST(an_open_cluster_asks_nobody);
    TEST(an_op_that_nobody_asked_about_is_found);
    return tap_done();
}
