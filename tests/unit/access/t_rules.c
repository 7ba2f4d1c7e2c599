/* The syntax and meaning of permission rules. For random rules and paths, the compiled rules
 * must agree with a line-by-line evaluation. */
#include "core/access/rules.h"

#include <stdlib.h>
#include <time.h>

#include "core/base/rng.h"
#include "core/tree/path.h"
#include "tests/lib/tap.h"

static bool is_recipe(void *ctx, struct bytes name)
{
    (void) ctx;
    return bytes_equal(name, BYTES_LIT("lock")) || bytes_equal(name, BYTES_LIT("election"));
}

static bool text_of(void *ctx, struct bytes user, struct bytes *text)
{
    static const char *const users[][2] = {
        { "readers", "allow read /apps\nlike others\nallow read /of/${user}\n" },
        { "others", "allow write /\ndeny read /apps/secret\nlike readers\n" },
        { "heir", "like child" },
        { "child", "like web" },
        { "orphan", "like removed" },
        { "broken", "allow" },
        { "old", "deny read /a,/b" },
    };

    (void) ctx;
    for (size_t i = 0; i < sizeof users / sizeof *users; i++) {
        *text = bytes_str(users[i][1]);
        if (bytes_equal(user, bytes_str(users[i][0]))) return true;
    }
    return false;
}

static const struct rules_source source = { .is_recipe = is_recipe, .text_of = text_of };

static struct rules *rules_of(const char *text)
{
    struct buf why = { 0 };

    const bool is_good = rules_check(bytes_str(text), BYTES_LIT("web"), &source, &why);
    if (!is_good) printf("# %.*s\n", (int) why.len, (const char *) why.ptr);
    OK(is_good);
    buf_fini(&why);
    return rules_new(bytes_str(text), BYTES_LIT("web"), &source);
}

static bool may(const struct rules *r, const char *recipe, enum permission right,
                const char *path)
{
    return rules_may(r, rules_recipe(r, bytes_str(recipe)), right, bytes_str(path));
}

static void a_rule_holds_for_its_node_and_all_below(void)
{
    struct rules *r = rules_of("allow read /apps/web # a comment\n");

    OK(may(r, "", PERMISSION_READ, "/apps/web"));
    OK(may(r, "", PERMISSION_READ, "/apps/web/a/b"));
    OK(!may(r, "", PERMISSION_READ, "/apps"));
    OK(!may(r, "", PERMISSION_READ, "/"));
    OK(!may(r, "", PERMISSION_READ, "/apps/web2"));
    OK(!may(r, "", PERMISSION_READ, "/apps/we"));
    OK(!may(r, "", PERMISSION_WRITE, "/apps/web"));
    rules_free(r);
    r = rules_of("allow read /apps only");
    OK(may(r, "", PERMISSION_READ, "/apps"));
    OK(!may(r, "", PERMISSION_READ, "/apps/web"));
    rules_free(r);
    r = rules_of("allow read /");
    OK(may(r, "", PERMISSION_READ, "/") && may(r, "", PERMISSION_READ, "/a/b"));
    rules_free(r);
}

static void without_a_rule_nothing_is_allowed(void)
{
    struct rules *r = rules_of("");

    for (unsigned right = 1; right <= PERMISSION_ADMIN; right *= 2)
        OK(!may(r, "", right, "/"));
    rules_free(r);
}

static void what_one_rule_denies_no_other_allows(void)
{
    struct rules *r =
        rules_of("deny read,write /apps/*/secrets\nallow read write /apps\n"
                 "allow read /apps/web/secrets/mine\nallow lock /apps\nallow admin /");

    OK(may(r, "", PERMISSION_READ, "/apps/web"));
    OK(!may(r, "", PERMISSION_READ, "/apps/web/secrets"));
    OK(!may(r, "", PERMISSION_READ, "/apps/web/secrets/mine"));
    OK(!may(r, "lock", PERMISSION_READ, "/apps/web/secrets"));
    OK(may(r, "", PERMISSION_READ, "/apps/web/x/secrets"));
    OK(may(r, "", PERMISSION_READ, "/apps/secrets"));
    OK(rules_hide(r, 0, BYTES_LIT("/apps/web/secrets")));
    OK(!rules_hide(r, 0, BYTES_LIT("/apps/web")));
    OK(bytes_equal(rules_why(r, 0, PERMISSION_READ, BYTES_LIT("/apps/a/secrets")),
                   BYTES_LIT("deny read,write /apps/*/secrets")));
    OK(bytes_equal(rules_why(r, 0, PERMISSION_READ, BYTES_LIT("/apps/a")),
                   BYTES_LIT("allow read write /apps")));
    rules_free(r);
}

static void a_recipe_may_where_a_rule_names_it(void)
{
    struct rules *r = rules_of("allow lock, election /locks/${user}\nallow read /locks");

    OK(may(r, "lock", PERMISSION_CREATE, "/locks/web/holder"));
    OK(may(r, "election", PERMISSION_DELETE, "/locks/web"));
    OK(!may(r, "", PERMISSION_CREATE, "/locks/web/holder"));
    OK(!may(r, "queue", PERMISSION_CREATE, "/locks/web/holder"));
    OK(!may(r, "lock", PERMISSION_CREATE, "/locks/other"));
    OK(may(r, "lock", PERMISSION_READ, "/locks/other"));
    OK(!may(r, "lock", PERMISSION_ADMIN, "/locks/web"));
    rules_free(r);
}

static void what_is_the_servers_takes_admin(void)
{
    struct rules *r =
        rules_of("allow read write create delete /\nallow admin /tidelock/recipes");

    OK(may(r, "", PERMISSION_READ, "/tidelocked"));
    OK(!may(r, "", PERMISSION_READ, "/tidelock/access/users/web"));
    OK(may(r, "", PERMISSION_WRITE, "/tidelock/recipes/lock"));
    OK(!may(r, "", PERMISSION_ADMIN, "/apps"));
    rules_free(r);
    r = rules_of("allow admin /apps");
    OK(may(r, "", PERMISSION_DELETE, "/apps/a"));
    OK(!may(r, "", PERMISSION_ADMIN, "/"));
    rules_free(r);
}

static void inherited_rules_apply_at_any_depth_with_their_denials(void)
{
    struct rules *r = rules_of("like readers");

    OK(may(r, "", PERMISSION_READ, "/apps/x"));
    OK(may(r, "", PERMISSION_READ, "/of/web"));
    OK(may(r, "", PERMISSION_WRITE, "/apps/x"));
    OK(!may(r, "", PERMISSION_READ, "/apps/secret"));
    rules_free(r);
    OK(rules_inherit_from(BYTES_LIT("allow read /a\rlike x"), BYTES_LIT("x")));
    OK(!rules_inherit_from(BYTES_LIT("like xy\n# like x"), BYTES_LIT("x")));
}

static void denying_admin_takes_away_what_admin_allowed(void)
{
    struct rules *r = rules_of("allow admin /\ndeny admin /a\nallow read /a/b");

    OK(may(r, "", PERMISSION_WRITE, "/c") && may(r, "", PERMISSION_READ, "/a/b"));
    OK(!may(r, "", PERMISSION_READ, "/a") && !may(r, "lock", PERMISSION_WRITE, "/a/b"));
    rules_free(r);
}

static void backup_and_monitor_are_smaller_than_admin(void)
{
    struct rules *backup = rules_of("allow @backup /"),
                 *monitor = rules_of("allow @monitor /");
    struct rules *admin = rules_of("allow admin /\ndeny @backup /"),
                 *reader = rules_of("allow read /");

    OK(rules_grant(backup, CLUSTER_BACKUP) && rules_grant(monitor, CLUSTER_MONITOR));
    OK(!rules_grant(backup, CLUSTER_MONITOR) && !rules_grant(backup, CLUSTER_ADMIN));
    OK(!rules_grant(monitor, CLUSTER_BACKUP) && !rules_grant(monitor, CLUSTER_ADMIN));
    OK(rules_grant(admin, CLUSTER_MONITOR) && !rules_grant(admin, CLUSTER_BACKUP));
    OK(!rules_grant(reader, CLUSTER_MONITOR) && !rules_grant(reader, CLUSTER_BACKUP));
    OK(may(backup, "", PERMISSION_CREATE, "/tidelock/backup/last"));
    OK(may(monitor, "", PERMISSION_READ, "/tidelock/backup/last"));
    OK(!may(monitor, "", PERMISSION_WRITE, "/tidelock/backup/last"));
    OK(!may(backup, "", PERMISSION_READ, "/a") && !may(monitor, "", PERMISSION_READ, "/a"));
    OK(!may(backup, "", PERMISSION_READ, "/tidelock/access"));
    OK(!may(backup, "", PERMISSION_WRITE, "/tidelock/backups"));
    rules_free(backup);
    rules_free(monitor);
    rules_free(admin);
    rules_free(reader);
}

static void a_stored_rule_for_a_recipe_grants_no_cluster_permission(void)
{
    struct rules *r =
        rules_new(BYTES_LIT("allow backup monitor /"), BYTES_LIT("web"), &source);

    OK(may(r, "backup", PERMISSION_WRITE, "/a"));
    OK(!rules_grant(r, CLUSTER_BACKUP) && !rules_grant(r, CLUSTER_MONITOR));
    rules_free(r);
}

static void a_denial_holds_however_the_file_was_saved(void)
{
    static const char *const texts[] = {
        "\xef\xbb\xbf"
        "allow read /\r\ndeny read /apps/web/a\r\n",
        "allow read /\r# comment\rdeny read /apps/web/a\r",
        "allow read /\n\xef\xbb\xbf"
        "deny\tread\t/apps/web/a\t# caf\xe9",
        "allow read /\ndeny read \"/apps/${user}\"",
        "allow read /\ndeny read /*/\"web\"/a",
        "allow read /\ndeny read \"/apps\"/*/a",
    };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct rules *r = rules_of(texts[i]);

        OK(may(r, "", PERMISSION_READ, "/apps") &&
           !may(r, "", PERMISSION_READ, "/apps/web/a"));
        rules_free(r);
    }
}

static void stored_rules_that_new_text_may_not_have_keep_their_meaning(void)
{
    struct rules *r =
        rules_new(BYTES_LIT("allow read /a,b\nlike removed"), BYTES_LIT("web"), &source);

    OK(r != NULL && may(r, "", PERMISSION_READ, "/a,b"));
    rules_free(r);
    rules_free(rules_of("like old"));
}

static void any_path_can_be_written_in_a_rule(void)
{
    static const char *const pieces[] = {
        "/", "a",  " ",  ",", ";", "*",        "${user}",
        "$", "\"", "\\", "#", ".", "\xc2\xa0", "\xc3\xa4"
    };
    struct buf path = { 0 }, text = { 0 };
    struct rule_reader reader;
    struct rng rng;
    int tried = 0, wrong = 0;

    rng_init(&rng, tap_seed(3));
    for (int i = 0; i < 20000; i++) {
        buf_clear(&path);
        buf_put_u8(&path, '/');
        for (uint64_t k = rng_below(&rng, 6); k > 0; k--)
            buf_put_text(&path, pieces[rng_below(&rng, sizeof pieces / sizeof *pieces)]);
        if (path_check(buf_bytes(&path)) != 0) continue;
        buf_clear(&text);
        buf_put_text(&text, "deny read ");
        rule_put_path(&text, buf_bytes(&path));
        rule_reader_init(&reader, buf_bytes(&text), BYTES_LIT("web"));
        reader.strict = true;
        tried++;
        wrong += !rule_next(&reader) ||
                 !bytes_equal(buf_bytes(&reader.rule.path), buf_bytes(&path));
        rule_reader_fini(&reader);
    }
    OK(tried > 10000);
    IS(wrong, 0);
    buf_fini(&path);
    buf_fini(&text);
}

static void a_path_in_quotes_is_taken_as_it_is(void)
{
    struct rules *r = rules_of("allow read \"/my \\\"own\\\" # path/*\" only # "
                               "\"really\"\nallow read /a#b\"c # x");

    OK(may(r, "", PERMISSION_READ, "/my \"own\" # path/*"));
    OK(!may(r, "", PERMISSION_READ, "/my \"own\" # path/x"));
    OK(may(r, "", PERMISSION_READ, "/a#b\"c"));
    rules_free(r);
}

static void a_mistake_says_where_and_what(void)
{
    static const struct {
        const char *text, *why;
    } cases[] = {
        { "# rules\n\nallow raed /apps", "line 3: `raed` is not a permission or a recipe" },
        { "permit read /apps",
          "line 1: a rule must begin with allow, deny or like, not with `permit`" },
        { "allow read apps", "the path is missing" },
        { "allow /apps", "the permission is missing" },
        { "allow read", "the path is missing" },
        { "allow", "the path is missing" },
        { "allow read /apps/", "/apps/:" },
        { "allow read /apps/../x", "/apps/../x:" },
        { "allow read /apps/web-*", "* must be a whole path component" },
        { "allow read /apps web", "unexpected `web` after the path" },
        { "allow read /apps only one", "unexpected `one` after the keyword `only`" },
        { "allow read \"/apps", "not closed" },
        { "allow read \"\"", "invalid path" },
        { "allow read /a\001", "invalid path" },
        { "allow read /tidelock/recipes", "may name only the `admin` permission" },
        { "like", "`like` requires a user name" },
        { "like nobody", "line 1: `nobody` is not a user: add it first" },
        { "like web", "a user cannot inherit its own rules" },
        { "like a/b", "is not a valid user name" },
        { "like readers others", "`like` rule takes one user name" },
        { "allow read /\xff", "UTF-8" },
        { "\xff\xfe"
          "a",
          "UTF-16" },
        { "\r\n\rallow", "line 3: " },
        { "deny read /a,/b", "unexpected `,`" },
        { "allow read /a;", "unexpected `;`" },
        { "deny read /a.", "unexpected `.`" },
        { "deny read /a#why", "unexpected `#`" },
        { "deny read /a\\b", "unexpected `\\`" },
        { "deny read /a[12]", "unexpected `[`" },
        { "deny read \"/a,/b\"", "unexpected `,`" },
        { "deny read \"/a /b\"", "unexpected ` `" },
        { "deny read \"/a \"", "unexpected ` `" },
        { "deny read \"/*/a b\"", "not a wildcard inside quotes" },
        { "deny read /${USER}", "unknown variable" },
        { "deny read \"/$user\"", "unknown variable" },
        { "deny read /a\xc2\xa0", "U+00A0" },
        { "deny read /a\xe2\x80\x8b/b", "U+200B" },
        { "deny read \xe2\x80\x9c/a\xe2\x80\x9d", "U+201C" },
        { "# why\xe2\x80\xa8"
          "deny read /a",
          "U+2028" },
        { "allow backup /", "write @ before the name" },
        { "allow @backup /a", "the path in this rule must be /" },
        { "\nlike heir", "line 2: `web` would create an inheritance cycle" },
        { "like orphan", "`removed` is not a user" },
        { "like broken", "(in the rules of broken)" },
    };
    struct buf why = { 0 };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        OK(!rules_check(bytes_str(cases[i].text), BYTES_LIT("web"), &source, &why));
        buf_put_u8(&why, '\0');
        if (strstr((const char *) why.ptr, cases[i].why) == NULL) {
            STR((const char *) why.ptr, cases[i].why);
        }
    }
    buf_fini(&why);
}

static void too_much_is_refused(void)
{
    struct buf text = { 0 }, why = { 0 };

    for (int i = 0; i < RULES_MAX; i++) buf_put(&text, "allow read /a\n", 14);
    OK(rules_check(buf_bytes(&text), BYTES_LIT("web"), &source, &why));
    buf_put(&text, "allow read /a\n", 14);
    OK(!rules_check(buf_bytes(&text), BYTES_LIT("web"), &source, &why));
    while (text.len <= RULES_BYTES_MAX) buf_put_u8(&text, '\n');
    OK(!rules_check(buf_bytes(&text), BYTES_LIT("web"), &source, &why));
    buf_fini(&text);
    buf_fini(&why);
}

/* --- random rules --- */

static void put_path(struct rng *rng, struct buf *b, bool stars)
{
    static const char *const parts[] = { "/a", "/b", "/bb", "/tidelock", "/a-longer-part",
                                         "/*" };
    const uint64_t count = rng_below(rng, 5);

    for (uint64_t i = 0; i < count; i++)
        buf_put_text(b, parts[rng_below(rng, stars ? 6 : 5)]);
    if (count == 0) buf_put_text(b, "/");
}

static void put_rules(struct rng *rng, struct buf *b)
{
    static const char *const words[] = { "read ",  "create ", "write,",   "delete ",
                                         "admin ", "lock ",   "election " };

    for (uint64_t i = rng_below(rng, 20); i > 0; i--) {
        buf_put_text(b, rng_below(rng, 4) == 0 ? "deny " : "allow ");
        for (uint64_t k = 1 + rng_below(rng, 3); k > 0; k--)
            buf_put_text(b, words[rng_below(rng, 7)]);
        put_path(rng, b, true);
        buf_put_text(b, rng_below(rng, 4) == 0 ? " only\n" : "\n");
    }
}

static void both_ways_to_read_rules_agree(void)
{
    struct rng rng;
    struct buf text = { 0 }, path = { 0 };
    int asked = 0, wrong = 0, yes = 0;

    rng_init(&rng, tap_seed(1));
    for (int i = 0; i < 3000; i++) {
        buf_clear(&text);
        put_rules(&rng, &text);
        struct rules *r = rules_new(buf_bytes(&text), BYTES_LIT("web"), &source);
        if (r == NULL) continue;
        for (int k = 0; k < 20; k++) {
            const uint64_t recipe =
                rng_below(&rng, 2) ? 0 : rules_recipe(r, BYTES_LIT("lock"));
            const enum permission right = 1u << rng_below(&rng, PERMISSIONS_COUNT);

            buf_clear(&path);
            put_path(&rng, &path, false);
            const struct bytes why = rules_why(r, recipe, right, buf_bytes(&path));
            const bool allowed = why.ptr != NULL && why.ptr[0] == 'a';
            asked++;
            yes += allowed;
            wrong += allowed != rules_may(r, recipe, right, buf_bytes(&path));
        }
        rules_free(r);
    }
    IS(wrong, 0);
    OK(asked > 10000 && yes > asked / 20);
    buf_fini(&text);
    buf_fini(&path);
}

static void any_bytes_are_rules_or_a_mistake(void)
{
    static const char pieces[] =
        "allow deny like read /a/* \"\\#\r\n${user},only\x01\xc3\xa4/tidelock";
    struct rng rng;
    struct buf text = { 0 }, why = { 0 };
    int good = 0, bad = 0;

    rng_init(&rng, tap_seed(2));
    for (int i = 0; i < 50000; i++) {
        buf_clear(&text);
        for (uint64_t k = rng_below(&rng, 12); k > 0; k--) {
            const size_t from = rng_below(&rng, sizeof pieces - 1);
            const size_t len = rng_below(&rng, sizeof pieces - from);

            buf_put(&text, pieces + from, len > 9 ? 9 : len);
        }
        /* The copy has the exact size, so that a sanitizer detects an overrun. */
        char *copy = mem_alloc(text.len + 1);
        memcpy(copy, text.ptr == NULL ? (const uint8_t *) "" : text.ptr, text.len);
        const struct bytes at = bytes_of(copy, text.len);
        const bool fits = rules_check(at, BYTES_LIT("web"), &source, &why);
        struct rules *r = rules_new(at, BYTES_LIT("web"), &source);
        if (fits) OK(r != NULL);
        OK(fits == (why.len == 0)); /* every rejection has a message */
        good += fits;
        bad += !fits;
        rules_free(r);
        free(copy);
    }
    OK(good > 100 && bad > 100);
    buf_fini(&text);
    buf_fini(&why);
}

static double ns_of(const struct rules *r, const char *path)
{
    struct timespec from, to;
    int yes = 0;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &from);
    for (int i = 0; i < 1000000; i++)
        yes += rules_may(r, 0, PERMISSION_READ, bytes_str(path));
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &to);
    OK(yes == 1000000);
    return ((double) (to.tv_sec - from.tv_sec) * 1e9 +
            (double) (to.tv_nsec - from.tv_nsec)) /
           1e6;
}

/* The bound is loose, to allow for busy machines and sanitizers. The test prints the measured
 * cost. */
static void many_rules_cost_no_more_than_few(void)
{
    struct buf text = { 0 };
    char line[80];

    for (int i = 0; i < 500; i++) {
        snprintf(line, sizeof line, "allow read write /apps/team-%d/service\n", i);
        buf_put_text(&text, line);
    }
    buf_put_u8(&text, '\0');
    struct rules *few = rules_of("allow read /apps/team-7/service"),
                 *many = rules_of((char *) text.ptr);
    const double first = ns_of(few, "/apps/team-7/service/colour");
    const double all = ns_of(many, "/apps/team-7/service/colour");
    printf("# 1 rule %.0f ns, 500 rules %.0f ns\n", first, all);
    OK(all < 20 * first);
    rules_free(few);
    rules_free(many);
    buf_fini(&text);
}

int main(void)
{
    TEST(a_rule_holds_for_its_node_and_all_below);
    TEST(without_a_rule_nothing_is_allowed);
    TEST(what_one_rule_denies_no_other_allows);
    TEST(a_recipe_may_where_a_rule_names_it);
    TEST(what_is_the_servers_takes_admin);
    TEST(inherited_rules_apply_at_any_depth_with_their_denials);
    TEST(denying_admin_takes_away_what_admin_allowed);
    TEST(backup_and_monitor_are_smaller_than_admin);
    TEST(a_stored_rule_for_a_recipe_grants_no_cluster_permission);
    TEST(a_denial_holds_however_the_file_was_saved);
    TEST(stored_rules_that_new_text_may_not_have_keep_their_meaning);
    TEST(any_path_can_be_written_in_a_rule);
    TEST(a_path_in_quotes_is_taken_as_it_is);
    TEST(a_mistake_says_where_and_what);
    TEST(too_much_is_refused);
    TEST(both_ways_to_read_rules_agree);
    TEST(any_bytes_are_rules_or_a_mistake);
    TEST(many_rules_cost_no_more_than_few);
    return tap_done();
}
