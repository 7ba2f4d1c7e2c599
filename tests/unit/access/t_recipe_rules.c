/* Rules that name functions, and `own` rules. */
#include "core/access/rules.h"

#include "tests/lib/tap.h"

static struct rules *rules;

static bool text_of(void *ctx, struct bytes user, struct bytes *text)
{
    (void) ctx;
    *text = BYTES_LIT("allow own ${user}_* /apps/${user}\n");
    return bytes_equal(user, BYTES_LIT("teams"));
}

static bool is_recipe(void *ctx, struct bytes name)
{
    (void) ctx;
    return !bytes_equal(name, BYTES_LIT("own")) &&
           !bytes_equal(name, BYTES_LIT("shop.typo"));
}

static bool rejected(const char *text, const char *reason)
{
    const struct rules_source source = { .is_recipe = is_recipe, .text_of = text_of };
    struct buf why = { 0 };
    const bool good = rules_check(bytes_str(text), BYTES_LIT("pay"), &source, &why);

    buf_put_u8(&why, '\0');
    const bool found = !good && strstr((const char *) why.ptr, reason) != NULL;

    buf_fini(&why);
    return found;
}

static void use(const char *text)
{
    rules_free(rules);
    OK(!rejected(text, ""));
    rules = rules_new(bytes_str(text), BYTES_LIT("pay"),
                      &(struct rules_source){ .text_of = text_of });
}

static bool may(enum permission right, const char *path)
{
    return rules_may(rules, 0, right, bytes_str(path));
}

static bool writes(const char *recipe, const char *function, const char *path)
{
    return rules_may(rules, rules_function(rules, bytes_str(recipe), bytes_str(function)),
                     PERMISSION_WRITE, bytes_str(path));
}

static bool calls(const char *recipe, const char *function, bool has_owner)
{
    return rules_may_call(rules, bytes_str(recipe), bytes_str(function), has_owner);
}

static bool deploys(const char *recipe)
{
    return rules_deploy(rules, bytes_str(recipe));
}

static void a_rule_can_name_one_function(void)
{
    use("allow shop.browse shop:rate /shop\nallow read /news");
    OK(writes("shop", "browse", "/shop/a") && writes("shop", "rate", "/shop/a"));
    OK(!writes("shop", "buy", "/shop/a") && !writes("shop", "browse", "/news"));
    OK(!writes("shop", "brows", "/shop/a") && !writes("sho", "browse", "/shop/a"));
    OK(calls("shop", "browse", true) && !calls("shop", "buy", false));
}

static void denials_of_single_depths_leave_a_recipe_callable_at_the_others(void)
{
    use("allow shop /a\ndeny shop /a only\ndeny shop /a/* only");
    OK(calls("shop", "buy", true));
    use("allow shop /a\ndeny shop /a only\ndeny shop /a/* only\ndeny shop /a/*/*/*");
    OK(calls("shop", "buy", true));
    use("allow shop /a\ndeny shop /a only\ndeny shop /a/* only\ndeny shop /a/*/*");
    OK(!calls("shop", "buy", true));
}

static void a_function_that_is_denied_wherever_it_is_allowed_does_not_run(void)
{
    use("allow shop /shop\ndeny shop.refund /\ndeny shop.buy /shop/closed\n"
        "deny shop.rate /shop only");
    OK(!calls("shop", "refund", false));
    OK(calls("shop", "buy", false) && calls("shop", "rate", false));
    OK(writes("shop", "buy", "/shop/a") && !writes("shop", "buy", "/shop/closed"));
    OK(writes("shop", "browse", "/shop/closed"));
}

static void permissions_on_nodes_are_enough_only_for_recipes_without_an_owner(void)
{
    use("allow read write /shop");
    OK(calls("shop", "buy", false) && !calls("shop", "buy", true));
    use("allow other /shop");
    OK(!calls("shop", "buy", false));
}

static void lock_covers_limited_and_shared_locks_and_nothing_else_of_their_recipes(void)
{
    use("allow lock /locks\ndeny lock /locks/db");
    OK(writes("semaphore", "acquire", "/locks/a") && writes("rwlock", "read", "/locks/a"));
    OK(!writes("semaphore", "acquire", "/locks/db") && !writes("rwlock", "write", "/else"));
    OK(!calls("semaphore", "resize", false));
}

static void own_names_recipes_by_name_or_prefix(void)
{
    use("allow own mail_*, ledger /apps/mail\nlike teams\n"
        "deny admin /tidelock/recipes/mail_root");
    OK(deploys("mail_out") && deploys("ledger") && deploys("pay_in"));
    OK(!deploys("mail") && !deploys("ledger2") && !deploys("web_in") &&
       !deploys("mail_root"));
    OK(may(PERMISSION_DELETE, "/apps/mail/a") && may(PERMISSION_READ, "/apps/pay"));
    OK(!may(PERMISSION_ADMIN, "/apps/mail") && !may(PERMISSION_READ, "/apps"));
}

static void an_owner_writes_its_sources_and_only_reads_their_records(void)
{
    use("allow own mail /apps/mail");
    OK(may(PERMISSION_WRITE, "/tidelock/recipes/mail"));
    OK(may(PERMISSION_READ, "/tidelock/recipes"));
    OK(may(PERMISSION_READ, "/tidelock/history/mail/1"));
    OK(may(PERMISSION_READ, "/tidelock/migrations/mail.failed"));
    OK(!may(PERMISSION_ADMIN, "/tidelock/recipes/mail"));
    OK(!may(PERMISSION_DELETE, "/tidelock/recipes"));
    OK(!may(PERMISSION_CREATE, "/tidelock/recipes/mail/child"));
    OK(!may(PERMISSION_CREATE, "/tidelock/recipes/mail.x"));
    OK(!may(PERMISSION_WRITE, "/tidelock/history/mail/1"));
    OK(!may(PERMISSION_WRITE, "/tidelock/owners/mail"));
    OK(!may(PERMISSION_READ, "/tidelock/migrations/mail/0000000001"));
    OK(!may(PERMISSION_READ, "/tidelock/recipes/other"));
    OK(!may(PERMISSION_READ, "/tidelock/access/users/mail"));
    OK(rules_hide(rules, 0, BYTES_LIT("/tidelock/recipes/other")));
    OK(!rules_hide(rules, 0, BYTES_LIT("/tidelock/recipes/mail")));
}

static void no_own_rule_covers_the_timers_of_a_built_in_recipe(void)
{
    use("allow own re* /apps/re");
    OK(!may(PERMISSION_READ, "/tidelock/later/registry"));
    OK(!may(PERMISSION_DELETE, "/tidelock/later/registry.retry/1"));
    OK(may(PERMISSION_DELETE, "/tidelock/later/registry2/1"));
}

static void rules_that_would_not_do_what_they_say_are_rejected(void)
{
    OK(rejected("allow own /apps", "has no recipe names after it"));
    OK(rejected("allow read own mail /apps", "`own` is misplaced"));
    OK(rejected("allow own mail read /apps", "a separate rule"));
    OK(rejected("allow own *_mail /apps", "a prefix such as"));
    OK(rejected("allow own mail /tidelock", "reserved"));
    OK(rejected("deny own mail /apps", "cannot be used in a deny rule"));
    OK(rejected("deny shop.typo /shop", "is not a function"));
}

static void removing_one_name_leaves_an_own_rule_with_the_others(void)
{
    const struct bytes text = BYTES_LIT("allow own a b /p\nallow a /p\n");
    struct buf out = { 0 };

    IS(rules_edit(text, BYTES_LIT("allow own a /p"), true, &out), RULES_CHANGED);
    buf_put_u8(&out, '\0');
    use((const char *) out.ptr);
    OK(!deploys("a") && deploys("b") && calls("a", "f", true));
    IS(rules_edit(text, BYTES_LIT("allow b /p"), true, &out), RULES_NOT_FOUND);
    buf_fini(&out);
}

int main(void)
{
    TEST(a_rule_can_name_one_function);
    TEST(denials_of_single_depths_leave_a_recipe_callable_at_the_others);
    TEST(a_function_that_is_denied_wherever_it_is_allowed_does_not_run);
    TEST(permissions_on_nodes_are_enough_only_for_recipes_without_an_owner);
    TEST(lock_covers_limited_and_shared_locks_and_nothing_else_of_their_recipes);
    TEST(own_names_recipes_by_name_or_prefix);
    TEST(an_owner_writes_its_sources_and_only_reads_their_records);
    TEST(no_own_rule_covers_the_timers_of_a_built_in_recipe);
    TEST(rules_that_would_not_do_what_they_say_are_rejected);
    TEST(removing_one_name_leaves_an_own_rule_with_the_others);
    rules_free(rules);
    return tap_done();
}
