#include "core/base/pem.h"

#include <string.h>

static bool has(struct bytes file, const char *text)
{
    return file.len > 0 && memmem(file.ptr, file.len, text, strlen(text)) != NULL;
}

/* Without a byte order mark, ASCII text in UTF-16 has a zero in every other byte. */
static bool is_utf16(const uint8_t *b)
{
    if ((b[0] == 0xff && b[1] == 0xfe) || (b[0] == 0xfe && b[1] == 0xff)) return true;
    return (b[0] == 0) != (b[1] == 0) && (b[0] == 0) == (b[2] == 0) &&
           (b[1] == 0) == (b[3] == 0);
}

/* An ASN.1 sequence with a long or indefinite length, or one as short as an EC key. */
static bool is_der(struct bytes file)
{
    const uint8_t length = file.ptr[1];

    return file.ptr[0] == 0x30 &&
           ((length >= 0x80 && length <= 0x84) || length == file.len - 2);
}

const char *pem_wrong_format(struct bytes file)
{
    if (has(file, "-----BEGIN PKCS7-----") && !has(file, "CERTIFICATE-----")) {
        return "the file is in PKCS#7 format: convert it to PEM certificates with `openssl "
               "pkcs7 "
               "-print_certs`";
    }
    if (file.len < 4 || has(file, "-----BEGIN ")) return NULL;
    if (is_utf16(file.ptr))
        return "the file is encoded in UTF-16: save it as UTF-8 or ASCII";
    if (!is_der(file)) return NULL;
    return "the file is in a binary format (PKCS#12, PKCS#7 or DER): convert it to PEM "
           "with "
           "`openssl pkcs12 -nodes`, `openssl pkcs7 -inform der -print_certs` or `openssl "
           "x509 "
           "-inform der`";
}
