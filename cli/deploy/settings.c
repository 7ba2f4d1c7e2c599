#include "cli/deploy/settings.h"

bool settings_next(struct settings *each)
{
    struct pem_part part;

    while (pem_next(&each->reader, &part)) {
        if (part.label.ptr != NULL) continue;
        each->line = part.text;
        each->mistake = setting_read(part.text, &each->at);
        if (each->mistake != NULL) return false;
        if (each->at.value.ptr != NULL) return true;
    }
    each->at.key[0] = '\0';
    each->mistake = each->reader.mistake;
    return false;
}

struct bytes settings_find(struct bytes text, const char *key)
{
    struct bytes value = { 0 };

    for (struct settings each = settings_of(text); settings_next(&each);) {
        if (strcmp(each.at.key, key) == 0) value = each.at.value;
    }
    return value;
}

bool settings_contain(struct bytes text, const struct setting *s)
{
    const struct bytes value = settings_find(text, s->key);

    return value.ptr != NULL && bytes_equal(value, s->value);
}

bool word_is_among(const char *word, const char *words)
{
    for (struct bytes rest = bytes_str(words); rest.len > 0;) {
        if (bytes_equal(bytes_cut(&rest, ' '), bytes_str(word))) return true;
    }
    return false;
}
