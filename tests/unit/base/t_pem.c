/* t_pem.c -- files that are not PEM are named by their format. */
#include <string.h>

#include "core/base/pem.h"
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

int main(void)
{
    TEST(other_formats_are_named);
    TEST(text_is_left_to_the_parser);
    return tap_done();
}
