/* exposed.c -- determines whether other machines can reach a server. See config.h. */
#include <strings.h>

#include "core/server/setup/config.h"

static bool is_reachable(const struct address *a)
{
    return a->host[0] != '\0' && strncmp(a->host, "127.", 4) != 0 &&
           strcmp(a->host, "::1") != 0 && strcasecmp(a->host, "localhost") != 0;
}

bool config_is_exposed(const struct config *c)
{
    return c->access != ACCESS_CLOSED &&
           (is_reachable(&c->client) || is_reachable(&c->zookeeper));
}
