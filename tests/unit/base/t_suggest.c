/* t_suggest.c -- suggestions for misspelled words (suggest.h), and the escaping of user input
 * in messages (escape.h). */
#include "core/base/suggest.h"
#include "core/base/escape.h"
#include "tests/lib/tap.h"

static const char *const known[] = { "create", "get", "set", "delete", "members", "id" };

static const char *meant(const char *given)
{
    struct suggest n = suggest_of(given);

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) suggest_try(&n, known[i]);
    return n.word == NULL ? "" : n.word;
}

static void a_slip_a_swap_and_a_beginning_are_understood(void)
{
    STR(meant("creat"), "create");
    STR(meant("craete"), "create");
    STR(meant("CREATE"), "create");
    STR(meant("mmbers"), "members");
    STR(meant("membrrs"), "members");
    STR(meant("mem"), "members");
    STR(meant("gte"), "get");
    STR(meant("ids"), "id");
}

static void what_is_far_from_all_words_is_left_alone(void)
{
    char longest[200];

    STR(meant("frobnicate"), "");
    STR(meant("x"), "");
    STR(meant(""), "");
    STR(meant("gxx"), "");
    memset(longest, 'g', sizeof longest - 1);
    longest[sizeof longest - 1] = '\0';
    STR(meant(longest), "");
}

static void control_and_invisible_characters_are_spelt_out(void)
{
    STR(escape_text(BYTES_LIT("a\n\r\t\x1b[1m\x7f\0b")).text,
        "a\\n\\r\\t\\x1b[1m\\x7f\\x00b");
    STR(escape_text(BYTES_LIT("\xef\xbb\xbfid\xc2\xa0= \xc3\xa9")).text,
        "\\ufeffid\\u00a0= \xc3\xa9");
    STR(escape_text(BYTES_LIT("")).text, "");
}

static void what_is_cut_ends_with_a_whole_character_and_dots(void)
{
    for (size_t shift = 0; shift < 4; shift++) {
        struct buf text = { 0 };

        for (size_t i = 0; i < shift; i++) buf_put_u8(&text, 'a');
        for (int i = 0; i < 200; i++) buf_put(&text, "\xe2\x82\xac", 3);
        const struct escaped_text v = escape_text(buf_bytes(&text));
        const size_t len = strlen(v.text);

        OK(len > ESCAPE_MAX / 2 && len < ESCAPE_MAX);
        STR(v.text + len - 3, "...");
        IS((len - 3 - shift) % 3, 0);
        buf_fini(&text);
    }
}

int main(void)
{
    TEST(a_slip_a_swap_and_a_beginning_are_understood);
    TEST(what_is_far_from_all_words_is_left_alone);
    TEST(control_and_invisible_characters_are_spelt_out);
    TEST(what_is_cut_ends_with_a_whole_character_and_dots);
    return tap_done();
}
