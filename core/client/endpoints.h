/* endpoints.h -- derives a client's servers, access file and CA from its options. */
#ifndef CORE_CLIENT_ENDPOINTS_H
#define CORE_CLIENT_ENDPOINTS_H

#include "core/client/local.h"
#include "core/client/protocol/servers.h"
#include "core/client/tidelock.h"

/* The access file that counts; NULL: none. A server within the program needs none. */
const char *endpoints_access(const tl_options *o);
/* A local server is running then. ERR_CONFIG, with the message set: files that are of no
 * use now may be later, but the first connection would fail. */
int endpoints_find(const tl_options *o, struct local *local, struct servers *servers);

#endif
