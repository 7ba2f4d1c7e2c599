#include "core/base/escape.h"

#include <stdio.h>

#define CUT "..."

static const struct {
    const char *utf8, *shown;
} invisible[] = {
    { "\xc2\xa0", "\\u00a0" },     { "\xe2\x80\x8b", "\\u200b" },
    { "\xe2\x80\x8e", "\\u200e" }, { "\xe2\x80\x8f", "\\u200f" },
    { "\xe2\x80\xa8", "\\u2028" }, { "\xe2\x80\xaf", "\\u202f" },
    { "\xef\xbb\xbf", "\\ufeff" },
};

size_t escape_step(struct bytes text, char out[ESCAPE_STEP_MAX])
{
    static const char letters[] = "\nn\rr\tt";
    const uint8_t byte = text.ptr[0];
    const char *letter = byte == '\0' ? NULL : strchr(letters, byte);

    for (size_t i = 0; i < sizeof invisible / sizeof invisible[0]; i++) {
        const size_t len = strlen(invisible[i].utf8);

        if (text.len < len || memcmp(text.ptr, invisible[i].utf8, len) != 0) continue;
        strcpy(out, invisible[i].shown);
        return len;
    }
    if (byte >= 0x20 && byte != 0x7f) {
        snprintf(out, ESCAPE_STEP_MAX, "%c", byte);
    } else if (letter != NULL) {
        snprintf(out, ESCAPE_STEP_MAX, "\\%c", letter[1]);
    } else {
        snprintf(out, ESCAPE_STEP_MAX, "\\x%02x", byte);
    }
    return 1;
}

struct escaped_text escape_text(struct bytes text)
{
    struct escaped_text v = { { 0 } };
    size_t len = 0, at = 0;

    while (at < text.len && len + ESCAPE_STEP_MAX + sizeof CUT <= sizeof v.text) {
        at += escape_step(bytes_of(text.ptr + at, text.len - at), v.text + len);
        len += strlen(v.text + len);
    }
    if (at == text.len) return v;
    while (len > 0 && (text.ptr[at] & 0xc0) == 0x80) { /* within a character */
        at--;
        len--;
    }
    strcpy(v.text + len, CUT);
    return v;
}
