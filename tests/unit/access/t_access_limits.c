/* The exact limits, character sets and messages of keys, names and rules. */
#include "core/access/denials.h"
#include "core/access/owner.h"
#include "core/access/principal.h"
#include "core/access/recipe_words.h"
#include "core/access/requirement.h"
#include "core/access/rule_inside.h"
#include "core/access/user_shares.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/tx_rig.h"

static struct buf out;

static void the_longest_key_is_accepted(void)
{
    struct access_key key = { .name = bytes_str(repeated("n", ACCESS_NAME_MAX)),
                              .number = UINT64_MAX };

    buf_clear(&out);
    key_put(&out, &key);
    IS(out.len, KEY_LINE_MAX);
    OK(key_read(buf_bytes(&out), &key));
    buf_put_u8(&out, 'A');
    OK(!key_read(buf_bytes(&out), &key));
    OK(!access_name_fits(bytes_str(repeated("n", ACCESS_NAME_MAX + 1))));
}

static void a_key_record_has_one_text(void)
{
    const char *hash = formatted("hash %s\n", repeated("0a9f", 16));
    const char *texts[] = { "user a\n", "user a\ncert b\nnote c\nuntil 5\n",
                            formatted("user a\n%s", repeated(hash, KEY_HASHES_MAX)) };
    struct key_record r;

    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        OK(key_record_read(bytes_str(texts[i]), &r));
        buf_clear(&out);
        key_record_put(&out, &r);
        BYTES(buf_bytes(&out), texts[i]);
    }
    OK(!key_record_read(bytes_str(formatted("%s%s", texts[2], hash)), &r));
    const char *endings[] = { "0", "000", "A0", "0A", "F0", "0F", "g0", "0g" };
    for (size_t i = 0; i < COUNT_OF(endings); i++)
        OK(!key_record_read(
            bytes_str(formatted("user a\nhash %s%s", repeated("0", 62), endings[i])), &r));
}

static void put_node(const char *path, const char *data)
{
    t.reserved_allowed = true;
    IS(tx_create(&t, bytes_str(path), bytes_str(data), TX_PARENTS, &created), 0);
    keep_tx();
}

static void a_certificate_name_maps_to_one_node_and_one_key(void)
{
    struct access_principal who;

    begin();
    OK(principal_cert_path(&out, BYTES_LIT("a/b%2F")));
    BYTES(buf_bytes(&out), ACCESS_CERTS "/a%2Fb%252F");
    OK(principal_cert_path(&out, bytes_str(repeated("a", KEY_CERT_MAX))));
    OK(!principal_cert_path(&out, bytes_str(repeated("a", KEY_CERT_MAX + 1))));
    OK(!principal_cert_path(&out, BYTES_LIT("")) &&
       !principal_cert_path(&out, BYTES_LIT("..")));
    principal_key_path(&out, 7);
    BYTES(buf_bytes(&out), ACCESS_KEYS "/7");
    put_node(ACCESS_CERTS "/a", "1090");
    put_node(ACCESS_CERTS "/b", "12\n3");
    IS(principal_cert_find(&state.view, BYTES_LIT("a")), 1090);
    IS(principal_cert_find(&state.view, BYTES_LIT("b")), 12);
    OK(principal_find(&state.view, PRINCIPAL_ADMIN, &who));
    STR(who.name, "admin");
    STR(access_mode_name(ACCESS_WATCH), "watch");
    end();
}

static void an_owner_is_a_name_and_the_zxid_of_its_last_change(void)
{
    const char *longest = repeated("r", 80);
    const struct {
        const char *recipe, *name;
        uint64_t since;
    } cases[] = { { "shop", "ann", ZXID },
                  { "free", "", ZXID + 1 },
                  { longest, "(invalid)", ZXID + 2 },
                  { "none", "", 0 },
                  { "", "", 0 },
                  { "..", "", 0 },
                  { repeated("r", 81), "", 0 } };

    begin();
    put_node(RECIPE_OWNERS "/shop", "ann");
    put_node(RECIPE_OWNERS "/free", "");
    put_node(formatted(RECIPE_OWNERS "/%s", longest), "a b");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct recipe_owner owner = { "stale", 1 };

        IS(owner_read(&state.view, bytes_str(cases[i].recipe), &owner),
           cases[i].name[0] != '\0');
        STR(owner.name, cases[i].name);
        IS(owner.since, cases[i].since);
    }
    end();
}

static void an_owned_name_has_the_characters_of_a_recipe_name(void)
{
    for (int c = 1; c < 256; c++) {
        const bool begins = c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        const bool continues = begins || c == '-' || (c >= '0' && c <= '9');

        IS(own_name_is_valid(bytes_str(formatted("%cx", c))), begins);
        IS(own_name_is_valid(bytes_str(formatted("x%cx", c))), continues);
        IS(own_name_is_valid(bytes_str(formatted("${user}%cx", c))), continues);
    }
    OK(own_name_is_valid(bytes_str(repeated("a", 64))));
    OK(!own_name_is_valid(bytes_str(repeated("a", 65))));
    OK(!recipe_word_names(BYTES_LIT("shop."), BYTES_LIT("shop"), BYTES_LIT("")));
}

static void a_message_shows_whole_printable_characters_only(void)
{
    const char *x79 = repeated("x", 79);
    char text[RULE_SHOWN_MAX + 4];

    STR(rule_shown(BYTES_LIT("a b"), text), "a b");
    STR(rule_shown(BYTES_LIT("\x80"), text), "\x80");
    STR(rule_shown(BYTES_LIT("a\tb"), text), "a...");
    STR(rule_shown(bytes_of("a\x80", 1), text), "a");
    STR(rule_shown(bytes_str(formatted("%sy", x79)), text), formatted("%sy", x79));
    STR(rule_shown(bytes_str(formatted("%syz", x79)), text), formatted("%sy...", x79));
    STR(rule_shown(bytes_str(formatted("%s\xc3\xa4", x79)), text), formatted("%s...", x79));
    IS(rule_lookalike(BYTES_LIT("\xc3\xa4")), 0);
    IS(rule_lookalike(BYTES_LIT("\xef\xbc\x9b")), 0xff1b);
}

static bool is_recipe(void *ctx, struct bytes name)
{
    return bytes_equal(name, bytes_str(ctx)) || name.ptr[0] == 'r';
}

/* Every user whose name starts with `u` exists and has no rules. */
static bool text_of(void *ctx, struct bytes user, struct bytes *text)
{
    (void) ctx;
    *text = bytes_equal(user, BYTES_LIT("broken")) ? BYTES_LIT("allow") : BYTES_LIT("");
    return user.ptr[0] == 'u' || text->len > 0;
}

static struct rules_source source = { .ctx = "",
                                      .is_recipe = is_recipe,
                                      .text_of = text_of };

static const char *mistake(const char *text)
{
    buf_put_text(&out, "stale");
    const bool good = rules_check(bytes_str(text), BYTES_LIT("web"), &source, &out);

    IS(good, out.len == 0);
    return as_text(buf_bytes(&out));
}

static void rules_are_accepted_up_to_each_limit(void)
{
    STR(mistake(formatted("allow %s r0 /", repeated("r# ", 59))), "");
    HAS(mistake(formatted("allow %s /", repeated("r# ", 60))),
        "line 1: `r59` cannot be added");
    STR(mistake(repeated("allow read /#\n", RULES_MAX)), "");
    HAS(mistake(repeated("allow read /#\n", RULES_MAX + 1)),
        "`allow read /1000` exceeds the limit");
    STR(mistake(repeated("like u#\n", RULES_INHERITED_MAX)), "");
    HAS(mistake(repeated("like u#\n", RULES_INHERITED_MAX + 1)),
        "line 1001: `u1000` cannot be added");
    STR(mistake(repeated(" ", RULES_BYTES_MAX)), "");
    STR(mistake(repeated(" ", RULES_BYTES_MAX + 1)),
        "the rules of one user must not exceed 64 KiB");
    HAS(mistake(formatted("allow %s /", repeated("x", 81))),
        formatted("`%s` is not", repeated("x", 80)));
}

static void each_mistake_has_its_own_message(void)
{
    static const char *const cases[][2] = {
        { "allow read /a # \v", "U+000B" },
        { "allow read /a # \f", "U+000C" },
        { "allow read /a # \xc2\x85", "U+0085" },
        { "allow read /a\xc2\xa0", "U+00A0" },
        { "allow read /x\xc2\xa0", "U+00A0" },
        { "allow read /ab\xc2\xa0", "U+00A0" },
        { "allow read \"/a\\", "is not closed" },
        { "allow read /$user", "unknown variable" },
        { "allow read \"/a\"b", "unexpected `b` after the path" },
        { "allow read /a/ only", "/a/: " },
        { "allow/a", "not with `allow/a`" },
        { "like broken", " (in the rules of broken)" },
        { "allow backup /", "write @ before the name" },
        { "allow @backup /a", "the path in this rule must be /" },
        { "allow x.f /", "is not a function" },
        { "allow read own /", "`own` is misplaced" },
        { "allow own 1x /", "`1x` is not a recipe name" },
        { "deny own x /", "`own` cannot be used in a deny rule" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) HAS(mistake(cases[i][0]), cases[i][1]);
    LACKS(mistake("allow"), "in the rules of");
    STR(mistake("allow read \"/a\\\xc2\xa0\" # \xc2\xa0"), "");
    STR(mistake("allow read /\"a #\" # \"\nallow read /a#b\nallow read /a/*"), "");
}

static void a_reader_returns_each_rule_without_spaces_or_leftovers(void)
{
    struct rule_reader r;

    rule_reader_init(&r, BYTES_LIT(" \tallow read /a only \nlike b"), BYTES_LIT("web"));
    OK(rule_next(&r) && r.rule.only);
    BYTES(r.rule.text, "allow read /a only");
    OK(rule_next(&r) && !r.rule.only && r.rule.words.len == 0);
    rule_reader_fini(&r);
    buf_put_text(&out, "stale");
    IS(rules_edit(BYTES_LIT(""), BYTES_LIT("like b"), false, &out), RULES_CHANGED);
    BYTES(buf_bytes(&out), "like b\n");
    buf_clear(&out);
    rule_put_pattern(&out, BYTES_LIT("\"/a b\""));
    rule_put_pattern(&out, bytes_of("/a ", 2));
    BYTES(buf_bytes(&out), "\"/a b\"/a");
}

static void cluster_permissions_get_their_at_sign_unless_they_name_a_recipe(void)
{
    static const char *const cases[][3] = {
        { "allow backup,read monitor / # backup", "",
          "allow @backup,read @monitor / # backup" },
        { "allow backup monitor /", "backup", "allow backup @monitor /" },
        { "allow admin /", "", NULL },
        { "allow own backup /", "", NULL },
        { "backup", "", NULL },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct rules_source with = { .ctx = (void *) cases[i][1],
                                           .is_recipe = is_recipe };

        IS(rules_spell_cluster_words(bytes_str(cases[i][0]), &with, &out),
           cases[i][2] != NULL);
        BYTES(buf_bytes(&out), cases[i][2] != NULL ? cases[i][2] : cases[i][0]);
    }
}

static struct rules *rules;

static struct rules *compiled(const char *text)
{
    rules_free(rules);
    return rules = rules_new(bytes_str(text), BYTES_LIT("web"), &source);
}

static void many_similar_paths_stay_apart(void)
{
    compiled(repeated("allow read /long-name-#/same/#\n", 300));
    for (int i = 0; i < 300; i++) {
        OK(rules_may(rules, 0, PERMISSION_READ,
                     bytes_str(formatted("/long-name-%d/same/%d", i, i))));
        OK(!rules_may(rules, 0, PERMISSION_READ,
                      bytes_str(formatted("/long-name-%d/same/%d", i, i + 1))));
        OK(!rules_may(rules, 0, PERMISSION_READ,
                      bytes_str(formatted("/x/long-name-%d/same/%d", i, i))));
    }
    OK(compiled("allow") == NULL);
    OK(rules_are_empty(compiled("like missing\ndeny read /")));
    OK(!rules_are_empty(compiled("allow read /\ndeny read /a")));
}

static void a_rule_for_the_root_only_applies_to_the_root(void)
{
    for (int with_star = 0; with_star <= 1; with_star++) {
        compiled(with_star ? "allow read / only\nallow write /*" : "allow read / only");
        OK(rules_may(rules, 0, PERMISSION_READ, BYTES_LIT("/")));
        OK(!rules_may(rules, 0, PERMISSION_READ, BYTES_LIT("/a")));
        BYTES(rules_why(rules, 0, PERMISSION_READ, BYTES_LIT("/")), "allow read / only");
    }
}

static void only_own_and_admin_on_the_sources_let_a_user_deploy(void)
{
    static const struct {
        const char *text;
        bool some, shop, lists;
    } cases[] = { { "allow own shop /a", true, true, true },
                  { "allow own ${user}* /a", true, false, true },
                  { "allow admin /tidelock", true, true, true },
                  { "allow admin /tidelock/recipes/shop", true, true, true },
                  { "allow own shop /a\ndeny admin /tidelock", true, false, false },
                  { "allow admin /a", false, false, false },
                  { "allow read /", false, false, false },
                  { "deny admin /", false, false, false } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        IS(rules_deploy_some(compiled(cases[i].text)), cases[i].some);
        IS(rules_deploy(rules, BYTES_LIT("shop")), cases[i].shop);
        IS(rules_may(rules, 0, PERMISSION_READ, BYTES_LIT(RECIPE_SOURCES)), cases[i].lists);
        IS(rules_may(rules, 0, PERMISSION_READ, BYTES_LIT(RECIPE_MIGRATIONS)),
           cases[i].lists);
    }
    OK(rules_deploy(compiled("allow own ${user}* /a"), BYTES_LIT("web_a")));
}

static void a_function_may_be_called_unless_it_is_denied_wherever_it_is_allowed(void)
{
    static const struct {
        const char *text;
        bool may;
    } cases[] = { { "allow r /a\ndeny r /a", false },
                  { "allow r /a only\ndeny r /a only", false },
                  { "allow r /a\ndeny r /a only", true },
                  { "allow r /a\ndeny r /a/*", true },
                  { "allow r /a\ndeny r / only", true },
                  { "allow read /a\nallow x.g r2 /b", true },
                  { "allow read /a\nallow x r.g /b", false },
                  { "allow", false } };

    for (size_t i = 0; i < COUNT_OF(cases); i++)
        IS(rules_may_call(compiled(cases[i].text), BYTES_LIT("r"), BYTES_LIT("f"), false),
           cases[i].may);
}

static void the_deciding_rule_is_named(void)
{
    static const char *const cases[][3] = {
        { "allow read /x\nallow read /b/c\nallow read /*/c", "/a/c", "allow read /*/c" },
        { "allow admin /a", "/a", "allow admin /a" },
        { "allow @monitor /", RULES_BACKUP_NODES, "allow @monitor /" },
        { "allow own shop /a", RECIPE_SOURCES "/shop", "allow own shop /a" },
        { "allow own shop /a\nallow admin /", RECIPE_SOURCES "/shop", "allow admin /" },
        { "allow own * /a", "/b", "" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++)
        BYTES(rules_why(compiled(cases[i][0]), 0, PERMISSION_READ, bytes_str(cases[i][1])),
              cases[i][2]);
}

static void a_deny_rule_that_blocks_a_word_is_named(void)
{
    static const char *const cases[][3] = {
        { "read", "/a/b", "deny read /a" },
        { "write", "/a", "" },
        { "r", "/a", "deny read /a" },
        { "r", "/c", "deny r /c" },
        { "read", "/c", "" },
        { "r", "/d", "deny delete /d" },
        { "admin", "/e", "deny admin /e" },
        { "@backup", "/", "deny @backup /" },
        { "@monitor", "/", "" },
        { "read", "/", "" },
        { "admin", "/a", "" },
    };

    compiled("allow read write @monitor /\ndeny read /a\ndeny r /c\ndeny delete /d\ndeny "
             "admin /e\n"
             "deny @backup /");
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        BYTES(requirement_blocked_by(rules, bytes_str(cases[i][0]), bytes_str(cases[i][1])),
              cases[i][2]);
    BYTES(requirement_blocked_by(NULL, BYTES_LIT("read"), BYTES_LIT("/")), "");
    buf_clear(&out);
    requirement_put(&out,
                    requirement_of(PERMISSION_READ, BYTES_LIT(RULES_BACKUP_NODES "/last")));
    BYTES(buf_bytes(&out), "requires the `backup` permission on /");
}

static void a_row_that_is_reused_has_only_its_new_path(void)
{
    struct denials denials = { 0 };

    for (int i = 0; i <= DENIALS_MAX; i++)
        denials_add(&denials, 3, "read", bytes_str(formatted("/%d", i)));
    BYTES(buf_bytes(&denials_next(&denials, NULL)->path), formatted("/%d", DENIALS_MAX));
    denials_fini(&denials);
    denials_fini(&denials);
}

static void a_share_admits_only_what_fits(void)
{
    struct user_shares s = { .max = { [SHARE_WORK] = 50, [SHARE_RATE] = 1 }, .now_ms = 9 };
    const struct user_usage ann = { .link.hash = 1, .name = "ann" };

    OK(share_has_room(NULL, &ann, SHARE_RATE, 2) &&
       share_has_room(&s, NULL, SHARE_RATE, 2));
    OK(!share_admit(&s, &ann, SHARE_RATE, 2, NULL));
    IS(s.hits[SHARE_RATE].at_ms, 9);
    STR(s.hits[SHARE_RATE].user, "ann");
}

static void a_quote_counts_only_at_the_start_of_a_word_or_a_name(void)
{
    static const char *const cases[][2] = {
        { "like a\"b # c", "like a\"b" },
        { "like a/\"b # c\" # d", "like a/\"b # c\"" },
        { "like \"a\\\" # b\" # c", "like \"a\\\" # b\"" },
        { "like a\\ # b", "like a\\" },
        { "like a,# b", "like a," },
    };
    struct rule_reader r;

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        rule_reader_init(&r, bytes_str(cases[i][0]), BYTES_LIT("web"));
        (void) rule_next(&r);
        BYTES(r.rule.text, cases[i][1]);
        rule_reader_fini(&r);
    }
}

static void a_reader_stops_at_its_first_mistake_and_reads_nothing_after_its_text(void)
{
    static const struct bytes texts[] = { BYTES_LIT("alow read /\nallow read /"),
                                          BYTES_LIT("allow read /a\0b"),
                                          BYTES_LIT("allow read /a # \xe2\x80\xa9") };
    struct rule_reader r;
    char text[RULE_SHOWN_MAX + 4];

    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        rule_reader_init(&r, texts[i], BYTES_LIT("web"));
        r.strict = true;
        OK(!rule_next(&r) && !rule_next(&r));
        HAS(r.mistake, i == 0 ? "alow" : i == 1 ? "UTF-8" : "U+2029");
        rule_reader_fini(&r);
    }
    rule_reader_init(&r, bytes_of("allow read #", 11), BYTES_LIT("web"));
    OK(!rule_next(&r));
    HAS(r.mistake, "path is missing");
    rule_reader_fini(&r);
    STR(rule_shown(BYTES_LIT("a\x7f"), text), "a...");
    STR(rule_shown(bytes_of("ab", 1), text), "a");
    STR(right_name(0), "");
    OK(!access_name_fits(BYTES_LIT("a\0b")));
}

static void a_secret_or_a_number_with_a_stray_byte_is_no_key(void)
{
    struct access_key key = { .name = BYTES_LIT("a"), .number = 3 };

    buf_clear(&out);
    key_put(&out, &key);
    out.ptr[10] = '\0';
    OK(!key_read(buf_bytes(&out), &key));
    OK(!key_read(bytes_str(formatted("a.18446744073709551619.%s", repeated("A", 43))),
                 &key));
    OK(!key_read(bytes_str(formatted("a.184467440737095516130.%s", repeated("A", 43))),
                 &key));
}

int main(void)
{
    TEST(the_longest_key_is_accepted);
    TEST(a_key_record_has_one_text);
    TEST(a_certificate_name_maps_to_one_node_and_one_key);
    TEST(an_owner_is_a_name_and_the_zxid_of_its_last_change);
    TEST(an_owned_name_has_the_characters_of_a_recipe_name);
    TEST(a_message_shows_whole_printable_characters_only);
    TEST(rules_are_accepted_up_to_each_limit);
    TEST(each_mistake_has_its_own_message);
    TEST(a_reader_returns_each_rule_without_spaces_or_leftovers);
    TEST(cluster_permissions_get_their_at_sign_unless_they_name_a_recipe);
    TEST(many_similar_paths_stay_apart);
    TEST(a_rule_for_the_root_only_applies_to_the_root);
    TEST(only_own_and_admin_on_the_sources_let_a_user_deploy);
    TEST(a_function_may_be_called_unless_it_is_denied_wherever_it_is_allowed);
    TEST(the_deciding_rule_is_named);
    TEST(a_deny_rule_that_blocks_a_word_is_named);
    TEST(a_row_that_is_reused_has_only_its_new_path);
    TEST(a_share_admits_only_what_fits);
    TEST(a_quote_counts_only_at_the_start_of_a_word_or_a_name);
    TEST(a_reader_stops_at_its_first_mistake_and_reads_nothing_after_its_text);
    TEST(a_secret_or_a_number_with_a_stray_byte_is_no_key);
    rules_free(rules);
    buf_fini(&out);
    buf_fini(&created);
    return tap_done();
}
