#include "core/base/escape.h"

#include <stdio.h>

#include "core/base/utf8.h"

#define CUT "..."

/* `character` is one valid UTF-8 sequence. */
static uint32_t code_point(struct bytes character)
{
    uint32_t c = character.ptr[0];

    if (character.len > 1) c &= 0x7fu >> character.len;
    for (size_t i = 1; i < character.len; i++) c = c << 6 | (character.ptr[i] & 0x3fu);
    return c;
}

/* Returns true for the C0 and C1 control characters, which terminals obey, and for
 * characters that separate lines or change the direction of text. */
static bool is_control(uint32_t c)
{
    return c < 0x20 || (c >= 0x7f && c <= 0x9f) || c == 0x61c || c == 0x200e ||
           c == 0x200f || (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

static bool is_invisible(uint32_t c)
{
    return c == 0xa0 || c == 0x200b || c == 0x202f || c == 0x2060 || c == 0xfeff;
}

/* snprintf() is too slow for megabytes of such characters. */
static void write_hex(char letter, uint32_t c, int digits, char out[ESCAPE_STEP_MAX])
{
    *out++ = '\\';
    *out++ = letter;
    while (digits-- > 0) *out++ = "0123456789abcdef"[c >> 4 * digits & 0xf];
    *out = '\0';
}

static void write_byte(uint8_t byte, char out[ESCAPE_STEP_MAX])
{
    if (byte == '\n' || byte == '\r' || byte == '\t') {
        snprintf(out, ESCAPE_STEP_MAX, "\\%c",
                 byte == '\n'   ? 'n'
                 : byte == '\r' ? 'r'
                                : 't');
    } else {
        write_hex('x', byte, 2, out);
    }
}

size_t escape_step(struct bytes text, char out[ESCAPE_STEP_MAX])
{
    const size_t len = utf8_step(text);
    const uint32_t c = len == 0 ? 0 : code_point(bytes_of(text.ptr, len));

    if (!is_control(c) && !is_invisible(c)) {
        memcpy(out, text.ptr, len);
        out[len] = '\0';
    } else if (len > 1) {
        write_hex('u', c, 4, out);
    } else {
        write_byte(text.ptr[0], out);
    }
    return len == 0 ? 1 : len;
}

size_t escape_copy(struct bytes text, char *out, size_t size)
{
    char step[ESCAPE_STEP_MAX];
    size_t len = 0, at = 0;

    while (at < text.len) {
        const size_t taken = escape_step(bytes_of(text.ptr + at, text.len - at), step);

        if (len + strlen(step) >= size) break;
        memcpy(out + len, step, strlen(step));
        len += strlen(step);
        at += taken;
    }
    out[len] = '\0';
    return at;
}

struct escaped_text escape_text(struct bytes text)
{
    struct escaped_text v = { { 0 } };

    if (escape_copy(text, v.text, sizeof v.text - strlen(CUT)) < text.len) {
        memcpy(v.text + strlen(v.text), CUT, sizeof CUT);
    }
    return v;
}

static size_t put_step(struct buf *out, struct bytes text)
{
    char step[ESCAPE_STEP_MAX];
    const size_t len = escape_step(text, step);

    buf_put_text(out, step);
    return len;
}

void escape_put(struct buf *out, struct bytes text)
{
    for (size_t at = 0; at < text.len;) {
        at += put_step(out, bytes_of(text.ptr + at, text.len - at));
    }
}

/* A CR counts as a line ending only before an LF. A lone CR would let the text overwrite
 * its own line. */
static bool is_layout(struct bytes text)
{
    return text.ptr[0] == '\n' || text.ptr[0] == '\t' ||
           bytes_begin_with(text, BYTES_LIT("\r\n"));
}

void escape_put_lines(struct buf *out, struct bytes text)
{
    for (size_t at = 0, len; at < text.len; at += len) {
        const struct bytes rest = bytes_of(text.ptr + at, text.len - at);

        len = utf8_step(rest);
        if (len > 0 &&
            (is_layout(rest) || !is_control(code_point(bytes_of(rest.ptr, len))))) {
            buf_put(out, rest.ptr, len);
        } else {
            len = put_step(out, rest);
        }
    }
}
