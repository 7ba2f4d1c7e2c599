#include "core/base/setting.h"

#include "core/base/text.h"
#include "core/base/utf8.h"

static void take_key(struct setting *s, struct bytes key)
{
    key = utf8_head(key, sizeof s->key - 1);
    if (key.len > 0) memcpy(s->key, key.ptr, key.len);
}

static void fold_key(char *key)
{
    for (; *key != '\0'; key++) {
        if (*key == '_') *key = '-';
        if (*key >= 'A' && *key <= 'Z') *key = (char) (*key - 'A' + 'a');
    }
}

/* Only a comment may follow the closing quote. */
static const char *read_quoted(struct setting *s)
{
    const uint8_t *start = s->literal.ptr + 1, *stop = s->literal.ptr + s->literal.len;
    const uint8_t *end = memchr(start, start[-1], (size_t) (stop - start));

    if (end == NULL) return "has an opening quote but no closing quote";
    const struct bytes rest = text_trim(bytes_of(end + 1, (size_t) (stop - end - 1)));

    if (rest.len > 0 && rest.ptr[0] != '#') {
        return "has text after its closing quote: only a comment (#) may follow";
    }
    s->value = bytes_of(start, (size_t) (end - start));
    return NULL;
}

/* The quotes of word processors: ‘ ’ “ ” „ */
static bool begins_with_typographic_quote(struct bytes text)
{
    return text.len >= 3 && bytes_begin_with(text, BYTES_LIT("\xe2\x80")) &&
           text.ptr[2] >= 0x98 && text.ptr[2] <= 0x9f;
}

/* A comment in the syntax of another format would become part of the value, so it is
 * rejected. A value that begins with // is a path. */
static const char *read_plain(struct setting *s)
{
    const struct bytes all = s->literal;
    bool after_blank = true;

    if (begins_with_typographic_quote(all)) {
        return "begins with a typographic (curly) quote: use straight quotes (\" or '), "
               "or no quotes";
    }
    for (size_t at = 0; at < all.len;) {
        const struct bytes rest = bytes_of(all.ptr + at, all.len - at);
        const size_t blank = text_blank_len(rest);

        if (after_blank && rest.ptr[0] == '#') {
            s->value = text_trim(bytes_of(all.ptr, at));
            return NULL;
        }
        if (after_blank &&
            (rest.ptr[0] == ';' || (at > 0 && bytes_begin_with(rest, BYTES_LIT("//"))))) {
            return "has a value with ; or //, which looks like a comment. Begin a "
                   "comment with #, or quote the value to keep these characters";
        }
        after_blank = blank > 0;
        at += after_blank ? blank : 1;
    }
    return NULL;
}

const char *setting_read(struct bytes line, struct setting *s)
{
    *s = (struct setting){ 0 };
    line = text_trim(line);
    if (line.len == 0 || line.ptr[0] == '#' || line.ptr[0] == ';') return NULL;
    const uint8_t *equals = memchr(line.ptr, '=', line.len);
    const size_t key_len = equals == NULL ? line.len : (size_t) (equals - line.ptr);

    take_key(s, text_trim(bytes_of(line.ptr, key_len)));
    if (equals == NULL) return "is not of the form key = value";
    fold_key(s->key);
    s->value = s->literal = text_trim(bytes_of(equals + 1, line.len - key_len - 1));
    const bool is_quoted = bytes_begin_with(s->literal, BYTES_LIT("\"")) ||
                           bytes_begin_with(s->literal, BYTES_LIT("'"));

    return is_quoted ? read_quoted(s) : read_plain(s);
}
