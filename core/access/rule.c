#include "core/access/rule.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/access/key.h"
#include "core/access/rule_inside.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

/* --- words --- */

enum permission right_of(struct bytes word)
{
#define F(name, bit, text)                                                                 \
    if (bytes_equal(word, BYTES_LIT(text))) return PERMISSION_##name;
    PERMISSIONS(F)
#undef F
    return 0;
}

const char *right_name(unsigned right)
{
#define F(name, bit, text)                                                                 \
    if ((right & PERMISSION_##name) != 0) return text;
    PERMISSIONS(F)
#undef F
    return "";
}

static bool separates(uint8_t c)
{
    return rule_is_space(c) || c == ',';
}

bool rule_word(struct bytes *words, struct bytes *word)
{
    size_t len = 0;

    while (words->len > 0 && separates(words->ptr[0])) rule_skip(words, 1);
    while (len < words->len && !separates(words->ptr[len])) len++;
    *word = bytes_of(words->ptr, len);
    rule_skip(words, len);
    return len > 0;
}

/* --- errors --- */

bool rule_mistake(struct rule_reader *r, const char *format, ...)
{
    const int head = snprintf(r->mistake, sizeof r->mistake, "line %u: ", r->line);
    va_list args;

    va_start(args, format);
    vsnprintf(r->mistake + head, sizeof r->mistake - (size_t) head, format, args);
    va_end(args);
    return false;
}

const char *rule_shown(struct bytes s, char text[RULE_SHOWN_MAX + 4])
{
    size_t len = 0;

    while (len < s.len && len < RULE_SHOWN_MAX && s.ptr[len] >= ' ' && s.ptr[len] != 127)
        len++;
    while (len > 0 && len < s.len && (s.ptr[len] & 0xc0) == 0x80)
        len--; /* do not split a character */
    memcpy(text, s.ptr, len);
    memcpy(text + len, len < s.len ? "..." : "", len < s.len ? 4 : 1);
    return text;
}

/* --- misleading characters --- */

/* Decodes a UTF-8 character of two or three bytes. Returns 0 for any other input. */
static uint32_t short_character(struct bytes s)
{
    const size_t len = s.ptr[0] < 0x80 ? 1 : utf8_step(s);

    if (len == 2) return (s.ptr[0] & 0x1fu) << 6 | (s.ptr[1] & 0x3fu);
    if (len != 3) return 0;
    return (s.ptr[0] & 0x0fu) << 12 | (s.ptr[1] & 0x3fu) << 6 | (s.ptr[2] & 0x3fu);
}

uint32_t rule_lookalike(struct bytes s)
{
    static const uint32_t ranges[][2] = {
        { 0x00a0, 0x00a0 }, { 0x00ad, 0x00ad }, { 0x034f, 0x034f }, { 0x061c, 0x061c },
        { 0x1680, 0x1680 }, { 0x180e, 0x180e }, { 0x2000, 0x2015 }, { 0x2018, 0x201f },
        { 0x2026, 0x202f }, { 0x205f, 0x206f }, { 0x3000, 0x3002 }, { 0x3164, 0x3164 },
        { 0xfe00, 0xfe0f }, { 0xfeff, 0xfeff }, { 0xff0a, 0xff0f }, { 0xff1b, 0xff1b },
    };
    const uint32_t c = short_character(s);

    for (size_t i = 0; c != 0 && i < sizeof ranges / sizeof *ranges; i++) {
        if (c >= ranges[i][0] && c <= ranges[i][1]) return c;
    }
    return 0;
}

/* Returns true for characters that editors show as line breaks, but that this parser does
 * not treat as line breaks. After such a character in a comment, a rule would look active
 * but be ignored. */
static bool is_other_line_break(uint32_t c)
{
    return c == '\v' || c == '\f' || c == 0x85 || c == 0x2028 || c == 0x2029;
}

static bool check_comment(struct rule_reader *r, struct bytes comment)
{
    for (; comment.len > 0; rule_skip(&comment, 1)) {
        const uint32_t c =
            comment.ptr[0] < 0x80 ? comment.ptr[0] : short_character(comment);

        if (!is_other_line_break(c)) continue;
        return rule_mistake(
            r,
            "the comment contains an unsupported line break character (U+%04X): end "
            "lines with LF or CR LF",
            c);
    }
    return true;
}

static bool check_characters(struct rule_reader *r, struct bytes line)
{
    if (memchr(line.ptr, '\0', line.len) != NULL || text_is_utf16(line))
        return rule_mistake(r, "the rules are UTF-16 text or binary data: save them as "
                               "UTF-8");
    for (; line.len > 0; rule_skip(&line, line.ptr[0] == '\\' && line.len > 1 ? 2 : 1)) {
        const uint32_t c = rule_lookalike(line);

        if (c == 0) continue;
        return rule_mistake(
            r,
            "the rule contains U+%04X, an invisible or look-alike character that often "
            "comes from pasted text: retype the rule. If a node name really contains "
            "this character, quote the name and put a backslash before the character",
            c);
    }
    return true;
}

/* --- the path --- */

static bool read_path(struct rule_reader *r, struct bytes rest)
{
    char text[RULE_SHOWN_MAX + 4];
    struct bytes word;

    if (!rule_path_read(r, &rest)) return false;
    r->rule.only = rule_word(&rest, &word);
    if (r->rule.only && !bytes_equal(word, BYTES_LIT("only"))) {
        return rule_mistake(
            r,
            "unexpected `%s` after the path, where the rule must end or continue with "
            "the keyword `only`. If the path contains spaces, put it in \"quotes\"",
            rule_shown(word, text));
    }
    if (!rule_word(&rest, &word)) return true;
    return rule_mistake(r,
                        "unexpected `%s` after the keyword `only`, which must end the "
                        "rule: write one path per line",
                        rule_shown(word, text));
}

/* --- lines --- */

/* A comment begins with # at the start of a word, outside of quotes. */
static size_t comment_at(struct bytes line)
{
    bool quoted = false;

    for (size_t i = 0; i < line.len; i++) {
        const uint8_t c = line.ptr[i];

        const bool first = i == 0 || separates(line.ptr[i - 1]);

        if (quoted && c == '\\') i++;
        else if (c == '"' && (quoted || first || line.ptr[i - 1] == '/')) quoted = !quoted;
        else if (!quoted && first && c == '#') return i;
    }
    return line.len;
}

static struct bytes trim(struct bytes s)
{
    while (s.len > 0 && rule_is_space(s.ptr[0])) rule_skip(&s, 1);
    while (s.len > 0 && rule_is_space(s.ptr[s.len - 1])) s.len--;
    return s;
}

bool rule_line(struct bytes *text, struct bytes *line)
{
    if (text_without_bom(*text).len == 0) return false;
    *line = text_line(text);
    return true;
}

/* Finds the next line that has a rule, and strips its comment. */
static bool next_line(struct rule_reader *r, struct bytes *line)
{
    struct bytes comment;

    while (rule_line(&r->text, &comment)) {
        *line = bytes_of(comment.ptr, comment_at(comment));
        rule_skip(&comment, line->len);
        *line = trim(*line);
        r->line++;
        if (r->strict && !(check_characters(r, *line) && check_comment(r, comment)))
            return false;
        if (line->len > 0) return true;
    }
    return false;
}

static bool read_like(struct rule_reader *r, struct bytes rest)
{
    struct bytes more;
    char text[RULE_SHOWN_MAX + 4];

    if (!rule_word(&rest, &r->rule.like)) {
        return rule_mistake(r, "the keyword `like` requires a user name: write `like "
                               "USER`");
    }
    if (!access_name_fits(r->rule.like)) {
        return rule_mistake(
            r, "`%s` is not a valid user name: use at most 64 letters, digits, _ and -",
            rule_shown(r->rule.like, text));
    }
    if (!rule_word(&rest, &more)) return true;
    return rule_mistake(r,
                        "unexpected `%s`: a `like` rule takes one user name, so write a "
                        "separate line for each user",
                        rule_shown(more, text));
}

/* Returns the offset of a rule's path, which follows the words and begins with / or a quote. */
static size_t path_at(struct bytes rest)
{
    for (size_t i = 0; i < rest.len; i++) {
        if ((i == 0 || separates(rest.ptr[i - 1])) &&
            (rest.ptr[i] == '/' || rest.ptr[i] == '"')) {
            return i;
        }
    }
    return rest.len;
}

static bool read_rule(struct rule_reader *r, struct bytes rest)
{
    const size_t at = path_at(rest);
    struct bytes word;

    r->rule.words = bytes_of(rest.ptr, at);
    word = r->rule.words;
    if (at == rest.len) {
        return rule_mistake(r,
                            "the path is missing: write a rule such as `allow read /apps`");
    }
    if (!rule_word(&(struct bytes){ word.ptr, word.len }, &word)) {
        return rule_mistake(
            r, "the permission is missing before the path: write a rule such as "
               "`allow read /apps`");
    }
    return read_path(r, bytes_of(rest.ptr + at, rest.len - at));
}

bool rule_next(struct rule_reader *r)
{
    struct bytes line, first;
    char text[RULE_SHOWN_MAX + 4];

    buf_clear(&r->rule.path);
    r->rule = (struct rule){ .path = r->rule.path };
    if (r->mistake[0] != '\0' || !next_line(r, &line)) return false;
    r->rule.text = line;
    (void) rule_word(&line, &first);
    if (bytes_equal(first, BYTES_LIT("like"))) {
        r->rule.kind = RULE_LIKE;
        return read_like(r, line);
    }
    r->rule.kind = bytes_equal(first, BYTES_LIT("allow")) ? RULE_ALLOW : RULE_DENY;
    if (r->rule.kind == RULE_DENY && !bytes_equal(first, BYTES_LIT("deny"))) {
        return rule_mistake(r, "a rule must begin with allow, deny or like, not with `%s`",
                            rule_shown(first, text));
    }
    return read_rule(r, line);
}

void rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user)
{
    *r = (struct rule_reader){ .text = text, .user = user };
}

void rule_reader_fini(struct rule_reader *r)
{
    buf_fini(&r->rule.path);
}
