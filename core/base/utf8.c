#include "core/base/utf8.h"

#include <string.h>

size_t utf8_step(struct bytes text)
{
    const uint8_t *at = text.ptr;
    const size_t len = at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    uint8_t low = 0x80, high = 0xbf;

    if (at[0] < 0x80) return 1;
    if (at[0] < 0xc2 || at[0] > 0xf4 || text.len < len) return 0;
    if (at[0] == 0xe0) low = 0xa0;  /* overlong encodings */
    if (at[0] == 0xed) high = 0x9f; /* surrogates */
    if (at[0] == 0xf0) low = 0x90;
    if (at[0] == 0xf4) high = 0x8f; /* above U+10FFFF */
    if (at[1] < low || at[1] > high) return 0;
    for (size_t i = 2; i < len; i++) {
        if (at[i] < 0x80 || at[i] > 0xbf) return 0;
    }
    return len;
}

/* Most text is ASCII, which is checked eight bytes at a time. */
bool utf8_is_text(struct bytes text)
{
    for (size_t at = 0, step; at < text.len; at += step) {
        const struct bytes rest = bytes_of(text.ptr + at, text.len - at);
        uint64_t eight = 0;

        step = rest.len < sizeof eight ? rest.len : sizeof eight;
        memcpy(&eight, rest.ptr, step);
        if ((eight & 0x8080808080808080u) == 0) continue;
        step = utf8_step(rest);
        if (step == 0) return false;
    }
    return true;
}

struct bytes utf8_head(struct bytes text, size_t len_max)
{
    if (text.len <= len_max) return text;
    text.len = len_max;
    while (text.len > 0 && (text.ptr[text.len] & 0xc0) == 0x80) text.len--;
    return text;
}

void utf8_put(struct buf *out, uint32_t c)
{
    static const uint8_t first[] = { 0, 0xc0, 0xe0, 0xf0 };
    unsigned more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;

    buf_put_u8(out, (uint8_t) (first[more] | c >> 6 * more));
    while (more-- > 0) buf_put_u8(out, (uint8_t) (0x80 | (c >> 6 * more & 0x3f)));
}

size_t utf8_before_difference(struct bytes a, struct bytes b, size_t shown)
{
    size_t same = 0;

    while (same < a.len && same < b.len && a.ptr[same] == b.ptr[same]) same++;
    if (same < shown / 4 * 3 || (a.len <= shown && b.len <= shown) ||
        (same == a.len && same == b.len))
        return 0;
    return utf8_head(a, same - shown / 4).len;
}
