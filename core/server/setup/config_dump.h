/* config_dump.h -- lists the effective configuration: each key, its value, and where the
 * value came from. */
#ifndef CORE_SERVER_SETUP_CONFIG_DUMP_H
#define CORE_SERVER_SETUP_CONFIG_DUMP_H

#include "core/server/setup/config_keys.h"

/* Records a value that was set. `file` is NULL for a flag. */
void config_dump_add(struct config *c, const struct config_key *k, const char *file,
                     const char *value);

struct config_setting {
    const char *name;
    char value[CONFIG_PATH_MAX]; /* "" if the key has the default that --help shows */
    const char *from;            /* the source: "flag", "file" or "default" */
};
/* Describes the key at this index of the table. Returns false if there is none. */
bool config_setting(const struct config *c, unsigned index, struct config_setting *s);

#endif
