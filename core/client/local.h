/* local.h -- starts an embedded server for servers = "local:" or "local:/directory", by loading
 * the library of local_library.h. */
#ifndef CORE_CLIENT_LOCAL_H
#define CORE_CLIENT_LOCAL_H

#include "core/client/local_library.h"

struct local {
    struct tl_local *server; /* NULL if no embedded server was started */
    tl_local_close_fn *close;
    char address[LOCAL_ADDRESS_MAX]; /* the embedded server's address, as a server list */
    char why[LOCAL_WHY_MAX];
};

/* Returns the servers to connect to. If `servers` names an embedded server, this starts that
 * server and returns its address. Otherwise it returns `servers`. On failure, it returns NULL
 * and sets `code` and the error message. */
const char *local_begin(struct local *l, const char *servers, int *code);
/* Safe if no server was started. Do not call it in a forked child. */
void local_end(struct local *l);

#endif
