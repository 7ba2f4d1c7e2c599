/* functions.h -- core/tls as a table, for libtidelock: it loads this part when TLS is
 * asked for, so that programs without it need no OpenSSL.
 *
 * It only grows at its end: the two may be of different releases. */
#ifndef CORE_TLS_FUNCTIONS_H
#define CORE_TLS_FUNCTIONS_H

#include "core/tls/tls.h"

#define SEAL_LIBRARY "libtidelock-tls.so.0"

struct seal_functions {
    size_t size; /* of this struct, in the library that has it */
    bool (*file_next)(const char **files, char path[SEAL_PATH_MAX]);
    /* Of a client: the files need no more than a CA. */
    struct seal_keys *(*keys_read)(const char *files, char why[SEAL_WHY_MAX]);
    struct seal_keys *(*keys_hold)(struct seal_keys *k);
    void (*keys_drop)(struct seal_keys *k);
    struct seal *(*create)(struct seal_keys *keys, enum seal_kind kind, const char *host);
    void (*free)(struct seal *s);
    bool (*begin)(struct seal *s, struct buf *wire);
    bool (*open)(struct seal *s, struct bytes wire, struct buf *plain, struct buf *answer);
    bool (*put)(struct seal *s, struct bytes plain, struct buf *wire);
    bool (*is_ready)(const struct seal *s);
    const char *(*why)(const struct seal *s);
    /* As keys_read, of PEM that was read already; `name` stands in `why`. */
    struct seal_keys *(*keys_take)(const char *name, struct bytes pem,
                                   char why[SEAL_WHY_MAX]);
    void (*expect)(struct seal *s, const char *cluster, const char *by);
};

__attribute__((visibility("default"))) extern const struct seal_functions tl_seal_functions;

#endif
