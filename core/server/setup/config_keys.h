/* config_keys.h -- what can be configured: each key's name, what it may be, and where it
 * goes.
 *
 * Internal to core/server: config.c reads flags and files by this table, and --help prints
 * it. The bounds of a number stand here only, so a refusal and the check cannot differ. */
#ifndef CORE_SERVER_SETUP_CONFIG_KEYS_H
#define CORE_SERVER_SETUP_CONFIG_KEYS_H

#include "core/server/setup/config.h"

enum { CONFIG_EXPECTED_MAX = 400 };
enum { CONFIG_CONTAINER_DELAY_MS = 60000 }; /* CONTAINER_GRACE_MS, which a leader can only shorten */

struct config_key {
    const char *name;
    enum {
        CONFIG_NUMBER = 1,
        CONFIG_SWITCH,
        CONFIG_PARSED
    } kind; /* as a flag, the name of a
               switch is enough */
    const char *help;  /* a final "Default: ..." gets its own column in the manual */
    size_t at, size;   /* of the field of struct config: NUMBER, SWITCH */
    uint64_t min, max; /* NUMBER */
    bool (*set)(struct config *c, const char *value); /* PARSED */
    const char *expected;                             /* PARSED: what the value must be */
    /* PARSED: says more in `text`, which has what it must be; or NULL. */
    void (*explain)(const char *value, char text[CONFIG_EXPECTED_MAX]);
};

const struct config_key *config_key_find(const char *name); /* NULL: there is none */
const char *config_key_nearest(const char *name); /* of what was meant; NULL: nothing is near */
unsigned config_key_index(const struct config_key *k);      /* below 64, each its own */
const struct config_key *config_key_at(unsigned index);     /* NULL: there are no more */
/* False: the value is none for this key, and *c is not to be used. */
bool config_key_set(const struct config_key *k, struct config *c, const char *value);
/* What is wrong with a value that was refused: "must be a number from 1 to 16". */
void config_key_mistake(const struct config_key *k, const char *value,
                        char text[CONFIG_EXPECTED_MAX]);

/* "1=host:port,2=host:port", with commas, blanks or newlines between them. */
bool config_members_parse(struct config *c, const char *value);
bool config_is_switched(const char *value); /* whether it is one for a switch: yes, off, ... */
char *config_trim(char *text); /* without blanks at either end, within `text` */

#endif
