/* rule_edit.c -- adds a rule to a user's text, or removes it. See rule.h. */
#include <stdlib.h>

#include "core/access/recipe_words.h"
#include "core/access/rule_inside.h"

/* With this user name, a path that has the variable differs from one that names a user. */
#define ANY_USER BYTES_LIT("${user}")

/* A word of the rule to add or remove. The words are sorted and distinct, because both that rule
 * and the text can have thousands. */
struct wanted_word {
    struct bytes word;
    bool is_found; /* in a rule with the same target */
};

static int compare_words(const void *a, const void *b)
{
    const struct wanted_word *x = a, *y = b;

    return bytes_cmp(x->word, y->word);
}

struct wanted {
    const struct rule *rule;
    struct wanted_word *words;
    size_t count, found_count;
};

static void wanted_sort(struct wanted *w, struct bytes words)
{
    struct wanted_word one = { 0 };
    size_t count = 0;

    w->words = mem_alloc((words.len / 2 + 1) * sizeof one);
    while (rule_word(&words, &one.word)) w->words[count++] = one;
    qsort(w->words, count, sizeof one, compare_words);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || compare_words(&w->words[w->count - 1], &w->words[i]) != 0)
            w->words[w->count++] = w->words[i];
    }
}

static struct wanted_word *wanted_find(const struct wanted *w, struct bytes word)
{
    const struct wanted_word key = { .word = word };

    return bsearch(&key, w->words, w->count, sizeof key, compare_words);
}

/* False: none of the words is wanted. */
static bool wanted_note_found(struct wanted *w, struct bytes words)
{
    struct bytes word;
    bool any = false;

    while (rule_word(&words, &word)) {
        struct wanted_word *one = wanted_find(w, word);

        if (one == NULL) continue;
        w->found_count += !one->is_found;
        any = one->is_found = true;
    }
    return any;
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
                             const struct wanted *removed)
{
    const uint8_t *after = words.ptr + words.len;
    const size_t start = out->len;
    struct bytes word;
    bool any = false;

    buf_put(out, line.ptr, (size_t) (words.ptr - line.ptr));
    while (rule_word(&words, &word)) {
        if (wanted_find(removed, word) != NULL) continue;
        buf_put_u8(out, ' ');
        buf_put_bytes_raw(out, word);
        any = true;
    }
    buf_put_u8(out, ' ');
    put_line(out, bytes_of(after, (size_t) (line.ptr + line.len - after)));
    if (!any) out->len = start;
}

/* Copies one line to `out`. If it has the wanted target, its words count as found. */
static void edit_line(struct bytes line, struct wanted *wanted, bool removes,
                      struct buf *out)
{
    struct rule_reader r;

    rule_reader_init(&r, line, ANY_USER);
    const bool overlaps = rule_next(&r) && same_target(&r.rule, wanted->rule) &&
                          wanted_note_found(wanted, words_of(&r.rule));

    if (removes && overlaps) put_line_without(out, line, words_of(&r.rule), wanted);
    else put_line(out, line);
    rule_reader_fini(&r);
}

static enum rules_edit_result edit(struct bytes text, const struct rule *rule, bool removes,
                                   struct buf *out)
{
    struct wanted wanted = { .rule = rule };
    struct bytes line;

    wanted_sort(&wanted, words_of(rule));
    while (rule_line(&text, &line)) edit_line(line, &wanted, removes, out);
    const bool exists = wanted.count > 0 && wanted.found_count == wanted.count;

    free(wanted.words);
    if (removes) return exists ? RULES_CHANGED : RULES_NOT_FOUND;
    if (exists) return RULES_UNCHANGED;
    put_line(out, rule->text);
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
