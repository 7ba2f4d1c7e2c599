#include "core/access/rule.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/access/key.h"
#include "core/tree/path.h"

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

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static bool separates(uint8_t c)
{
    return is_space(c) || c == ',';
}

static void skip(struct bytes *s, size_t count)
{
    *s = bytes_of(s->ptr + count, s->len - count);
}

bool rule_word(struct bytes *words, struct bytes *word)
{
    size_t len = 0;

    while (words->len > 0 && separates(words->ptr[0])) skip(words, 1);
    while (len < words->len && !separates(words->ptr[len])) len++;
    *word = bytes_of(words->ptr, len);
    skip(words, len);
    return len > 0;
}

void rule_put_path(struct buf *out, struct bytes path)
{
    bool plain = true;

    for (size_t i = 0; i < path.len; i++)
        plain = plain && strchr(" \t\"*$\\#,", path.ptr[i]) == NULL;
    if (plain) {
        buf_put_bytes_raw(out, path);
        return;
    }
    buf_put_u8(out, '"');
    for (size_t i = 0; i < path.len; i++) {
        if (path.ptr[i] == '"' || path.ptr[i] == '\\') buf_put_u8(out, '\\');
        buf_put_u8(out, path.ptr[i]);
    }
    buf_put_u8(out, '"');
}

/* --- mistakes --- */

static bool mistake(struct rule_reader *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool mistake(struct rule_reader *r, const char *format, ...)
{
    const int head = snprintf(r->mistake, sizeof r->mistake, "line %u: ", r->line);
    va_list args;

    va_start(args, format);
    vsnprintf(r->mistake + head, sizeof r->mistake - (size_t) head, format, args);
    va_end(args);
    return false;
}

/* For a message: what is no text there is cut off. */
enum { SHOWN_MAX = 80 };
static const char *shown(struct bytes s, char text[SHOWN_MAX + 4])
{
    size_t len = 0;

    while (len < s.len && len < SHOWN_MAX && s.ptr[len] >= ' ' && s.ptr[len] != 127) len++;
    while (len > 0 && len < s.len && (s.ptr[len] & 0xc0) == 0x80)
        len--; /* no half character */
    memcpy(text, s.ptr, len);
    memcpy(text + len, len < s.len ? "..." : "", len < s.len ? 4 : 1);
    return text;
}

/* --- the path --- */

/* The path's own bytes, up to its end; `rest` is what stands behind it. */
static bool read_quoted(struct rule_reader *r, struct bytes *rest)
{
    struct buf *path = &r->rule.path;

    for (skip(rest, 1); rest->len > 0 && rest->ptr[0] != '"'; skip(rest, 1)) {
        if (rest->ptr[0] == '\\' && rest->len > 1) skip(rest, 1);
        buf_put_u8(path, rest->ptr[0]);
    }
    if (rest->len == 0) return mistake(r, "a quoted path is not closed: add a \"");
    skip(rest, 1);
    return true;
}

static bool read_plain(struct rule_reader *r, struct bytes *rest)
{
    static const char user[] = "${user}";
    struct buf *path = &r->rule.path;

    while (rest->len > 0 && !is_space(rest->ptr[0])) {
        if (rest->len >= strlen(user) && memcmp(rest->ptr, user, strlen(user)) == 0) {
            buf_put_bytes_raw(path, r->user);
            skip(rest, strlen(user));
        } else {
            buf_put_u8(path, rest->ptr[0]);
            skip(rest, 1);
        }
    }
    return true;
}

/* Stars that stand for a part become RULE_ANY. */
static bool mark_stars(struct rule_reader *r)
{
    struct buf *path = &r->rule.path;

    for (size_t i = 0; i < path->len; i++) {
        if (path->ptr[i] != '*') continue;
        if (path->ptr[i - 1] != '/' || (i + 1 < path->len && path->ptr[i + 1] != '/')) {
            return mistake(r, "* must be a whole path component, as in /apps/*/secrets; "
                              "quote the path if its name contains a star");
        }
        path->ptr[i] = RULE_ANY;
    }
    return true;
}

/* As path_check(), for which a star is a name like others. */
static bool check_path(struct rule_reader *r)
{
    struct buf copy = { 0 };
    char text[SHOWN_MAX + 4];

    buf_put_bytes_raw(&copy, buf_bytes(&r->rule.path));
    for (size_t i = 0; i < copy.len; i++) {
        if (copy.ptr[i] == RULE_ANY) copy.ptr[i] = '*';
    }
    const bool good = path_check(buf_bytes(&copy)) == 0;
    if (!good) {
        mistake(r, "%s: %s", shown(buf_bytes(&copy), text), path_mistake(buf_bytes(&copy)));
    }
    buf_fini(&copy);
    return good;
}

static bool read_path(struct rule_reader *r, struct bytes rest)
{
    const bool quoted = rest.ptr[0] == '"';
    char text[SHOWN_MAX + 4];
    struct bytes word;

    if (!(quoted ? read_quoted(r, &rest) : read_plain(r, &rest))) return false;
    /* Before stars are marked, for this byte is no part of any path. */
    if (r->rule.path.len == 0 ||
        memchr(r->rule.path.ptr, RULE_ANY, r->rule.path.len) != NULL) {
        return mistake(
            r, "invalid path: it must begin with / and contain no control characters");
    }
    if (!quoted && !mark_stars(r)) return false;
    if (!check_path(r)) return false;
    r->rule.only = rule_word(&rest, &word);
    if (r->rule.only && !bytes_equal(word, BYTES_LIT("only"))) {
        return mistake(r,
                       "unexpected `%s` after the path: only the word `only` may follow; "
                       "put a path that contains spaces in \"quotes\"",
                       shown(word, text));
    }
    if (!rule_word(&rest, &word)) return true;
    return mistake(r, "unexpected `%s` after `only`: write one path per line",
                   shown(word, text));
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
        else if (c == '"' && (quoted || first)) quoted = !quoted;
        else if (!quoted && first && c == '#') return i;
    }
    return line.len;
}

static struct bytes trim(struct bytes s)
{
    while (s.len > 0 && is_space(s.ptr[0])) skip(&s, 1);
    while (s.len > 0 && is_space(s.ptr[s.len - 1])) s.len--;
    return s;
}

/* The next line that says something. */
static bool next_line(struct rule_reader *r, struct bytes *line)
{
    while (r->text.at < r->text.end) {
        const size_t left = (size_t) (r->text.end - r->text.at);
        const uint8_t *end = memchr(r->text.at, '\n', left);
        const size_t len = end == NULL ? left : (size_t) (end - r->text.at);

        *line = bytes_of(r->text.at, len);
        line->len = comment_at(*line);
        *line = trim(*line);
        r->text.at += end == NULL ? len : len + 1;
        r->line++;
        if (line->len > 0) return true;
    }
    return false;
}

static bool read_like(struct rule_reader *r, struct bytes rest)
{
    struct bytes more;
    char text[SHOWN_MAX + 4];

    if (!rule_word(&rest, &r->rule.like)) {
        return mistake(r, "`like` requires a user name");
    }
    if (!access_name_fits(r->rule.like)) {
        return mistake(
            r, "`%s` is not a valid user name: use at most 64 letters, digits, _ and -",
            shown(r->rule.like, text));
    }
    if (!rule_word(&rest, &more)) return true;
    return mistake(r, "`%s`: like takes one name; write another line for it",
                   shown(more, text));
}

/* What begins with / or a quote is the path, and behind the words. */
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
        return mistake(r, "the path is missing: write a rule such as `allow read /apps`");
    }
    if (!rule_word(&(struct bytes){ word.ptr, word.len }, &word)) {
        return mistake(r, "the permission is missing before the path: write a rule such as "
                          "`allow read /apps`");
    }
    return read_path(r, bytes_of(rest.ptr + at, rest.len - at));
}

bool rule_next(struct rule_reader *r)
{
    struct bytes line, first;
    char text[SHOWN_MAX + 4];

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
        return mistake(r, "a rule begins with allow, deny or like, not with `%s`",
                       shown(first, text));
    }
    return read_rule(r, line);
}

void rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user)
{
    *r = (struct rule_reader){ .text = reader_of(text), .user = user };
}

void rule_reader_fini(struct rule_reader *r)
{
    buf_fini(&r->rule.path);
}

/* --- editing --- */

/* The same words, however they are set apart; a path in quotes as it is. */
static bool says_the_same(struct bytes a, struct bytes b)
{
    struct bytes first, second;

    a.len = comment_at(a);
    b.len = comment_at(b);
    a = trim(a);
    b = trim(b);
    while (a.len > 0 && a.ptr[0] != '"') {
        const bool more = rule_word(&a, &first);

        if (more != rule_word(&b, &second) || (more && !bytes_equal(first, second)))
            return false;
        a = trim(a);
        b = trim(b);
    }
    return bytes_equal(a, b);
}

bool rules_edit(struct bytes text, struct bytes line, bool removes, struct buf *out)
{
    struct reader r = reader_of(text);
    bool found = false;

    buf_clear(out);
    while (r.at < r.end) {
        const size_t left = (size_t) (r.end - r.at);
        const uint8_t *end = memchr(r.at, '\n', left);
        const struct bytes one = bytes_of(r.at, end == NULL ? left : (size_t) (end - r.at));
        const bool same = says_the_same(one, line);

        r.at += end == NULL ? one.len : one.len + 1;
        found = found || same;
        if (same && removes) continue;
        buf_put_bytes_raw(out, one);
        buf_put_u8(out, '\n');
    }
    if (removes || found) return found;
    buf_put_bytes_raw(out, line);
    buf_put_u8(out, '\n');
    return true;
}
