/* rule_path.c -- reads and writes the path of a rule. See rule.h.
 *
 * Almost any character is legal in a node's name, so a mistyped path is usually a valid path
 * that matches nothing. A strict reader therefore rejects characters that look like syntax,
 * unless they are quoted. It is stricter for `deny`, where such a mistake grants access. */
#include <strings.h>

#include "core/access/rule_inside.h"
#include "core/tree/path.h"

#define USER_VARIABLE "${user}"

static const char syntax_in_allow[] = ",;";
static const char syntax_in_deny[] = ",;\\?[]{}()<>|#\"'`&!^";

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool starts_with(struct bytes s, const char *text)
{
    return s.len >= strlen(text) && memcmp(s.ptr, text, strlen(text)) == 0;
}

/* --- reading --- */

static bool at_name_start(const struct buf *path)
{
    return path->len > 0 && path->ptr[path->len - 1] == '/';
}

static bool looks_like_variable(struct bytes s)
{
    return starts_with(s, "${") || starts_with(s, "$(") ||
           (s.len >= 5 && strncasecmp((const char *) s.ptr, "$user", 5) == 0);
}

static bool check_plain(struct rule_reader *r, struct bytes rest)
{
    const bool denies = r->rule.kind == RULE_DENY;
    const bool is_last = rest.len == 1 || rule_is_space(rest.ptr[1]);
    const uint8_t c = rest.ptr[0];

    if (!is_one_of(c, denies ? syntax_in_deny : syntax_in_allow) &&
        !(denies && is_last && is_one_of(c, ".:"))) {
        return true;
    }
    return rule_mistake(r,
                        "unexpected `%c` in the path. To list several paths, write one "
                        "path per rule. If `%c` is part of a node name, put that name in "
                        "\"quotes\"",
                        c, c);
}

static bool check_quoted(struct rule_reader *r, struct bytes rest)
{
    const bool ends_name = rest.len > 1 && is_one_of(rest.ptr[1], "/\"");
    const uint8_t c = rest.ptr[0];

    if (c == '*' && r->rule.kind == RULE_DENY) {
        return rule_mistake(r, "* is not a wildcard inside quotes. For a wildcard, put the "
                               "* outside the quotes, as in /apps/*/\"my secrets\". For a "
                               "literal star, write \\*");
    }
    if (!(ends_name && is_one_of(c, ",; ")) && !(c == ' ' && at_name_start(&r->rule.path)))
        return true;
    return rule_mistake(
        r,
        "unexpected `%c` at the start or end of a quoted node name. To list several "
        "paths, write one path per rule. If the character is part of the name, escape it "
        "as `\\%c`",
        c, c);
}

static bool read_star(struct rule_reader *r, struct bytes *rest)
{
    rule_skip(rest, 1);
    if (!at_name_start(&r->rule.path) ||
        (rest->len > 0 && !is_one_of(rest->ptr[0], "/ \t"))) {
        return rule_mistake(r, "the wildcard * must be a whole path component, as in "
                               "/apps/*/secrets. If a node name contains a star, quote "
                               "the name and escape the star, as in \"a\\*b\"");
    }
    buf_put_u8(&r->rule.path, RULE_ANY);
    return true;
}

/* Takes one byte, escape sequence or variable. */
static bool read_item(struct rule_reader *r, struct bytes *rest, bool quoted)
{
    if (starts_with(*rest, USER_VARIABLE)) {
        buf_put_bytes_raw(&r->rule.path, r->user);
        rule_skip(rest, strlen(USER_VARIABLE));
        return true;
    }
    if (!quoted && rest->ptr[0] == '*') return read_star(r, rest);
    if (quoted && rest->ptr[0] == '\\' && rest->len > 1) {
        rule_skip(rest, 1);
    } else if (r->strict && looks_like_variable(*rest)) {
        return rule_mistake(r, "unknown variable in the path: only " USER_VARIABLE " is "
                               "supported; for a literal $, write \\$ inside \"quotes\"");
    } else if (r->strict && !(quoted ? check_quoted(r, *rest) : check_plain(r, *rest))) {
        return false;
    }
    if (rest->ptr[0] == RULE_ANY)
        return rule_mistake(r, "invalid path: it contains a control character");
    buf_put_u8(&r->rule.path, rest->ptr[0]);
    rule_skip(rest, 1);
    return true;
}

static bool read_quoted(struct rule_reader *r, struct bytes *rest)
{
    rule_skip(rest, 1);
    while (rest->len > 0 && rest->ptr[0] != '"') {
        if (!read_item(r, rest, true)) return false;
    }
    if (rest->len == 0)
        return rule_mistake(r, "a quoted path is not closed: add the "
                               "closing quotation mark");
    rule_skip(rest, 1);
    return true;
}

/* Like path_check(), with each wildcard taken as an ordinary name. */
static bool check_path(struct rule_reader *r)
{
    struct buf copy = { 0 };
    char text[RULE_SHOWN_MAX + 4];

    if (r->rule.path.len == 0) return rule_mistake(r, "invalid path: it must begin with /");
    buf_put_bytes_raw(&copy, buf_bytes(&r->rule.path));
    for (size_t i = 0; i < copy.len; i++) {
        if (copy.ptr[i] == RULE_ANY) copy.ptr[i] = '*';
    }
    const struct bytes path = buf_bytes(&copy);
    const bool good = path_check(path) == 0 ||
                      rule_mistake(r, "%s: %s", rule_shown(path, text), path_mistake(path));

    buf_fini(&copy);
    return good;
}

bool rule_path_read(struct rule_reader *r, struct bytes *rest)
{
    const struct buf *path = &r->rule.path;

    while (rest->len > 0 && !rule_is_space(rest->ptr[0])) {
        if (rest->ptr[0] != '"' || (path->len > 0 && !at_name_start(path))) {
            if (!read_item(r, rest, false)) return false;
            continue;
        }
        if (!read_quoted(r, rest)) return false;
        if (!starts_with(*rest, "/")) break;
    }
    return check_path(r);
}

/* --- writing --- */

/* One report can print a megabyte of paths. */
static bool is_ordinary(uint8_t c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

static bool needs_quotes(struct bytes path)
{
    for (struct bytes s = path; s.len > 0; rule_skip(&s, 1)) {
        if (is_ordinary(s.ptr[0])) continue;
        if (is_one_of(s.ptr[0], syntax_in_deny) || is_one_of(s.ptr[0], " *$") ||
            rule_lookalike(s) != 0 || (s.len == 1 && is_one_of(s.ptr[0], ".:"))) {
            return true;
        }
    }
    return false;
}

static bool needs_backslash(struct bytes path, size_t at)
{
    const uint8_t c = path.ptr[at];
    const bool at_edge =
        at == 0 || at + 1 == path.len || path.ptr[at - 1] == '/' || path.ptr[at + 1] == '/';

    return is_one_of(c, "\"\\*$") || (at_edge && is_one_of(c, ",; ")) ||
           rule_lookalike(bytes_of(path.ptr + at, path.len - at)) != 0;
}

void rule_put_path(struct buf *out, struct bytes path)
{
    if (!needs_quotes(path)) {
        buf_put_bytes_raw(out, path);
        return;
    }
    buf_put_u8(out, '"');
    for (size_t i = 0; i < path.len; i++) {
        if (!is_ordinary(path.ptr[i]) && needs_backslash(path, i)) buf_put_u8(out, '\\');
        buf_put_u8(out, path.ptr[i]);
    }
    buf_put_u8(out, '"');
}

static void put_pattern_name(struct buf *out, struct bytes name)
{
    bool quotes = false;

    for (size_t i = 0; i < name.len; i++) quotes |= is_one_of(name.ptr[i], " \t,#\"\\");
    if (quotes) buf_put_u8(out, '"');
    for (size_t i = 0; i < name.len; i++) {
        if (is_one_of(name.ptr[i], "\"\\")) buf_put_u8(out, '\\');
        buf_put_u8(out, name.ptr[i]);
    }
    if (quotes) buf_put_u8(out, '"');
}

void rule_put_pattern(struct buf *out, struct bytes pattern)
{
    if (starts_with(pattern, "\"")) {
        buf_put_bytes_raw(out, pattern);
        return;
    }
    for (size_t from = 0, i = 0; i <= pattern.len; i++) {
        if (i < pattern.len && pattern.ptr[i] != '/') continue;
        put_pattern_name(out, bytes_of(pattern.ptr + from, i - from));
        if (i < pattern.len) buf_put_u8(out, '/');
        from = i + 1;
    }
}
