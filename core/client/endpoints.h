/* endpoints.h -- derives a client's servers, access file and CA from its options. */
#ifndef CORE_CLIENT_ENDPOINTS_H
#define CORE_CLIENT_ENDPOINTS_H

#include "core/client/local.h"
#include "core/client/protocol/servers.h"
#include "core/client/tidelock.h"

/* Returns the access file to use, or NULL. An embedded server needs none. */
const char *endpoints_access(const tl_options *o);
/* Finds the servers, and starts an embedded server if the options name one. Also validates the
 * access and CA files up front: if one is invalid, sets the error message and returns
 * ERR_CONFIG. */
int endpoints_find(const tl_options *o, struct local *local, struct servers *servers);

#endif
