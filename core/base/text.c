#include "core/base/text.h"

#define BOM            "\xef\xbb\xbf"
#define NO_BREAK_SPACE "\xc2\xa0"

static struct bytes after(struct bytes text, size_t count)
{
    return count == 0 ? text : bytes_of(text.ptr + count, text.len - count);
}

struct bytes text_without_bom(struct bytes text)
{
    while (bytes_begin_with(text, BYTES_LIT(BOM))) text = after(text, strlen(BOM));
    return text;
}

static size_t length_before(const uint8_t *text, size_t len, char end)
{
    const uint8_t *found = memchr(text, end, len);

    return found == NULL ? len : (size_t) (found - text);
}

/* It searches in parts, or a text without one of the two characters would take quadratic time. */
static size_t line_length(struct bytes text)
{
    enum { PART = 128 };
    size_t len = 0, more = PART;

    for (; more == PART && len < text.len; len += more) {
        more = length_before(text.ptr + len, text.len - len < PART ? text.len - len : PART,
                             '\n');
        more = length_before(text.ptr + len, more, '\r');
    }
    return len;
}

struct bytes text_line(struct bytes *rest)
{
    const struct bytes text = text_without_bom(*rest);
    const size_t len = line_length(text);

    *rest = after(text, len);
    if (bytes_begin_with(*rest, BYTES_LIT("\r"))) *rest = after(*rest, 1);
    if (bytes_begin_with(*rest, BYTES_LIT("\n"))) *rest = after(*rest, 1);
    return bytes_of(text.ptr, len);
}

size_t text_blank_len(struct bytes text)
{
    if (text.len == 0 || text.ptr[0] == '\0') return 0;
    if (strchr(" \t\r\n", text.ptr[0]) != NULL) return 1;
    return bytes_begin_with(text, BYTES_LIT(NO_BREAK_SPACE)) ? strlen(NO_BREAK_SPACE) : 0;
}

static size_t trailing_blank_len(struct bytes text)
{
    for (size_t len = 1; len <= strlen(NO_BREAK_SPACE) && len <= text.len; len++) {
        if (text_blank_len(after(text, text.len - len)) == len) return len;
    }
    return 0;
}

struct bytes text_trim(struct bytes text)
{
    size_t len;

    while ((len = text_blank_len(text)) > 0) text = after(text, len);
    while ((len = trailing_blank_len(text)) > 0) text.len -= len;
    return text;
}

/* Without a byte order mark, ASCII text in UTF-16 has a zero in every other byte. */
bool text_is_utf16(struct bytes start)
{
    const uint8_t *b = start.ptr;

    if (bytes_begin_with(start, BYTES_LIT("\xff\xfe"))) return true;
    if (bytes_begin_with(start, BYTES_LIT("\xfe\xff"))) return true;
    return start.len >= 4 && (b[0] == 0) != (b[1] == 0) && (b[0] == 0) == (b[2] == 0) &&
           (b[1] == 0) == (b[3] == 0);
}
