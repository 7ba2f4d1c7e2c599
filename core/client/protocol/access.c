#include "core/client/protocol/access.h"

#include <stdio.h>

#include "core/base/suggest.h"
#include "core/base/escape.h"
#include "core/base/pem.h"
#include "core/base/setting.h"
#include "core/base/text.h"

struct access_parser {
    struct access *a;
    char *why;
    unsigned line;
    bool in_bundle;         /* the parser has reached the PEM blocks or their headings */
    struct bytes values[3]; /* the last value of each setting */
    unsigned lines[3];
    bool has_own; /* the file has a private key, for a client certificate */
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
    p->a->cluster[value.len] = '\0';
    return true;
}

static bool take_servers(struct access_parser *p, struct bytes value)
{
    char text[SERVERS_MAX * 64], why[SERVERS_WHY_MAX];

    if (value.len >= sizeof text || memchr(value.ptr, '\0', value.len) != NULL) {
        return refuse(p, "the server list is too long: shorten it; the client discovers "
                         "the other servers by itself");
    }
    snprintf(text, sizeof text, "%.*s", (int) value.len, (const char *) value.ptr);
    if (servers_parse_why(text, &p->a->servers, why) == 0) return true;
    return refuse(p, why);
}

/* The key must never appear in an error message. */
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
    p->a->key[value.len] = '\0';
    return true;
}

static const struct name {
    const char *text;
    bool (*take)(struct access_parser *p, struct bytes value);
} names[] = { { "cluster", take_cluster },
              { "servers", take_servers },
              { "key", take_key } };

enum { NAMES = sizeof names / sizeof names[0] };
static_assert(NAMES == 3, "struct access_parser has room for each");

static bool take_values(struct access_parser *p)
{
    for (size_t i = 0; i < NAMES; i++) {
        p->line = p->lines[i];
        if (p->line != 0 && !names[i].take(p, p->values[i])) return false;
    }
    return true;
}

/* --- the lines --- */

static bool pass_over(const struct access_parser *p, const char *name)
{
    const struct escaped_text shown = escape_text(bytes_str(name));
    struct suggest n = suggest_of(shown.text);
    char text[160];

    for (size_t i = 0; i < NAMES; i++) suggest_try(&n, names[i].text);
    if (n.word == NULL) return true;
    snprintf(text, sizeof text, "unknown setting '%.64s'; did you mean %s?", shown.text,
             n.word);
    return refuse(p, text);
}

/* Recognizes the headings that `openssl pkcs12` and `openssl x509 -text` print before the first
 * PEM block. */
static bool is_bundle_heading(struct bytes line)
{
    return bytes_begin_with(line, BYTES_LIT("Bag Attributes")) ||
           bytes_equal(line, BYTES_LIT("Certificate:"));
}

/* Error messages never quote the line, because it may contain part of a key. */
static bool take_line(struct access_parser *p, struct bytes line)
{
    struct setting s;
    const char *mistake = setting_read(line, &s);
    char text[160];

    if (is_bundle_heading(line)) p->in_bundle = true;
    if (s.value.ptr == NULL) {
        return mistake == NULL || p->in_bundle ||
               refuse(p, "expected `name = value`, a comment that begins with #, or a PEM "
                         "block");
    }
    for (size_t i = 0; i < NAMES; i++) {
        if (strcmp(s.key, names[i].text) != 0) continue;
        p->values[i] = s.value;
        p->lines[i] = p->line;
        if (mistake == NULL) return true;
        snprintf(text, sizeof text, "%s %s", names[i].text, mistake);
        return refuse(p, text);
    }
    return pass_over(p, s.key);
}

static bool take_lines(struct access_parser *p, struct bytes text)
{
    struct pem_reader r = { .rest = text };
    struct pem_part part;

    while (pem_next(&r, &part)) {
        p->line = r.line;
        if (part.label.ptr == NULL) {
            if (!take_line(p, part.text)) return false;
            continue;
        }
        if (p->a->pem.len == 0) {
            p->a->pem = bytes_of(part.source.ptr, part.source.len + r.rest.len);
        }
        if (pem_is(&part, "PRIVATE KEY")) p->has_own = true;
        p->in_bundle = true;
    }
    p->line = r.line;
    return r.mistake == NULL || refuse(p, r.mistake);
}

bool access_parse(struct bytes text, struct access *a, char why[ACCESS_WHY_MAX])
{
    struct access_parser p = { .a = a, .why = why };

    *a = (struct access){ 0 };
    if (pem_wrong_format(text) != NULL) return refuse(&p, pem_wrong_format(text));
    text = text_without_bom(text);
    if (text.len == 0) {
        return refuse(&p,
                      "the file is empty: create an access file with `tidelock user add`");
    }
    if (!take_lines(&p, text) || !take_values(&p)) return false;
    p.line = 0;
    if (a->key[0] != '\0' || p.has_own) return true;
    /* A cluster without users needs no key. */
    if (a->servers.count > 0 && a->pem.len > 0) return true;
    return refuse(&p, "the file contains no key, so it is incomplete or not an access "
                      "file: create one with `tidelock user add`");
}
