/* t_user_rules.c -- how `tidelock user allow` changes the text of a user's rules. */
#include "cli/auth/user_rules.h"
#include "tests/lib/tap.h"

static bool change(const char *text, const char *rule, bool removes, const char *wanted)
{
    struct buf b = { 0 };

    buf_put_bytes_raw(&b, bytes_str(text));
    const bool changed = user_rule_change(&b, bytes_str(rule), removes);

    OK(bytes_equal(buf_bytes(&b), bytes_str(wanted)));
    buf_fini(&b);
    return changed;
}

static void a_rule_comes_last_and_all_else_stays_as_it_was_written(void)
{
    OK(change("", "allow read /a", false, "allow read /a\n"));
    OK(change("# web\n\n  like x", "allow read /a", false,
              "# web\n\n  like x\nallow read /a\n"));
}

static void a_rule_that_is_there_is_not_written_twice(void)
{
    OK(!change("allow  read /a # why\n", "allow read /a", false, "allow  read /a # why\n"));
    OK(!change("allow read,write\t/a\r\n", "allow read write /a", false,
               "allow read,write\t/a\r\n"));
}

static void a_rule_is_found_however_it_is_written(void)
{
    OK(change("allow read /b\nallow read,write /a # why\nlike x", "allow read write /a",
              true, "allow read /b\nlike x"));
    OK(change("allow read \"/a  b\"\n", "allow read \"/a  b\"", true, ""));
    OK(!change("allow read \"/a  b\"\n", "allow read \"/a b\"", true,
               "allow read \"/a  b\"\n"));
    OK(!change("deny read /a\n", "allow read /a", true, "deny read /a\n"));
}

int main(void)
{
    TEST(a_rule_comes_last_and_all_else_stays_as_it_was_written);
    TEST(a_rule_that_is_there_is_not_written_twice);
    TEST(a_rule_is_found_however_it_is_written);
    return tap_done();
}
