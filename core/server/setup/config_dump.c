#include "core/server/setup/config_dump.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Each entry of config.told consists of the key's index, a source byte ('f' for a file, 'F' for
 * a flag), the value and a NUL. If the value does not fit, the entry records only that the key
 * was set. */
void config_dump_add(struct config *c, const struct config_key *k, const char *file,
                     const char *value)
{
    const uint64_t bit = UINT64_C(1) << config_key_index(k);
    const size_t len = strlen(value) + 1;

    if (file == NULL) c->by_flag |= bit;
    else c->by_file |= bit;
    if (c->told_len + 2 + len > sizeof c->told) return;
    c->told[c->told_len++] = (char) (config_key_index(k) + 1);
    c->told[c->told_len++] = file == NULL ? 'F' : 'f';
    memcpy(c->told + c->told_len, value, len);
    c->told_len += (uint32_t) len;
}

/* Returns the last value that `source` (a file or a flag) set for the key, or "". */
static const char *given(const struct config *c, unsigned index, char source)
{
    const char *found = "";

    for (uint32_t at = 0; at < c->told_len;) {
        const char *value = c->told + at + 2;
        if (c->told[at] == (char) (index + 1) && c->told[at + 1] == source) found = value;
        at += 2 + (uint32_t) strlen(value) + 1;
    }
    return found;
}

static void put_default(const struct config *c, const struct config_key *k, char *out)
{
    const void *at = (const char *) c + k->at;

    if (k->kind == CONFIG_SWITCH)
        snprintf(out, CONFIG_PATH_MAX, "%s", *(const bool *) at ? "yes" : "no");
    if (k->kind == CONFIG_NUMBER)
        snprintf(out, CONFIG_PATH_MAX, "%" PRIu64,
                 k->size == sizeof(uint64_t) ? *(const uint64_t *) at
                                             : *(const uint32_t *) at);
}

bool config_setting(const struct config *c, unsigned index, struct config_setting *s)
{
    const struct config_key *k = config_key_at(index);
    const uint64_t bit = UINT64_C(1) << index;

    if (k == NULL) return false;
    *s = (struct config_setting){ .name = k->name, .from = "default" };
    if (c->by_flag & bit) s->from = "flag";
    else if (c->by_file & bit) s->from = "file";
    if (s->from[0] == 'd') put_default(c, k, s->value);
    else
        snprintf(s->value, sizeof s->value, "%s",
                 given(c, index, c->by_flag & bit ? 'F' : 'f'));
    return true;
}
