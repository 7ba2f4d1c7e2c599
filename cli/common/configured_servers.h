/* configured_servers.h -- derives a cluster's client addresses from one server's configuration.
 *
 * `members` lists peer addresses. Each server's client port is assumed to be as far from its
 * peer port as this server's is. One correct guess is enough, because servers name each other. */
#ifndef CLI_COMMON_CONFIGURED_SERVERS_H
#define CLI_COMMON_CONFIGURED_SERVERS_H

#include "core/client/protocol/servers.h"

/* Copies a setting's value, or returns false if it is not set. */
typedef bool (*setting_find_fn)(const char *key, char *value, size_t size);

/* Lists this server first. Returns false if the configuration has no client address. */
bool configured_servers_guess(setting_find_fn find, struct servers *out);

#endif
