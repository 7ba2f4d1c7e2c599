/* t_text.c -- lines, settings and escapes, as people and their editors write them. */
#include "core/base/escape.h"
#include "core/base/rng.h"
#include "core/base/setting.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "tests/lib/tap.h"

#define BOM  "\xef\xbb\xbf"
#define NBSP "\xc2\xa0"

static bool equals(struct bytes got, const char *wanted)
{
    return bytes_equal(got, bytes_str(wanted));
}

static void every_line_ending_and_byte_order_mark_gives_the_same_lines(void)
{
    struct bytes rest = BYTES_LIT(BOM "one\r\ntwo\r" BOM "three\n\nfive");
    const char *const lines[] = { "one", "two", "three", "", "five" };

    for (size_t i = 0; i < 5; i++) OK(equals(text_line(&rest), lines[i]));
    IS(rest.len, 0);
}

static void a_line_of_any_length_ends_at_its_first_line_ending(void)
{
    static const char *const endings[] = { "\n\r", "\rx\n", "" };
    char text[400];

    for (size_t len = 1; len < 390; len++) {
        for (size_t i = 0; i < 3; i++) {
            memset(text, 'x', len);
            memcpy(text + len, endings[i], strlen(endings[i]) + 1);
            struct bytes rest = bytes_str(text);

            IS(text_line(&rest).len, len);
        }
    }
}

static void trimming_removes_no_part_of_a_character(void)
{
    OK(equals(text_trim(BYTES_LIT(NBSP "\t x y " NBSP "\r\n")), "x y"));
    OK(equals(text_trim(BYTES_LIT("voil\xc3\xa0")), "voil\xc3\xa0"));
}

static void a_setting_may_have_quotes_comments_and_capitals(void)
{
    const char *const lines[] = {
        "tls-peers=a",        "  TLS_Peers = a  ",
        "tls-peers = 'a'",    "tls-peers = \"a\" # b",
        "tls-peers = a\t# b", "tls-peers" NBSP "=" NBSP "a" NBSP "#"
    };
    struct setting s;

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        OK(setting_read(bytes_str(lines[i]), &s) == NULL);
        STR(s.key, "tls-peers");
        OK(equals(s.value, "a"));
    }
    OK(setting_read(BYTES_LIT(" ; a = b"), &s) == NULL && s.value.ptr == NULL);
    OK(setting_read(BYTES_LIT("a = b#c"), &s) == NULL && equals(s.value, "b#c"));
    OK(setting_read(BYTES_LIT("a = b ; c"), &s) != NULL);
    OK(setting_read(BYTES_LIT("a = \""), &s) != NULL);
}

static void control_characters_and_invalid_bytes_are_escaped(void)
{
    /* The bytes of U+202E are written apart, because compilers warn about the character. */
    const uint8_t text[] = {
        0x1b, '\n', 0xc2, 0x9b, 0x9b, 0xe2, 0x80, 0xae, 0xc3, 0xbc, 0
    };

    STR(escape_text(bytes_of(text, sizeof text)).text,
        "\\x1b\\n\\u009b\\x9b\\u202e\xc3\xbc\\x00");
}

static void a_document_keeps_its_layout_but_cannot_overwrite_a_line(void)
{
    struct buf out = { 0 };

    escape_put_lines(&out, BYTES_LIT("a\tb" NBSP "\r\nc\rd\x1b\n"));
    OK(equals(buf_bytes(&out), "a\tb" NBSP "\r\nc\\rd\\x1b\n"));
    buf_fini(&out);
}

static bool is_harmless(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < ' ' || text.ptr[i] == 0x7f) return false;
        if (text.ptr[i] == 0xc2 && i + 1 < text.len && text.ptr[i + 1] < 0xa0) return false;
    }
    return utf8_is_text(text);
}

static void random_lines_are_parsed_within_their_bounds_and_escaped_completely(void)
{
    static const char signs[] = "a= \t\"'#;/\x1b\xc2\xa0\x9b\xe2\x80\x98";
    struct rng rng;
    unsigned wrong = 0;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 20000; round++) {
        uint8_t line[120];
        const size_t len = rng_below(&rng, round % 8 == 0 ? sizeof line : 12);
        struct setting s;

        for (size_t i = 0; i < len; i++)
            line[i] = (uint8_t) signs[rng_below(&rng, sizeof signs)];
        if (setting_read(bytes_of(line, len), &s) == NULL && s.value.ptr != NULL) {
            wrong += s.value.ptr <= line || s.value.ptr + s.value.len > line + len;
        }
        wrong += !is_harmless(bytes_str(escape_text(bytes_of(line, len)).text));
    }
    IS(wrong, 0);
}

int main(void)
{
    TEST(every_line_ending_and_byte_order_mark_gives_the_same_lines);
    TEST(a_line_of_any_length_ends_at_its_first_line_ending);
    TEST(trimming_removes_no_part_of_a_character);
    TEST(a_setting_may_have_quotes_comments_and_capitals);
    TEST(control_characters_and_invalid_bytes_are_escaped);
    TEST(a_document_keeps_its_layout_but_cannot_overwrite_a_line);
    TEST(random_lines_are_parsed_within_their_bounds_and_escaped_completely);
    return tap_done();
}
