/* rule_edit.c -- adds a rule to a user's text, or removes it. See rule.h. */
#include "core/access/recipe_words.h"
#include "core/access/rule_inside.h"

/* With this user name, a path that has the variable differs from one that names a user. */
#define ANY_USER BYTES_LIT("${user}")

static bool has_word(struct bytes words, struct bytes wanted)
{
    struct bytes word;

    while (rule_word(&words, &word)) {
        if (bytes_equal(word, wanted)) return true;
    }
    return false;
}

static bool has_words(struct bytes words, struct bytes wanted)
{
    struct bytes word;

    while (rule_word(&wanted, &word)) {
        if (!has_word(words, word)) return false;
    }
    return true;
}

static bool is_own(const struct rule *rule)
{
    return own_names(rule->words).ptr != NULL;
}

/* The permissions of a rule, the recipes that it owns, or the user that it inherits from. */
static struct bytes words_of(const struct rule *rule)
{
    if (is_own(rule)) return own_names(rule->words);
    return rule->kind == RULE_LIKE ? rule->like : rule->words;
}

static bool same_target(const struct rule *a, const struct rule *b)
{
    return a->kind == b->kind && a->only == b->only && is_own(a) == is_own(b) &&
           a->path.len == b->path.len &&
           (a->path.len == 0 || memcmp(a->path.ptr, b->path.ptr, a->path.len) == 0);
}

static void put_line(struct buf *out, struct bytes line)
{
    buf_put_bytes_raw(out, line);
    buf_put_u8(out, '\n');
}

/* `words` is a part of `line`. The line is dropped if none of them remains. */
static void put_line_without(struct buf *out, struct bytes line, struct bytes words,
                             struct bytes removed)
{
    const uint8_t *after = words.ptr + words.len;
    const size_t start = out->len;
    struct bytes word;
    bool any = false;

    buf_put(out, line.ptr, (size_t) (words.ptr - line.ptr));
    while (rule_word(&words, &word)) {
        if (has_word(removed, word)) continue;
        buf_put_u8(out, ' ');
        buf_put_bytes_raw(out, word);
        any = true;
    }
    buf_put_u8(out, ' ');
    put_line(out, bytes_of(after, (size_t) (line.ptr + line.len - after)));
    if (!any) out->len = start;
}

/* Copies one line to `out`. If it has the target of `wanted`, its words go to `found`. */
static void edit_line(struct bytes line, const struct rule *wanted, bool removes,
                      struct buf *found, struct buf *out)
{
    struct rule_reader r;
    struct bytes words = words_of(wanted), word;
    bool changes = false;

    rule_reader_init(&r, line, ANY_USER);
    if (rule_next(&r) && same_target(&r.rule, wanted)) {
        buf_put_bytes_raw(found, words_of(&r.rule));
        buf_put_u8(found, ' ');
        while (removes && rule_word(&words, &word))
            changes |= has_word(words_of(&r.rule), word);
    }
    if (changes) put_line_without(out, line, words_of(&r.rule), words_of(wanted));
    else put_line(out, line);
    rule_reader_fini(&r);
}

static enum rules_edit_result edit(struct bytes text, const struct rule *wanted,
                                   bool removes, struct buf *out)
{
    struct buf found = { 0 };
    struct bytes line;

    while (rule_line(&text, &line)) edit_line(line, wanted, removes, &found, out);
    const bool exists = found.len > 0 && has_words(buf_bytes(&found), words_of(wanted));

    buf_fini(&found);
    if (removes) return exists ? RULES_CHANGED : RULES_NOT_FOUND;
    if (exists) return RULES_UNCHANGED;
    put_line(out, wanted->text);
    return RULES_CHANGED;
}

enum rules_edit_result rules_edit(struct bytes text, struct bytes line, bool removes,
                                  struct buf *out)
{
    enum rules_edit_result result = RULES_INVALID;
    struct rule_reader r;

    buf_clear(out);
    rule_reader_init(&r, line, ANY_USER);
    r.strict = !removes;
    if (!rule_next(&r) || r.text.len > 0) {
        const char *reason = strstr(r.mistake, ": "); /* after the line number */

        buf_put_text(out, reason != NULL ? reason + 2 : "a rule must be a single line");
    } else {
        result = edit(text, &r.rule, removes, out);
    }
    rule_reader_fini(&r);
    return result;
}
