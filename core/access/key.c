#include "core/access/key.h"

#include <stdio.h>

static const char letters[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

bool access_name_fits(struct bytes name)
{
    if (name.len == 0 || name.len > ACCESS_NAME_MAX) return false;
    for (size_t i = 0; i < name.len; i++) {
        if (name.ptr[i] == 0 || strchr(letters, name.ptr[i]) == NULL) return false;
    }
    return true;
}

/* Accepts only the canonical form: no sign and no leading zero. */
static bool number_read(struct bytes text, uint64_t *number)
{
    *number = 0;
    if (text.len == 0 || text.ptr[0] == '0') return false;
    for (size_t i = 0; i < text.len; i++) {
        const unsigned digit = text.ptr[i] - (unsigned) '0';

        if (digit > 9 || __builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, digit, number)) {
            return false;
        }
    }
    return true;
}

static void number_put(struct buf *out, uint64_t number)
{
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long) number);
    buf_put_bytes_raw(out, bytes_str(text));
}

/* --- the key in the form that its owner stores --- */

enum { SECRET_LETTERS = (KEY_SECRET_BYTES * 8 + 5) / 6 };

/* Decodes a secret from Base64. The last character has two unused bits, which must be 0, so
 * that each secret has only one encoding. */
static bool secret_read(struct bytes text, uint8_t secret[KEY_SECRET_BYTES])
{
    uint32_t bits = 0, count = 0;
    size_t at = 0;

    if (text.len != SECRET_LETTERS) return false;
    for (size_t i = 0; i < text.len; i++) {
        const char *letter = text.ptr[i] == 0 ? NULL : strchr(letters, text.ptr[i]);

        if (letter == NULL) return false;
        bits = bits << 6 | (uint32_t) (letter - letters);
        count += 6;
        if (count < 8) continue;
        count -= 8;
        secret[at++] = (uint8_t) (bits >> count);
        bits &= (1u << count) - 1;
    }
    return bits == 0;
}

static void secret_put(struct buf *out, const uint8_t secret[KEY_SECRET_BYTES])
{
    uint32_t bits = 0, count = 0;

    for (size_t i = 0; i < KEY_SECRET_BYTES; i++) {
        bits = bits << 8 | secret[i];
        for (count += 8; count >= 6;) {
            count -= 6;
            buf_put_u8(out, (uint8_t) letters[bits >> count & 63]);
        }
    }
    if (count > 0) buf_put_u8(out, (uint8_t) letters[bits << (6 - count) & 63]);
}

bool key_read(struct bytes line, struct access_key *k)
{
    if (line.len > KEY_LINE_MAX) return false;
    k->name = bytes_cut(&line, '.');
    return access_name_fits(k->name) && number_read(bytes_cut(&line, '.'), &k->number) &&
           secret_read(line, k->secret);
}

void key_put(struct buf *out, const struct access_key *k)
{
    buf_put_bytes_raw(out, k->name);
    buf_put_u8(out, '.');
    number_put(out, k->number);
    buf_put_u8(out, '.');
    secret_put(out, k->secret);
}

/* --- the key's node in the cluster --- */

static int small_digit(uint8_t c)
{
    return c >= 'A' && c <= 'F' ? -1 : hex_digit(c); /* only lower case is canonical */
}

static bool hash_read(struct bytes text, uint8_t hash[KEY_HASH_BYTES])
{
    if (text.len != 2 * (size_t) KEY_HASH_BYTES) return false;
    for (size_t i = 0; i < KEY_HASH_BYTES; i++) {
        const int high = small_digit(text.ptr[2 * i]),
                  low = small_digit(text.ptr[2 * i + 1]);

        if (high < 0 || low < 0) return false;
        hash[i] = (uint8_t) (high << 4 | low);
    }
    return true;
}

static bool line_read(struct bytes line, struct key_record *r)
{
    const struct bytes word = bytes_cut(&line, ' ');

    if (bytes_equal(word, BYTES_LIT("user"))) {
        r->user = line;
    } else if (bytes_equal(word, BYTES_LIT("note"))) {
        r->note = line;
    } else if (bytes_equal(word, BYTES_LIT("cert"))) {
        r->cert = line;
    } else if (bytes_equal(word, BYTES_LIT("until"))) {
        return number_read(line, &r->until_ms);
    } else if (bytes_equal(word, BYTES_LIT("hash"))) {
        return r->hashes_count < KEY_HASHES_MAX &&
               hash_read(line, r->hashes[r->hashes_count++]);
    }
    return true;
}

bool key_record_read(struct bytes text, struct key_record *r)
{
    *r = (struct key_record){ 0 };
    while (text.len > 0) {
        if (!line_read(bytes_cut(&text, '\n'), r)) return false;
    }
    return access_name_fits(r->user);
}

static void line_put(struct buf *out, const char *word, struct bytes rest)
{
    if (rest.ptr == NULL) return;
    buf_put_bytes_raw(out, bytes_str(word));
    buf_put_bytes_raw(out, rest);
    buf_put_u8(out, '\n');
}

void key_record_put(struct buf *out, const struct key_record *r)
{
    static const char digits[] = "0123456789abcdef";

    line_put(out, "user ", r->user);
    for (uint32_t i = 0; i < r->hashes_count; i++) {
        buf_put_bytes_raw(out, BYTES_LIT("hash "));
        for (size_t k = 0; k < KEY_HASH_BYTES; k++) {
            buf_put_u8(out, (uint8_t) digits[r->hashes[i][k] >> 4]);
            buf_put_u8(out, (uint8_t) digits[r->hashes[i][k] & 15]);
        }
        buf_put_u8(out, '\n');
    }
    line_put(out, "cert ", r->cert);
    line_put(out, "note ", r->note);
    if (r->until_ms == 0) return;
    buf_put_bytes_raw(out, BYTES_LIT("until "));
    number_put(out, r->until_ms);
    buf_put_u8(out, '\n');
}

/* Compares every hash, so that the running time does not reveal which one matches. */
bool key_record_fits(const struct key_record *r, struct bytes hash)
{
    bool fits = false;

    for (uint32_t i = 0; i < r->hashes_count; i++) {
        fits |= bytes_equal_secret(bytes_of(r->hashes[i], KEY_HASH_BYTES), hash);
    }
    return fits;
}
