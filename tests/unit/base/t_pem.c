/* t_pem.c -- files that are not PEM are named by their format, and no block is dropped. */
#include <string.h>

#include "core/base/pem.h"
#include "core/base/rng.h"
#include "tests/lib/tap.h"

static bool is_named(struct bytes file, const char *format)
{
    const char *why = pem_wrong_format(file);

    return why != NULL && strstr(why, format) != NULL;
}

static void other_formats_are_named(void)
{
    OK(is_named(BYTES_LIT("\xff\xfe-\0-\0"), "UTF-16"));
    OK(is_named(BYTES_LIT("\xfe\xff\0-\0-"), "UTF-16"));
    OK(is_named(BYTES_LIT("-\0-\0-\0"), "UTF-16"));
    OK(is_named(BYTES_LIT("\x30\x82\x03\x01\x02"), "PKCS#12"));
    OK(is_named(BYTES_LIT("\x30\x03\x02\x01\x01"), "DER"));
    OK(is_named(BYTES_LIT("-----BEGIN PKCS7-----\n"), "PKCS#7"));
}

static void text_is_left_to_the_parser(void)
{
    OK(pem_wrong_format((struct bytes){ 0 }) == NULL);
    OK(pem_wrong_format(BYTES_LIT("key = a.1.b\n")) == NULL);
    OK(pem_wrong_format(BYTES_LIT("\xef\xbb\xbf-----BEGIN CERTIFICATE-----\n")) == NULL);
}

#define BEGIN "-----BEGIN A-----"
#define END   "-----END A-----"

/* Returns the number of blocks, or minus the line of a mistake. */
static int count_blocks(const char *file)
{
    struct pem_reader r = { .rest = bytes_str(file) };
    struct pem_part part;
    int count = 0;

    while (pem_next(&r, &part)) count += pem_is(&part, "A");
    return r.mistake == NULL ? count : -(int) r.line;
}

static void a_block_is_read_or_reported_but_never_skipped(void)
{
    IS(count_blocks("  " BEGIN "\r\n  QQ==\r\n  " END "\xef\xbb\xbf" BEGIN " QQ== " END),
       2);
    IS(count_blocks("# " BEGIN "\n# QQ==\n# " END "\n"), 0);
    IS(count_blocks(BEGIN "\nQQ==\n" END "\nkey = x" BEGIN "\nQQ==\n" END), -4);
    IS(count_blocks("QQ==\n" END "\n" BEGIN "\nQQ==\n" END), -2);
    IS(count_blocks("\n" BEGIN "\nQQ\n" BEGIN "\nQQ==\n" END), -2);
    IS(count_blocks(BEGIN "\nQQ==\n-----END B-----"), -1);
}

static void the_parts_of_any_valid_file_add_up_to_the_file(void)
{
    static const char *const pieces[] = { BEGIN,         END,           BEGIN "x" END, "\n",
                                          "\r",          " ",           "#",           "-",
                                          "-----BEGIN ", "\xef\xbb\xbf" };
    struct buf file = { 0 };
    struct rng rng;
    unsigned wrong = 0;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 20000; round++) {
        size_t len = 0;

        buf_clear(&file);
        for (uint64_t n = rng_below(&rng, 8); n > 0; n--) {
            buf_put_text(&file, pieces[rng_below(&rng, sizeof pieces / sizeof pieces[0])]);
        }
        struct pem_reader r = { .rest = buf_bytes(&file) };

        for (struct pem_part part; pem_next(&r, &part); len += part.source.len) {
            wrong += part.source.ptr != file.ptr + len;
        }
        wrong += r.mistake == NULL && len != file.len;
    }
    IS(wrong, 0);
    buf_fini(&file);
}

int main(void)
{
    TEST(other_formats_are_named);
    TEST(text_is_left_to_the_parser);
    TEST(a_block_is_read_or_reported_but_never_skipped);
    TEST(the_parts_of_any_valid_file_add_up_to_the_file);
    return tap_done();
}
