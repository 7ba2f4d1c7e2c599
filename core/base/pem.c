#include "core/base/pem.h"

#include "core/base/text.h"

#define BEGIN  "-----BEGIN "
#define END    "-----END "
#define DASHES "-----"

static const uint8_t *find(struct bytes text, const char *part)
{
    return text.len == 0 ? NULL : memmem(text.ptr, text.len, part, strlen(part));
}

static struct bytes between(const uint8_t *start, const uint8_t *end)
{
    return bytes_of(start, (size_t) (end - start));
}

/* --- other formats --- */

/* An ASN.1 sequence with a long or indefinite length, or one as short as an EC key. */
static bool is_der(struct bytes file)
{
    const uint8_t length = file.ptr[1];

    return file.ptr[0] == 0x30 &&
           ((length >= 0x80 && length <= 0x84) || length == file.len - 2);
}

const char *pem_wrong_format(struct bytes file)
{
    if (find(file, BEGIN "PKCS7" DASHES) != NULL) {
        return "the file is in PKCS#7 format: convert it to PEM certificates with "
               "`openssl pkcs7 -print_certs`";
    }
    if (file.len < 4 || find(file, BEGIN) != NULL) return NULL;
    if (text_is_utf16(file))
        return "the file is encoded in UTF-16: save it as UTF-8 or ASCII";
    if (bytes_begin_with(file, BYTES_LIT("\xfe\xed\xfe\xed"))) {
        return "the file is a Java keystore: export it to PEM with `keytool`";
    }
    if (bytes_begin_with(file, BYTES_LIT("LS0tLS1CRUdJTi"))) { /* BEGIN */
        return "the file is a Base64-encoded PEM file: decode it with `base64 -d`";
    }
    if (!is_der(file)) return NULL;
    return "the file is in a binary format: convert it to PEM with `openssl pkcs12 "
           "-nodes` (for PKCS#12), `openssl pkcs7 -inform der -print_certs` (PKCS#7) or "
           "`openssl x509 -inform der` (DER)";
}

/* --- parts --- */

static bool fail(struct pem_reader *r, const char *mistake)
{
    r->mistake = mistake;
    return false;
}

static unsigned count_lines(struct bytes text)
{
    unsigned count = 0;

    for (; text.len > 0; count++) (void) text_line(&text);
    return count;
}

/* `text` follows the word BEGIN or END. Takes the label and its closing dashes off it. */
static bool take_label(struct bytes *text, struct bytes *label)
{
    struct bytes rest = *text;
    const uint8_t *dashes = find(text_line(&rest), DASHES);

    if (dashes == NULL) return false;
    *label = between(text->ptr, dashes);
    *text = between(dashes + strlen(DASHES), text->ptr + text->len);
    return true;
}

/* `start` is the block's first dash. */
static bool take_block(struct pem_reader *r, const uint8_t *start, struct pem_part *part)
{
    const uint8_t *stop = r->rest.ptr + r->rest.len;
    struct bytes rest = between(start + strlen(BEGIN), stop), label;
    const uint8_t *end = take_label(&rest, &part->label) ? find(rest, END) : NULL;

    if (end == NULL) {
        r->line = r->lines_done + count_lines(r->rest);
        return fail(r, "the file ends in the middle of a certificate or key: copy the "
                       "whole file");
    }
    part->text = between(rest.ptr, end);
    rest = between(end + strlen(END), stop);
    if (find(part->text, BEGIN) != NULL || !take_label(&rest, &label) ||
        !bytes_equal(label, part->label)) {
        return fail(r, "this BEGIN line has no matching END line: copy the whole block");
    }
    r->lines_done += count_lines(between(start, rest.ptr)) - 1;
    r->rest = rest;
    if (text_trim(text_line(&rest)).len > 0) return true; /* the line continues */
    r->lines_done++;
    r->rest = rest;
    return true;
}

static bool check_text(struct pem_reader *r, struct bytes line)
{
    while (line.len > 0 && line.ptr[line.len - 1] == '\0') line.len--; /* of a C string */
    if (line.len == 0) return true;
    if (memchr(line.ptr, '\0', line.len) != NULL) {
        return fail(r,
                    "the line contains NUL bytes and may be UTF-16: save the whole file as "
                    "UTF-8 or ASCII");
    }
    if (line.ptr[0] == '#' || line.ptr[0] == ';') return true;
    if (find(line, BEGIN) != NULL) {
        return fail(r, "the line has other text before -----BEGIN: start the PEM block "
                       "on a new line");
    }
    return find(line, END) == NULL ||
           fail(r, "this END line has no BEGIN line: copy or remove the whole block");
}

bool pem_next(struct pem_reader *r, struct pem_part *part)
{
    const uint8_t *start = r->rest.ptr;
    struct bytes rest = r->rest;

    if (rest.len == 0 || r->mistake != NULL) return false;
    *part = (struct pem_part){ .text = text_trim(text_line(&rest)) };
    r->line = r->lines_done + 1;
    if (bytes_begin_with(part->text, BYTES_LIT(BEGIN))) {
        if (!take_block(r, part->text.ptr, part)) return false;
    } else {
        if (!check_text(r, part->text)) return false;
        r->lines_done++;
        r->rest = rest;
    }
    part->source = between(start, r->rest.ptr);
    return true;
}

bool pem_is(const struct pem_part *part, const char *kind)
{
    const size_t len = strlen(kind);

    return part->label.len >= len &&
           memcmp(part->label.ptr + part->label.len - len, kind, len) == 0;
}
