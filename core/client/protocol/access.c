#include "core/client/protocol/access.h"

#include <stdio.h>

#include "core/base/suggest.h"
#include "core/base/escape.h"
#include "core/base/pem.h"

struct access_parser {
    struct access *a;
    char *why;
    unsigned line;
    bool has_own; /* a private key: its certificate says who this is */
};

static bool refuse(const struct access_parser *p, const char *text)
{
    if (p->line == 0) {
        snprintf(p->why, ACCESS_WHY_MAX, "%s", text);
    } else {
        snprintf(p->why, ACCESS_WHY_MAX, "line %u: %s", p->line, text);
    }
    return false;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static struct bytes trim(struct bytes t)
{
    while (t.len > 0 && is_blank(t.ptr[0])) t = bytes_of(t.ptr + 1, t.len - 1);
    while (t.len > 0 && is_blank(t.ptr[t.len - 1])) t.len--;
    return t;
}

/* --- the values --- */

static bool is_word(struct bytes t)
{
    for (size_t i = 0; i < t.len; i++) {
        if (t.ptr[i] <= ' ' || t.ptr[i] > '~') return false;
    }
    return t.len > 0;
}

static bool take_cluster(struct access_parser *p, struct bytes value)
{
    if (!is_word(value) || value.len > ACCESS_CLUSTER_MAX) {
        return refuse(
            p, "the cluster name must have 1 to 64 printable characters and no spaces");
    }
    memcpy(p->a->cluster, value.ptr, value.len);
    return true;
}

static bool take_servers(struct access_parser *p, struct bytes value)
{
    char text[SERVERS_MAX * 64], why[SERVERS_WHY_MAX];

    if (value.len >= sizeof text || memchr(value.ptr, '\0', value.len) != NULL) {
        return refuse(p, "the server list is too long: one server is enough, because the "
                         "client discovers the others");
    }
    snprintf(text, sizeof text, "%.*s", (int) value.len, (const char *) value.ptr);
    if (servers_parse_why(text, &p->a->servers, why) == 0) return true;
    return refuse(p, why);
}

/* What it says must never be in a message. */
static bool take_key(struct access_parser *p, struct bytes value)
{
    const uint8_t *dot = value.len == 0 ? NULL : memchr(value.ptr, '.', value.len);
    const uint8_t *end = value.ptr + value.len;
    const uint8_t *next =
        dot == NULL ? NULL : memchr(dot + 1, '.', (size_t) (end - dot - 1));

    if (!is_word(value) || value.len > ACCESS_KEY_MAX || dot == value.ptr || next == NULL ||
        next == dot + 1 || next + 1 == end) {
        return refuse(p, "the key is incomplete: it must be NAME.NUMBER.SECRET on one "
                         "line, as written by `tidelock user add`");
    }
    memcpy(p->a->key, value.ptr, value.len);
    return true;
}

static const struct name {
    const char *text;
    bool (*take)(struct access_parser *p, struct bytes value);
} names[] = { { "cluster", take_cluster },
              { "servers", take_servers },
              { "key", take_key } };

enum { NAMES = sizeof names / sizeof names[0] };

/* --- the lines --- */

static bool pass_over(const struct access_parser *p, struct bytes name)
{
    const struct escaped_text shown = escape_text(name);
    struct suggest n = suggest_of(shown.text);
    char text[160];

    for (size_t i = 0; i < NAMES; i++) suggest_try(&n, names[i].text);
    if (n.word == NULL) return true;
    snprintf(text, sizeof text, "unknown setting '%.64s'; did you mean %s?", shown.text,
             n.word);
    return refuse(p, text);
}

/* Without what the line says: it may be half a key. */
static bool take_line(struct access_parser *p, struct bytes line)
{
    const uint8_t *equals = line.len == 0 ? NULL : memchr(line.ptr, '=', line.len);

    if (line.len == 0 || line.ptr[0] == '#') return true;
    if (equals == NULL && p->a->pem.len > 0) return true; /* a CA bundle's own headings */
    if (equals == NULL) {
        return refuse(
            p, "expected `name = value`, a comment that begins with #, or a PEM block");
    }
    const struct bytes name = trim(bytes_of(line.ptr, (size_t) (equals - line.ptr)));
    const size_t rest = line.len - (size_t) (equals + 1 - line.ptr);

    for (size_t i = 0; i < NAMES; i++) {
        if (bytes_equal(name, bytes_str(names[i].text))) {
            return names[i].take(p, trim(bytes_of(equals + 1, rest)));
        }
    }
    return pass_over(p, name);
}

/* Concatenated files may each begin with a byte order mark. */
static struct bytes without_bom(struct bytes text)
{
    const bool has_bom = bytes_begin_with(text, bytes_str("\xef\xbb\xbf"));

    return has_bom ? bytes_of(text.ptr + 3, text.len - 3) : text;
}

static bool take_lines(struct access_parser *p, struct bytes text)
{
    bool in_pem = false;

    while (text.len > 0) {
        const struct bytes at = without_bom(text),
                           line = trim(without_bom(bytes_cut(&text, '\n')));

        p->line++;
        if (bytes_begin_with(line, bytes_str("-----BEGIN "))) {
            if (p->a->pem.len == 0) p->a->pem = at;
            if (memmem(line.ptr, line.len, "PRIVATE KEY", 11) != NULL) p->has_own = true;
            in_pem = true;
        } else if (bytes_begin_with(line, bytes_str("-----END "))) {
            in_pem = false;
        } else if (!in_pem && !take_line(p, line)) {
            return false;
        }
    }
    return !in_pem ||
           refuse(p, "the file ends in the middle of a certificate: copy the whole file");
}

bool access_parse(struct bytes text, struct access *a, char why[ACCESS_WHY_MAX])
{
    struct access_parser p = { .a = a, .why = why };

    *a = (struct access){ 0 };
    if (pem_wrong_format(text) != NULL) return refuse(&p, pem_wrong_format(text));
    text = without_bom(text);
    if (text.len == 0) {
        return refuse(&p,
                      "the file is empty: create an access file with `tidelock user add`");
    }
    if (!take_lines(&p, text)) return false;
    p.line = 0;
    if (a->key[0] != '\0' || p.has_own) return true;
    return refuse(&p, "the file contains no key, so it is incomplete or not an access "
                      "file: create one with `tidelock user add`");
}
