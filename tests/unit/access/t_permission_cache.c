/* The decisions of permissions.h, recipe_viewer.h and tx_permissions.c on a tree in memory. */
#include "core/access/owner.h"
#include "core/access/permissions.h"
#include "core/base/errors.h"
#include "core/machine/recipe_owner.h"
#include "core/machine/recipe_viewer.h"
#include "core/machine/script.h"
#include "core/tree/acl.h"
#include "core/tree/tx_inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/tx_rig.h"

enum { ANN = 10, BROKEN, DELETED };

static struct permissions p;
static struct denials denials;
static uint64_t changed;

static void put_bytes(const char *path, struct bytes data)
{
    t.reserved_allowed = true;
    if (tx_set(&t, bytes_str(path), data, -1) != 0)
        IS(tx_create(&t, bytes_str(path), data, TX_PARENTS, &created), 0);
    changed = t.zxid;
    keep_tx();
}

static void put(const char *path, const char *data)
{
    put_bytes(path, bytes_str(data));
}

static void start(const char *rules_of_ann)
{
    begin();
    put(ACCESS_KEYS "/10", "user ann");
    put(ACCESS_KEYS "/11", "user broken");
    put(ACCESS_USERS "/broken", "allow");
    put(ACCESS_USERS "/ann", rules_of_ann);
    permissions_init(&p, &state.view, ACCESS_CLOSED);
    p.denials = &denials;
}

static void stop(void)
{
    permissions_fini(&p);
    denials_fini(&denials);
    end();
}

static struct permission_request *check(uint64_t by, const char *recipe)
{
    return permissions_check(&p, changed, by, bytes_str(recipe));
}

static bool reads(uint64_t by, const char *path)
{
    return permission_check(check(by, ""), PERMISSION_READ, bytes_str(path));
}

static const char *newest_denial(void)
{
    const struct denial_row *row = denials_next(&denials, NULL);

    return row == NULL ? ""
                       : formatted("%d %s %s", (int) row->by, row->right,
                                   as_text(buf_bytes(&row->path)));
}

static void each_of_many_keys_has_the_rules_of_its_user(void)
{
    start("allow read /a");
    put(ACCESS_USERS "/anybody", "allow read /b");
    for (int i = 100; i < 300; i += 2) put(formatted(ACCESS_KEYS "/%d", i), "user ann");
    for (int round = 0; round < 2; round++) {
        for (uint64_t by = 100; by < 300; by++) IS(reads(by, "/a"), by % 2 == 0);
        IS(p.count, 200);
        IS(p.known_users.users.by_name.count, 1);
    }
    OK(reads(PRINCIPAL_UNCHECKED, "/b") && !reads(PRINCIPAL_UNCHECKED, "/a"));
    for (uint64_t by = 1000; by < 21000; by++) (void) check(by, "");
    OK(p.count <= 1 << 14 && reads(ANN, "/a"));
    stop();
}

static void rules_are_cached_until_they_change_or_are_forgotten(void)
{
    start("allow read /a");
    for (int forgets = 0; forgets <= 1; forgets++) {
        put(ACCESS_USERS "/ann", "allow read /a");
        const uint64_t before = changed;

        OK(reads(ANN, "/a") &&
           !rules_are_empty(permissions_of_user(&p, changed, BYTES_LIT("ann"))));
        put(ACCESS_USERS "/ann", "");
        const uint64_t after = changed;

        changed = before;
        OK(reads(ANN, "/a") &&
           !rules_are_empty(permissions_of_user(&p, changed, BYTES_LIT("ann"))));
        if (forgets) permissions_forget(&p);
        else changed = after;
        OK(!reads(ANN, "/a") &&
           rules_are_empty(permissions_of_user(&p, changed, BYTES_LIT("ann"))));
    }
    OK(permissions_of_user(&p, changed, BYTES_LIT("missing")) == NULL);
    OK(permissions_of_user(&p, changed, BYTES_LIT("")) == NULL);
    stop();
}

static void remove_node(const char *path)
{
    t.reserved_allowed = true;
    IS(tx_delete(&t, bytes_str(path), -1), 0);
    changed = t.zxid;
    keep_tx();
}

static const struct rules *rules_of(const char *user)
{
    return permissions_of_user(&p, changed, bytes_str(user));
}

/* Both caches must agree. */
static bool ann_reads(const char *path)
{
    const struct rules *rules = rules_of("ann");

    IS(rules != NULL && rules_may(rules, 0, PERMISSION_READ, bytes_str(path)),
       reads(ANN, path));
    return reads(ANN, path);
}

static void compiled_rules_are_compared_with_their_sources_once_for_each_change(void)
{
    start("like role");
    const uint64_t first = changed;

    OK(!permissions_are_compiled(&p, first, ANN));
    OK(!reads(ANN, "/a") && permissions_are_compiled(&p, first, ANN));
    put(ACCESS_USERS "/role", "allow read /a");
    OK(permissions_are_compiled(&p, first, ANN)); /* so it did not look again */
    OK(!permissions_are_compiled(&p, changed, ANN));
    stop();
}

static void rules_are_compiled_once_for_both_caches_and_never_to_know_a_key(void)
{
    start("allow read /a");
    OK(permissions_known(&p, changed, ANN) && !permissions_known(&p, changed, DELETED));
    IS(p.compilations, 0);
    OK(ann_reads("/a"));
    IS(p.compilations, 1);
    put(ACCESS_USERS "/ann", "allow read /b");
    OK(!reads(ANN, "/a") && ann_reads("/b"));
    IS(p.compilations, 2);
    stop();
}

static void a_transaction_gives_way_after_compiling_the_rules_of_many_owners(void)
{
    enum { OWNERS = 20 };
    int attempts = 0, reached = 0;

    start(repeated("allow read /a/long/path/of/one/of/many/teams/#\n", 900));
    for (int i = 0; i < OWNERS; i++) put(formatted(ACCESS_USERS "/u%d", i), "like ann");
    t.permissions = &p;
    for (; reached < OWNERS && attempts < OWNERS; attempts++) {
        struct io_budget budget = io_budget_of(&state.view, 0);

        t.io_budget = &budget;
        for (reached = 0; reached < OWNERS && !tx_gives_way(&t); reached++)
            OK(owner_rules(&t, bytes_str(formatted("u%d", reached))) != NULL);
        t.io_budget = NULL;
    }
    IS(attempts, 3);
    IS(p.compilations, OWNERS);
    stop();
}

static void a_change_of_other_users_compiles_nothing(void)
{
    start("like role\nlike missing");
    put(ACCESS_USERS "/role", "allow read /a\nallow own ${user}_* /b");
    OK(ann_reads("/a"));
    const uint64_t before = p.compilations;

    put(ACCESS_USERS "/bob", "like role");
    OK(ann_reads("/a"));
    put(ACCESS_KEYS "/20", "user ann");
    OK(ann_reads("/a") && reads(20, "/a"));
    remove_node(ACCESS_USERS "/bob");
    OK(ann_reads("/a"));
    IS(p.compilations, before);
    stop();
}

static void a_change_of_a_role_or_key_takes_effect_at_once(void)
{
    start("like team");
    put(ACCESS_USERS "/team", "like role");
    OK(!ann_reads("/a"));
    put(ACCESS_USERS "/role", "allow read /a");
    OK(ann_reads("/a"));
    put(ACCESS_USERS "/role", "allow read /b");
    OK(!ann_reads("/a") && ann_reads("/b"));
    remove_node(ACCESS_USERS "/role");
    put(ACCESS_USERS "/role", "allow read /c"); /* a snapshot skips states, too */
    OK(!ann_reads("/b") && ann_reads("/c"));
    remove_node(ACCESS_USERS "/role");
    OK(!ann_reads("/c"));
    put(ACCESS_USERS "/ann", "allow read /d");
    OK(ann_reads("/d"));
    put(ACCESS_KEYS "/10", "user team");
    OK(!reads(ANN, "/d"));
    put(ACCESS_KEYS "/10", "user ann");
    OK(ann_reads("/d"));
    remove_node(ACCESS_KEYS "/10");
    OK(!reads(ANN, "/d") && permissions_compilation(&p, changed, ANN) == 0);
    remove_node(ACCESS_USERS "/ann");
    OK(rules_of("ann") == NULL);
    stop();
}

static void a_user_with_a_longer_name_takes_its_recipes_at_once(void)
{
    const struct bytes recipe = BYTES_LIT("ann_eu_pay");

    start("allow own ${user}_* /a");
    put(ACCESS_USERS "/annex", "");
    OK(rules_deploy(rules_of("ann"), recipe));
    remove_node(ACCESS_USERS "/annex");
    put(ACCESS_USERS "/ann_eu", "like ann");
    OK(!rules_deploy(rules_of("ann"), recipe));
    remove_node(ACCESS_USERS "/ann_eu");
    OK(rules_deploy(rules_of("ann"), recipe));
    put(ACCESS_USERS "/ann_eu", "like ann");
    OK(!rules_deploy(rules_of("ann"), recipe));
    stop();
}

static void deleted_users_do_not_accumulate_in_the_cache(void)
{
    start("allow read /a");
    for (int i = 0; i < 50; i++) {
        OK(ann_reads("/a"));
        put(formatted(ACCESS_USERS "/u%d", i), "");
        OK(rules_of(formatted("u%d", i)) != NULL);
        remove_node(formatted(ACCESS_USERS "/u%d", i));
    }
    OK(p.by_name.compiled.users.by_name.count <= 4);
    stop();
}

static void permissions_date_from_the_last_change_of_a_user_or_its_roles(void)
{
    start("like role");
    put(ACCESS_USERS "/role", "");
    put(ACCESS_USERS "/role", "allow read /a");
    const uint64_t role_changed = changed;

    put(ACCESS_USERS "/broken", "deny");
    IS(permissions_since(&p, changed, ANN), role_changed);
    OK(reads(ANN, "/a"));
    put(ACCESS_USERS "/new", "");
    remove_node(ACCESS_USERS "/new");
    IS(permissions_since(&p, changed, ANN), role_changed);
    remove_node(ACCESS_USERS "/role");
    IS(permissions_since(&p, changed, ANN), changed);
    put(ACCESS_USERS "/role", "allow own ${user}_* /a");
    put(ACCESS_USERS "/ann_eu", "like role");
    remove_node(ACCESS_USERS "/ann_eu");
    IS(permissions_since(&p, changed, ANN), changed);
    p.mode = ACCESS_WATCH;
    IS(permissions_since(&p, changed, ANN), 0);
    stop();
}

static void each_mode_enforces_records_or_ignores_a_denial(void)
{
    start("allow @monitor /");
    for (p.mode = ACCESS_OPEN; p.mode <= ACCESS_CLOSED; p.mode++) {
        const bool open = p.mode == ACCESS_OPEN, closed = p.mode == ACCESS_CLOSED;

        IS(reads(ANN, "/a"), !closed);
        STR(newest_denial(), open ? "" : "10 read /a");
        IS(permissions_require(&p, changed, ANN, CLUSTER_BACKUP), !closed);
        OK(permissions_require(&p, changed, ANN, CLUSTER_MONITOR));
        STR(newest_denial(), open ? "" : "10 @backup /");
        IS(permissions_grant(&p, changed, BROKEN, CLUSTER_MONITOR), open);
        OK(permissions_grant(&p, changed, PRINCIPAL_ADMIN, CLUSTER_BACKUP));
        BYTES(permissions_limited_user(&p, changed, ANN), closed ? "ann" : "");
        if (open) continue;
        (void) check(ANN, "shop");
        IS(permissions_begin_call(&p, BYTES_LIT("shop"), BYTES_LIT("f")), !closed);
        permissions_note_denied_call(&p, BYTES_LIT("shop"));
        STR(newest_denial(), "10 shop /");
    }
    stop();
}

static void anybody_is_known_only_if_a_rule_allows_something(void)
{
    start("");
    OK(permissions_known(&p, changed, ANN) &&
       permissions_known(&p, changed, PRINCIPAL_ADMIN));
    OK(!permissions_known(&p, changed, DELETED) &&
       !permissions_known(&p, changed, PRINCIPAL_ANYBODY));
    put(ACCESS_USERS "/anybody", "allow read /a");
    OK(permissions_known(&p, changed, PRINCIPAL_ANYBODY));
    stop();
}

static void a_recipes_rules_apply_to_its_calls_only(void)
{
    const struct bytes a = BYTES_LIT("/a"), b = BYTES_LIT("/b"), c = BYTES_LIT("/c");

    start("allow shop /a\nallow shop.f /c\nallow lib /b\ndeny lib /a\ndeny lib /d\ndeny "
          "shop /e");
    struct permission_request *who = check(ANN, "shop");

    STR(who->recipe, "shop");
    OK(who->may(who, PERMISSION_READ, a) &&
       !who->may(who, PERMISSION_READ | PERMISSION_ALONE, a));
    OK(!who->may(who, PERMISSION_READ, b) && !who->may(who, PERMISSION_READ, c));
    OK(who->hides(who, BYTES_LIT("/e")) && !who->hides(who, BYTES_LIT("/d")));
    OK(permissions_begin_call(&p, BYTES_LIT("shop"), BYTES_LIT("f")) &&
       who->may(who, PERMISSION_READ, c));
    p.asker.called = permissions_function(&p, BYTES_LIT("lib"), BYTES_LIT("g"));
    OK(who->may(who, PERMISSION_READ, b) &&
       !who->may(who, PERMISSION_READ | PERMISSION_ALONE, b));
    OK(who->hides(who, BYTES_LIT("/d")) && !who->hides(who, a) &&
       !who->hides(who, BYTES_LIT("/x")));
    OK(!check(ANN, "a")->may(who, PERMISSION_READ, b));
    STR(who->recipe, "a");
    STR(check(ANN, repeated("r", sizeof who->recipe))->recipe, "");
    OK(check(BROKEN, "shop")->hides(who, a));
    OK(!permissions_begin_call(&p, BYTES_LIT("shop"), BYTES_LIT("f")));
    stop();
}

static void a_decision_is_explained_by_a_rule_or_by_the_missing_one(void)
{
    static const char *const cases[][4] = {
        { "ann", "read", "/a/b", "yes|allow read /a|" },
        { "ann", "write", "/a b", "no||allow write \"/a b\"" },
        { "ann", "read", "/tidelock/x", "no||allow admin /tidelock/x" },
        { "ann", "admin", "/a", "no||allow admin /a" },
        { "ann", "lock", "/l", "yes|allow lock /l|" },
        { "ann", "lock", "/l/x", "no|deny delete /l/x|" },
        { "ann", "free.f", "/data", "yes|allow read /data|" },
        { "ann", "theirs.f", "/data", "no||allow theirs.f /data" },
        { "ann", "theirs.g", "/t", "yes|allow theirs.g /t|" },
        { "ann", "own mine", "/m", "yes|allow own mine /m|" },
        { "ann", "own other", "/m", "no||allow own other /m" },
        { "ann", "mine", "/m", "yes|allow own mine /m|" },
        { "ann", "mine", "/l", "no||allow read create write delete /l" },
        { "ann", "mine", "/x", "no||allow read create write delete /x" },
        { "ann", "mine", "/m/x", "no|deny mine /m/x|" },
        { "ann", "@monitor", "/", "yes|allow @monitor /|" },
        { "ann", "@backup", "/", "no||allow @backup /" },
        { "ann", "read", "/", "no||allow read /" },
        { "admin", "read", "/", "yes||" },
        { "admin", "@backup", "/", "yes||" },
        { "anybody", "read", "/", "no||allow read /" },
        { "broken", "@backup", "/", "no||allow @backup /" },
        { "missing", "read", "/", "no||allow read /" },
    };
    struct permissions_verdict v = { 0 };

    start("allow read /a\nallow lock /l\nallow mine /l\ndeny delete /l/x\nallow create "
          "write delete /data\n"
          "allow read /data\nallow theirs.g /t\nallow own mine /m\ndeny mine /m/x\nallow "
          "@monitor /");
    put(RECIPE_OWNERS "/theirs", "bob");
    put(RECIPE_OWNERS "/mine", "ann");
    put(RECIPE_OWNERS "/write", "ann");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        permissions_explain(&p, changed, bytes_str(cases[i][0]), bytes_str(cases[i][1]),
                            bytes_str(cases[i][2]), &v);
        STR(formatted("%s|%s|%s", v.can ? "yes" : "no", as_text(buf_bytes(&v.rule)),
                      as_text(buf_bytes(&v.needs))),
            cases[i][3]);
        IS(v.exists, strcmp(cases[i][0], "missing") != 0);
    }
    buf_fini(&v.rule);
    buf_fini(&v.needs);
    stop();
}

static void a_viewer_sees_only_its_own_recipes_and_readable_paths(void)
{
    const struct bytes mine = BYTES_LIT("mine"), theirs = BYTES_LIT("theirs"),
                       f = BYTES_LIT("f");

    start("allow own mine free /m");
    put(RECIPE_OWNERS "/theirs", "bob");
    put(RECIPE_OWNERS "/mine", "ann");
    struct recipe_viewer v = viewer_of(&p, changed, ANN);

    OK(viewer_sees_version(&v, mine, 0) && viewer_sees_version(&v, mine, changed));
    OK(!viewer_sees_version(&v, mine, changed - 1) && !viewer_sees_version(&v, theirs, 0));
    OK(!viewer_sees_version(&v, BYTES_LIT("free"), 0));
    OK(viewer_sees_counters(&v, mine, f) && !viewer_sees_counters(&v, theirs, f));
    v.args = BYTES_LIT("one two");
    const char *seen[] = { "", "/m/x", "one", "two", "one two" },
               *hidden[] = { "/x", "/m/", "own", "two!" };
    for (size_t i = 0; i < COUNT_OF(seen); i++)
        OK(viewer_sees_text(&v, bytes_str(seen[i])));
    for (size_t i = 0; i < COUNT_OF(hidden); i++)
        OK(!viewer_sees_text(&v, bytes_str(hidden[i])));
    for (size_t more = 0; more <= 1; more++) {
        v.args = bytes_str(repeated("a", VIEWER_ARGS_BYTES_MAX + more));
        IS(viewer_sees_text(&v, BYTES_LIT("a")), more == 0);
    }
    v = viewer_of(&p, changed, PRINCIPAL_ADMIN);
    OK(viewer_sees_version(&v, theirs, 1) && viewer_sees_counters(&v, theirs, f) &&
       viewer_sees_text(&v, f));
    p.mode = ACCESS_WATCH;
    OK(viewer_of(&p, changed, ANN).sees_all);
    put(ACCESS_USERS "/ann", "allow admin /");
    t.permissions = &p;
    for (t.by = ANN; t.by <= BROKEN; t.by++) IS(viewer_of_writer(&t).sees_all, t.by == ANN);
    stop();
}

static bool wants_all(void *ctx, struct bytes recipe, const char *owner)
{
    (void) ctx, (void) recipe, (void) owner;
    return true;
}

static bool wants_none(void *ctx, struct bytes recipe, const char *owner)
{
    return !wants_all(ctx, recipe, owner);
}

static void list_trigger(void *ctx, const struct skipped_trigger *s)
{
    buf_printf(ctx, "%s.%s:%s ", as_text(s->recipe), as_text(s->function), s->owner);
}

static void triggers_outside_their_owners_paths_are_listed(void)
{
    static const char *const patterns[] = { "/m/*",       "/x/*",  "/s/*/a",
                                            "/../1000/0", "/n/**", "/o/*" };
    struct buf bindings = { 0 }, listed = { 0 };

    start("allow own * /m\nallow read write /s/*/a\nallow read write /n/* only\nallow read "
          "write /o/a");
    for (size_t i = 0; i < COUNT_OF(patterns); i++)
        script_binding_put(&bindings,
                           &(struct script_binding){ false, bytes_str(patterns[i]),
                                                     bytes_str(formatted("f%zu", i)) });
    for (const char *name = "abc"; *name != '\0'; name++) {
        put_bytes(formatted(SCRIPT_EVENTS "/%c", *name), buf_bytes(&bindings));
        put(formatted(RECIPE_OWNERS "/%c", *name), *name == 'b' ? "" : "ann");
    }
    owner_each_skipped_trigger(&p, changed, wants_none, list_trigger, &listed);
    IS(p.compilations, 0);
    for (p.mode = ACCESS_OPEN; p.mode <= ACCESS_CLOSED; p.mode++)
        owner_each_skipped_trigger(&p, changed, wants_all, list_trigger, &listed);
    BYTES(buf_bytes(&listed), "a.f1:ann a.f5:ann c.f1:ann c.f5:ann ");
    buf_fini(&bindings);
    buf_fini(&listed);
    stop();
}

static struct kv_far database = { .slice_us = 1 };

static bool get_of_state(struct kv_view *v, struct bytes key, uint64_t hash,
                         struct bytes *value)
{
    (void) v;
    return state.view.get(&state.view, key, hash, value);
}

/* As behind millions of deleted keys: it pauses if it may. */
static bool endless_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                         enum kv_direction direction, struct buf *key)
{
    v->far->pause.is_reached = v->far->pause.after_us > 0;
    return kv_seek(&state.view, prefix, from, direction, key);
}

static void listing_skipped_triggers_passes_no_owners_of_removed_recipes(void)
{
    start("allow own * /m");
    put(SCRIPT_EVENTS "/a", "");
    for (int i = 0; i < 10; i++) put(formatted(RECIPE_OWNERS "/%d", i), "ann");
    IS(owner_each_skipped_trigger(&p, changed, wants_all, list_trigger, NULL), 1);
    for (int i = 0; i < 20; i++) put(formatted(SCRIPT_EVENTS "/b%d", i), "");
    IS(owner_each_skipped_trigger(&p, changed, wants_all, list_trigger, NULL), 10);
    stop();
}

static void that_listing_ends_at_a_long_search(void)
{
    start("allow own * /m");
    put(SCRIPT_EVENTS "/a", "");
    put(RECIPE_OWNERS "/a", "ann");
    IS(owner_each_skipped_trigger(&p, changed, wants_all, list_trigger, NULL), 1);
    p.state = &(struct kv_view){ state.view.seed, get_of_state, endless_seek, &database };
    IS(owner_each_skipped_trigger(&p, changed, wants_all, list_trigger, NULL), 0);
    p.state = &state.view;
    stop();
}

static void a_denial_names_the_first_missing_permission_and_a_recipe_that_would_do(void)
{
    static const struct {
        const char *recipe, *path;
        unsigned right;
        const char *message;
    } cases[] = {
        { "", "/a", PERMISSION_READ, "requires the `read` permission on /a" },
        { "r", "/b", PERMISSION_WRITE,
          "requires permission to call `r` on the path given in the call: add the rule "
          "`allow r PATH`. The call lacked the `write` permission on /b" },
        { "r", "/a", PERMISSION_READ | PERMISSION_ALONE,
          "requires the `read` permission on /a" },
        { "r", "/tidelock", PERMISSION_READ,
          "requires the `admin` permission on /tidelock" },
    };
    struct script_result out = { 0 };

    start("");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct permission_request *who = check(ANN, cases[i].recipe);

        OK(!permission_check(who, cases[i].right, bytes_str(cases[i].path)));
        OK(!permission_check(who, PERMISSION_DELETE, BYTES_LIT("/later")));
        script_result_deny(&out, who);
        BYTES(buf_bytes(&out.message), cases[i].message);
    }
    buf_fini(&out.message);
    stop();
}

static void changing_what_controls_acls_needs_admin(void)
{
    start("allow read write /");
    t.who = check(ANN, "");
    IS(tx_ask(&t, PERMISSION_READ, BYTES_LIT(ACL_SUPERUSER_NODE)), 0);
    IS(tx_ask(&t, PERMISSION_WRITE, BYTES_LIT("/zookeeper/other")), 0);
    IS(tx_ask(&t, PERMISSION_WRITE, BYTES_LIT(ACL_SUPERUSER_NODE)), ERR_NOT_PERMITTED);
    IS(tx_ask(&t, PERMISSION_WRITE, BYTES_LIT("/zookeeper/.acl/1")), ERR_NOT_PERMITTED);
    stop();
}

/* Each server keeps all records in memory, and each can override the ACL of any node. */
static void only_an_administrator_may_write_acl_records(void)
{
    static const char *const rules[] = { "allow admin /zookeeper", "allow admin /" };

    for (int i = 0; i < 2; i++) {
        start(rules[i]);
        t.who = check(ANN, "");
        t.level = 3;
        IS(tx_ask(&t, PERMISSION_CREATE, BYTES_LIT(ACL_SUPERUSER_NODE)), 0);
        IS(tx_ask(&t, PERMISSION_CREATE, BYTES_LIT("/zookeeper/.acl/1")),
           i == 0 ? ERR_NOT_PERMITTED : 0);
        stop();
    }
}

static void another_users_ephemeral_node_needs_admin(void)
{
    uint8_t room[KV_ID_KEY_BYTES];

    start("allow write /");
    kv_put(&state, kv_id_key(room, 'w', 6), BYTES_LIT("bob"), changed);
    kv_put(&state, kv_id_key(room, 'w', SESSION), BYTES_LIT("bob"), changed);
    IS(tx_ask_owner(&t, BYTES_LIT("/a"), &(struct node){ .owner = 6 }), 0);
    t.who = check(ANN, "");
    IS(tx_ask_owner(&t, BYTES_LIT("/a"), &(struct node){ .owner = SESSION }), 0);
    IS(tx_ask_owner(&t, BYTES_LIT("/a"), &(struct node){ .owner = 6 }), ERR_NOT_PERMITTED);
    stop();
}

/* Each letter of `paths` creates a node; those in parentheses are the server's own ops. */
static bool covers(const char *paths)
{
    struct tx_unasked unasked = { 0 };

    begin_tx(t.zxid);
    t.who = check(ANN, "");
    for (const char *c = paths; *c != '\0'; c++) {
        if (*c == '(') unasked = tx_unasked_begin(&t);
        else if (*c == ')') tx_unasked_end(&t, unasked);
        else
            tx_append(&t, &(struct op){ .kind = OP_CREATE,
                                        .path = bytes_str(formatted("/%c", *c)) });
    }
    return tx_is_covered(&t);
}

static void only_the_servers_own_ops_and_missing_parents_need_no_permission(void)
{
    const struct op child = { .kind = OP_CREATE, .path = BYTES_LIT("/p/c") };

    start("allow create /a\nallow create /b\nallow create /p/c\nallow write /p/c");
    OK(covers("(x)") && covers("a(xy)b(z)") && covers("(x)(y)a") && covers("()a()(x)"));
    OK(!covers("x(y)") && !covers("(x)y") && !covers("(x)y(z)") && !covers("xa") &&
       !covers("p"));
    OK(covers("") && tx_unasked_begin(&t).who != NULL && t.who == NULL);
    for (int variant = 0; variant < 4; variant++) {
        const struct op parent = { .kind = OP_CREATE,
                                   .path = BYTES_LIT("/p"),
                                   .data = variant == 1 ? BYTES_LIT("data")
                                                        : (struct bytes){ 0 },
                                   .life = variant == 2   ? NODE_TRANSIENT
                                           : variant == 3 ? NODE_CONTAINER
                                                          : NODE_STAYS };

        OK(covers(""));
        t.level = 3;
        tx_append(&t, &parent);
        tx_append(&t, &child);
        IS(tx_is_covered(&t), variant % 2 == 0);
    }
    stop();
}

static void an_explanation_compiles_the_rules_only_after_a_change(void)
{
    struct permissions_verdict v = { 0 };

    start("allow read /a");
    const uint64_t first = changed;

    permissions_explain(&p, first, BYTES_LIT("ann"), BYTES_LIT("read"), BYTES_LIT("/a"),
                        &v);
    put(ACCESS_USERS "/ann", "allow read /b");
    permissions_explain(&p, first, BYTES_LIT("ann"), BYTES_LIT("read"), BYTES_LIT("/a"),
                        &v);
    OK(v.can);
    permissions_explain(&p, changed, BYTES_LIT("ann"), BYTES_LIT("read"), BYTES_LIT("/a"),
                        &v);
    OK(!v.can);
    buf_fini(&v.rule);
    buf_fini(&v.needs);
    stop();
}

int main(void)
{
    TEST(each_of_many_keys_has_the_rules_of_its_user);
    TEST(rules_are_cached_until_they_change_or_are_forgotten);
    TEST(compiled_rules_are_compared_with_their_sources_once_for_each_change);
    TEST(a_transaction_gives_way_after_compiling_the_rules_of_many_owners);
    TEST(a_change_of_other_users_compiles_nothing);
    TEST(rules_are_compiled_once_for_both_caches_and_never_to_know_a_key);
    TEST(a_change_of_a_role_or_key_takes_effect_at_once);
    TEST(a_user_with_a_longer_name_takes_its_recipes_at_once);
    TEST(deleted_users_do_not_accumulate_in_the_cache);
    TEST(permissions_date_from_the_last_change_of_a_user_or_its_roles);
    TEST(each_mode_enforces_records_or_ignores_a_denial);
    TEST(anybody_is_known_only_if_a_rule_allows_something);
    TEST(a_recipes_rules_apply_to_its_calls_only);
    TEST(a_decision_is_explained_by_a_rule_or_by_the_missing_one);
    TEST(a_viewer_sees_only_its_own_recipes_and_readable_paths);
    TEST(triggers_outside_their_owners_paths_are_listed);
    TEST(listing_skipped_triggers_passes_no_owners_of_removed_recipes);
    TEST(that_listing_ends_at_a_long_search);
    TEST(a_denial_names_the_first_missing_permission_and_a_recipe_that_would_do);
    TEST(changing_what_controls_acls_needs_admin);
    TEST(only_an_administrator_may_write_acl_records);
    TEST(another_users_ephemeral_node_needs_admin);
    TEST(only_the_servers_own_ops_and_missing_parents_need_no_permission);
    buf_fini(&created);
    TEST(an_explanation_compiles_the_rules_only_after_a_change);
    return tap_done();
}
