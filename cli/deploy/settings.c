#include "cli/deploy/settings.h"

#include <stdio.h>
#include <strings.h>

#include "core/base/text.h"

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

bool settings_address(struct bytes text, const char *advertised, const char *listening,
                      int port, struct server *s)
{
    char with_port[SERVER_TEXT_MAX];
    struct bytes value = settings_find(text, advertised);

    if (value.len == 0) value = settings_find(text, listening);
    if (value.len == 0) return false;
    const struct bytes first = text_trim(bytes_cut(&value, ','));

    snprintf(with_port, sizeof with_port, "%.*s:%d", (int) first.len,
             (const char *) first.ptr, port);
    return (server_parse(first, s) || server_parse(bytes_str(with_port), s)) &&
           !server_is_path(s);
}

void settings_peer(struct bytes text, char out[SERVER_TEXT_MAX])
{
    struct server s;

    out[0] = '\0';
    if (settings_address(text, "advertise-peer", "peer", PEER_PORT, &s))
        server_text(&s, out);
}

bool item_is_among(struct bytes item, struct bytes items)
{
    while (items.len > 0) {
        const struct bytes next = text_trim(bytes_cut(&items, ','));

        if (next.len == item.len &&
            strncasecmp((const char *) next.ptr, (const char *) item.ptr, item.len) == 0)
            return true;
    }
    return false;
}

bool word_is_among(const char *word, const char *words)
{
    for (struct bytes rest = bytes_str(words); rest.len > 0;) {
        if (bytes_equal(bytes_cut(&rest, ' '), bytes_str(word))) return true;
    }
    return false;
}
