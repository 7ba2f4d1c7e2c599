/* t_columns.c -- names side by side, as `tidelock ls` prints them in a terminal.
 *
 * Method: examples, then random lists (SEED) at random widths. Each name must appear once, and
 * no line may be too long. */
#include "cli/common/columns.h"
#include "core/base/rng.h"
#include "tests/lib/tap.h"

static struct buf out;

static const char *columns(const char *words, unsigned width)
{
    struct buf names = { 0 };

    buf_clear(&out);
    while (*words != '\0') {
        const size_t len = strcspn(words, " ");

        buf_put_bytes(&names, bytes_of(words, len));
        words += len + (words[len] == ' ');
    }
    columns_put(&out, buf_bytes(&names), width);
    buf_put_u8(&out, '\0');
    buf_fini(&names);
    return (const char *) out.ptr;
}

static void names_are_read_downwards(void)
{
    STR(columns("a b c d e", 7), "a  c  e\nb  d\n");
    STR(columns("a b c d e", 100), "a  b  c  d  e\n");
    STR(columns("long b c d", 9), "long  c\nb     d\n");
}

static void what_does_not_fit_has_a_line_each(void)
{
    STR(columns("a b c", 1), "a\nb\nc\n");
    STR(columns("much-too-long b", 5), "much-too-long\nb\n");
    STR(columns("", 80), "");
}

static void width_is_counted_in_characters(void)
{
    STR(columns("\xc3\xa4\xc3\xa4 b c d", 8), "\xc3\xa4\xc3\xa4  c\nb   d\n");
}

static void control_characters_are_shown(void)
{
    STR(columns("a\x1b[1m", 80), "a\\x1b[1m\n");
}

static size_t longest_line(const char *text)
{
    size_t longest = 0;

    while (*text != '\0') {
        const size_t len = strcspn(text, "\n");

        if (len > longest) longest = len;
        text += len + 1;
    }
    return longest;
}

static void each_name_stands_once_in_lines_that_fit(void)
{
    unsigned missing = 0, too_long = 0;
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 500; round++) {
        const unsigned count = (unsigned) rng_below(&rng, 300);
        const unsigned width = 12 + (unsigned) rng_below(&rng, 200);
        struct buf names = { 0 };
        char name[32];

        for (unsigned i = 0; i < count; i++) {
            snprintf(name, sizeof name, "%.*s%u.", (int) rng_below(&rng, 7), "xxxxxxxx", i);
            buf_put_bytes(&names, bytes_str(name));
        }
        buf_clear(&out);
        columns_put(&out, buf_bytes(&names), width);
        buf_put_u8(&out, '\0');
        struct reader r = reader_of(buf_bytes(&names));

        while (reader_left(&r) > 0) {
            const struct bytes one = read_bytes(&r, names.len);
            const char *at = memmem(out.ptr, out.len, one.ptr, one.len);

            missing += at == NULL;
        }
        too_long += longest_line((const char *) out.ptr) > width;
        buf_fini(&names);
    }
    IS(missing, 0);
    IS(too_long, 0);
}

int main(void)
{
    TEST(names_are_read_downwards);
    TEST(what_does_not_fit_has_a_line_each);
    TEST(width_is_counted_in_characters);
    TEST(control_characters_are_shown);
    TEST(each_name_stands_once_in_lines_that_fit);
    buf_fini(&out);
    return tap_done();
}
