/* t_rule_edit.c -- how `user allow`, `user deny` and `user like` change a user's rules. */
#include "core/access/rule.h"
#include "tests/lib/tap.h"

static void edit(const char *text, const char *rule, bool removes,
                 enum rules_edit_result result, const char *wanted)
{
    struct buf out = { 0 };

    IS(rules_edit(bytes_str(text), bytes_str(rule), removes, &out), result);
    buf_put_u8(&out, '\0');
    if (wanted != NULL) STR((const char *) out.ptr, wanted);
    buf_fini(&out);
}

static void a_new_rule_comes_last_and_other_lines_are_kept(void)
{
    edit("", "allow read /a", false, RULES_CHANGED, "allow read /a\n");
    edit("\xef\xbb\xbf# web\r\r  like x\r\nnonsense", "deny read /a", false, RULES_CHANGED,
         "# web\n\n  like x\nnonsense\ndeny read /a\n");
    edit("allow read /a only", "allow read /a", false, RULES_CHANGED, NULL);
}

static void an_existing_rule_is_not_added_again(void)
{
    edit("allow  read /a # why\n", "allow read /a", false, RULES_UNCHANGED, NULL);
    edit("allow write,read\t\"/a\"\r\n", "allow read write /a", false, RULES_UNCHANGED,
         NULL);
    edit("like x", "like x", false, RULES_UNCHANGED, NULL);
}

static void permissions_are_removed_singly_and_in_any_order(void)
{
    const char *text = "allow read,create,write /a # why\nlike x\nallow write /a\n";

    edit(text, "allow write read create /a", true, RULES_CHANGED, "like x\n");
    edit(text, "allow write /a", true, RULES_CHANGED,
         "allow read create /a # why\nlike x\n");
    edit("like x # why\nlike y", "like x", true, RULES_CHANGED, "like y\n");
    edit("deny read /a;\n", "deny read /a;", true, RULES_CHANGED, "");
}

static void only_a_rule_of_the_same_kind_and_path_is_removed(void)
{
    edit("deny read /a", "allow read /a", true, RULES_NOT_FOUND, NULL);
    edit("allow read /a", "allow read write /a", true, RULES_NOT_FOUND, NULL);
    edit("allow read \"/a  b\"", "allow read \"/a b\"", true, RULES_NOT_FOUND, NULL);
    edit("allow read /*", "allow read \"/*\"", true, RULES_NOT_FOUND, NULL);
}

static void an_invalid_rule_is_explained(void)
{
    edit("", "allow read /a\rallow admin /", false, RULES_INVALID,
         "a rule must be a single line");
    edit("", "like", false, RULES_INVALID,
         "the keyword `like` requires a user name: write `like USER`");
    edit("", "deny read /a;", false, RULES_INVALID, NULL);
}

static void a_typed_path_keeps_its_wildcards(void)
{
    struct buf out = { 0 };

    rule_put_pattern(&out, BYTES_LIT("/*/my \"x\"/${user}"));
    OK(bytes_equal(buf_bytes(&out), BYTES_LIT("/*/\"my \\\"x\\\"\"/${user}")));
    buf_fini(&out);
}

int main(void)
{
    TEST(a_new_rule_comes_last_and_other_lines_are_kept);
    TEST(an_existing_rule_is_not_added_again);
    TEST(permissions_are_removed_singly_and_in_any_order);
    TEST(only_a_rule_of_the_same_kind_and_path_is_removed);
    TEST(an_invalid_rule_is_explained);
    TEST(a_typed_path_keeps_its_wildcards);
    return tap_done();
}
