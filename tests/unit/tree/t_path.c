/* t_path.c -- what is a path and what is not, one rule a test. Method: hand-made paths. */
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/base/rng.h"
#include "core/base/utf8.h"
#include "core/tree/path.h"
#include "tests/lib/tap.h"

static int check(const char *path)
{
    return path_check(bytes_str(path));
}

static const char *text(struct bytes s)
{
    static char room[64];

    snprintf(room, sizeof room, "%.*s", (int) s.len, (const char *) s.ptr);
    return room;
}

static void the_root_and_plain_paths_are_legal(void)
{
    IS(check("/"), 0);
    IS(check("/a"), 0);
    IS(check("/a/b-1/c_2"), 0);
    IS(check("/.a/..b/c./..."), 0);
}

static void a_path_starts_with_a_slash(void)
{
    IS(check(""), ERR_BAD_PATH);
    IS(check("a"), ERR_BAD_PATH);
    IS(path_check((struct bytes){ 0 }), ERR_BAD_PATH);
}

static void a_path_has_no_empty_part(void)
{
    IS(check("//"), ERR_BAD_PATH);
    IS(check("//a"), ERR_BAD_PATH);
    IS(check("/a//b"), ERR_BAD_PATH);
    IS(check("/a/"), ERR_BAD_PATH);
}

static void a_path_has_no_dot_parts(void)
{
    IS(check("/."), ERR_BAD_PATH);
    IS(check("/.."), ERR_BAD_PATH);
    IS(check("/a/./b"), ERR_BAD_PATH);
    IS(check("/a/../b"), ERR_BAD_PATH);
}

static void a_path_is_bounded(void)
{
    char path[PATH_BYTES_MAX + 1];

    memset(path, 'a', sizeof path);
    path[0] = '/';
    IS(path_check(bytes_of(path, PATH_BYTES_MAX)), 0);
    IS(path_check(bytes_of(path, PATH_BYTES_MAX + 1)), ERR_TOO_LARGE);
}

static void a_long_path_is_bounded_in_length_and_depth(void)
{
    char path[LONG_PATH_BYTES_MAX + 1] = "";
    const struct bytes longest = bytes_of(path, LONG_PATH_BYTES_MAX);

    memset(path, 'a', sizeof path);
    IS(path_check_long(longest), ERR_BAD_PATH);
    for (size_t i = 0; i < PATH_DEPTH_MAX; i++) path[2 * i] = '/';
    IS(path_check_long(longest), 0);
    IS(path_check_long(bytes_of(path, sizeof path)), ERR_TOO_LARGE);
    path[2000] = '/';
    IS(path_check_long(longest), ERR_TOO_LARGE);
    path[2000] = '\n';
    IS(path_check_long(longest), ERR_TOO_LARGE);
    path[2000] = 'a';
    memcpy(path, "/tidelock/a", 11);
    IS(path_check_long(longest), ERR_TOO_LARGE);
}

static void the_characters_that_zookeeper_forbids_are_refused(void)
{
    IS(path_check(BYTES_LIT("/a\0b")), ERR_BAD_PATH);
    IS(check("/\x1f"), ERR_BAD_PATH);
    IS(check("/ "), 0);
    IS(check("/~"), 0);
    IS(check("/\x7f"), ERR_BAD_PATH);
    IS(check("/\xc2\x9f"), ERR_BAD_PATH);     /* U+009F */
    IS(check("/\xc2\xa0"), 0);                /* U+00A0 */
    IS(check("/\xed\x9f\xbf"), 0);            /* U+D7FF */
    IS(check("/\xee\x80\x80"), ERR_BAD_PATH); /* U+E000 */
    IS(check("/\xef\xa3\xbf"), ERR_BAD_PATH); /* U+F8FF */
    IS(check("/\xef\xa4\x80"), 0);            /* U+F900 */
    IS(check("/\xef\xbf\xaf"), 0);            /* U+FFEF */
    IS(check("/\xef\xbf\xb0"), ERR_BAD_PATH); /* U+FFF0 */
    IS(check("/\xef\xbf\xbf"), ERR_BAD_PATH); /* U+FFFF */
}

/* Wherever it stands: several bytes are looked at at a time. Those of a character that is
 * more than one byte are none by themselves. */
static void a_byte_is_legal_or_not_wherever_it_stands(void)
{
    char path[27];

    for (size_t len = 2; len <= sizeof path; len++) {
        for (size_t at = 1; at < len; at++) {
            for (int byte = 0; byte < 256; byte++) {
                const bool plain = byte >= 0x20 && byte < 0x7f;

                memset(path, 'a', sizeof path);
                path[0] = '/';
                path[at] = (char) byte;
                if (byte == '/' || (byte == '.' && len == 2)) continue;
                if ((path_check(bytes_of(path, len)) == 0) == plain) continue;
                IS(byte, -1);
            }
        }
    }
    OK(path_check(BYTES_LIT("/aaaaaaa\xc3\xa9")) == 0);
    OK(path_check(BYTES_LIT("/\xc3\xa9" "aaaaaaaaaaaaaaaaaaaaa")) == 0);
}

/* Part by part, as the rule reads. */
static bool has_legal_parts(const char *path)
{
    while (*path == '/') {
        const size_t len = strcspn(++path, "/");

        if (len == 0 || strspn(path, ".") == len) {
            if (len < 3) return false;
        }
        path += len;
    }
    return true;
}

/* Several bytes are looked at at a time, and a part may begin in one look and end in another. */
static void parts_are_judged_wherever_they_stand(void)
{
    char path[32] = "/";
    struct rng rng;
    int wrong = 0;

    rng_init(&rng, tap_seed(20261224));
    for (int i = 0; i < 300000; i++) {
        const size_t len = 2 + (size_t) rng_below(&rng, 29);

        for (size_t at = 1; at < len; at++) path[at] = "/..aaaaa"[rng_below(&rng, 8)];
        path[len] = 0;
        if ((path_check(bytes_of(path, len)) == 0) == has_legal_parts(path)) continue;
        printf("# %s\n", path);
        wrong++;
    }
    IS(wrong, 0);
}

static void what_is_wrong_with_a_path_is_named(void)
{
    STR(path_mistake(BYTES_LIT("/a")), "");
    STR(path_mistake(BYTES_LIT("")), "the path is empty; the root is /");
    STR(path_mistake(BYTES_LIT("a")), "the path does not start with /");
    STR(path_mistake(BYTES_LIT("/a/")), "the path ends with /");
    STR(path_mistake(BYTES_LIT("/a//")), "the path has an empty component (//)");
    STR(path_mistake(BYTES_LIT("/a/../b")), "the path has a . or .. component");
    STR(path_mistake(BYTES_LIT("/a\n")), "the path has a control character");
    STR(path_mistake(BYTES_LIT("/a\0")), "the path has a control character");
    STR(path_mistake(BYTES_LIT("/plain/\xc2\x85")), "the path has a control character");
    STR(path_mistake(BYTES_LIT("/a\xff")), "the path is not valid UTF-8 text");
    STR(path_mistake(BYTES_LIT("/\xed\xa0\x80")), "the path is not valid UTF-8 text");
    STR(path_mistake(BYTES_LIT("/\xee\x80\x80")),
        "the path contains a forbidden character in the range U+E000 to U+F8FF or U+FFF0 "
        "to U+FFFF");
}

static void a_path_is_valid_utf8(void)
{
    IS(check("/\xc3\xa9t\xc3\xa9"), 0);
    IS(check("/\xf0\x9f\x94\x92"), 0); /* U+1F512 */
    IS(check("/\x80"), ERR_BAD_PATH);
    IS(check("/\xc3"), ERR_BAD_PATH);             /* cut off */
    IS(check("/\xc3/a"), ERR_BAD_PATH);           /* cut off by a slash */
    IS(check("/\xc0\xaf"), ERR_BAD_PATH);         /* overlong */
    IS(check("/\xe0\x80\xaf"), ERR_BAD_PATH);     /* overlong */
    IS(check("/\xed\xa0\x80"), ERR_BAD_PATH);     /* a surrogate */
    IS(check("/\xf4\x90\x80\x80"), ERR_BAD_PATH); /* above U+10FFFF */
    IS(check("/\xff"), ERR_BAD_PATH);
}

static void every_character_is_judged_by_its_range(void)
{
    struct buf path = { 0 };
    int wrong = 0;

    for (uint32_t c = 0; c <= 0x1fffff; c++) {
        const bool forbidden = c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0xd800 && c <= 0xf8ff) ||
                               (c >= 0xfff0 && c <= 0xffff) || c > 0x10ffff || c == '/';

        buf_clear(&path);
        buf_put(&path, "/\xc3\xa9" "aaaaaaaaaaaaaaaa", 3 + c % 17);
        utf8_put(&path, c);
        wrong += (path_check(buf_bytes(&path)) != 0) != forbidden;
    }
    IS(wrong, 0);
    buf_fini(&path);
}

/* These bytes form no forbidden character, so only the encoding and the parts decide. */
static void random_bytes_are_legal_only_as_utf8(void)
{
    static const char pieces[] = "a./\xa0\xbf\xa0\xbf\xc0\xc1\xc3\xe0\xe1\xed\xf0\xf1\xf4\xf5\xff";
    char path[40] = "/";
    struct rng rng;
    int wrong = 0;

    rng_init(&rng, tap_seed(20270102));
    for (int i = 0; i < 1000000; i++) {
        const size_t plain = (size_t) rng_below(&rng, 30), len = plain + 2 + (size_t) rng_below(&rng, 6);

        for (size_t at = 1; at < len; at++)
            path[at] = at <= plain ? 'a' : pieces[rng_below(&rng, sizeof pieces - 1)];
        path[len] = 0;
        wrong += (check(path) == 0) != (utf8_is_text(bytes_str(path)) && has_legal_parts(path));
    }
    IS(wrong, 0);
}

static void parent_and_name_are_the_two_sides_of_the_last_slash(void)
{
    STR(text(path_parent(BYTES_LIT("/a/b"))), "/a");
    STR(text(path_name(BYTES_LIT("/a/b"))), "b");
    STR(text(path_parent(BYTES_LIT("/a"))), "/");
    STR(text(path_name(BYTES_LIT("/a"))), "a");
}

static void join_undoes_parent_and_name(void)
{
    struct buf path = { 0 };

    path_join(&path, BYTES_LIT("/"), BYTES_LIT("a"));
    STR(text(buf_bytes(&path)), "/a");
    path_join(&path, BYTES_LIT("/a"), BYTES_LIT("b"));
    STR(text(buf_bytes(&path)), "/a/b");
    buf_fini(&path);
}

static void within_goes_by_parts_and_not_by_letters(void)
{
    OK(path_is_within(BYTES_LIT("/a/b"), BYTES_LIT("/a")));
    OK(path_is_within(BYTES_LIT("/a"), BYTES_LIT("/a")));
    OK(!path_is_within(BYTES_LIT("/ab"), BYTES_LIT("/a")));
    OK(!path_is_within(BYTES_LIT("/"), BYTES_LIT("/a")));
    OK(path_is_within(BYTES_LIT("/a"), BYTES_LIT("/")));
}

static void the_servers_own_paths_are_those_within_tidelock(void)
{
    OK(path_is_reserved(BYTES_LIT("/tidelock")));
    OK(path_is_reserved(BYTES_LIT("/tidelock/recipes/lock")));
    OK(!path_is_reserved(BYTES_LIT("/tidelocks")));
    OK(!path_is_reserved(BYTES_LIT("/")));
}

int main(void)
{
    TEST(the_root_and_plain_paths_are_legal);
    TEST(a_path_starts_with_a_slash);
    TEST(a_path_has_no_empty_part);
    TEST(a_path_has_no_dot_parts);
    TEST(a_path_is_bounded);
    TEST(a_long_path_is_bounded_in_length_and_depth);
    TEST(the_characters_that_zookeeper_forbids_are_refused);
    TEST(a_byte_is_legal_or_not_wherever_it_stands);
    TEST(parts_are_judged_wherever_they_stand);
    TEST(what_is_wrong_with_a_path_is_named);
    TEST(a_path_is_valid_utf8);
    TEST(every_character_is_judged_by_its_range);
    TEST(random_bytes_are_legal_only_as_utf8);
    TEST(parent_and_name_are_the_two_sides_of_the_last_slash);
    TEST(join_undoes_parent_and_name);
    TEST(within_goes_by_parts_and_not_by_letters);
    TEST(the_servers_own_paths_are_those_within_tidelock);
    return tap_done();
}
