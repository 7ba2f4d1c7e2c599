/* functions.h -- a table of pointers to the functions of core/tls, exported by libtidelock-tls.
 * libtidelock loads that library only when TLS is requested, so applications without TLS do not
 * need OpenSSL.
 *
 * Add fields only at the end, because the two libraries may be from different releases. */
#ifndef CORE_TLS_FUNCTIONS_H
#define CORE_TLS_FUNCTIONS_H

#include "core/tls/tls.h"

#define TLS_LIBRARY "libtidelock-tls.so.0"

struct tls_functions {
    size_t size; /* the size of this struct in the library that provides it */
    bool (*file_next)(const char **files, char path[TLS_PATH_MAX]);
    /* Loads a client's keys. The files only need to contain a CA. */
    struct tls_keys *(*keys_read)(const char *files, char why[TLS_WHY_MAX]);
    struct tls_keys *(*keys_hold)(struct tls_keys *k);
    void (*keys_drop)(struct tls_keys *k);
    struct tls_conn *(*create)(struct tls_keys *keys, enum tls_kind kind, const char *host);
    void (*free)(struct tls_conn *s);
    bool (*begin)(struct tls_conn *s, struct buf *wire);
    bool (*open)(struct tls_conn *s, struct bytes wire, struct buf *plain,
                 struct buf *answer);
    bool (*put)(struct tls_conn *s, struct bytes plain, struct buf *wire);
    bool (*is_ready)(const struct tls_conn *s);
    const char *(*why)(const struct tls_conn *s);
    /* Like keys_read, for PEM that is already in memory. `name` is used in `why`. */
    struct tls_keys *(*keys_take)(const char *name, struct bytes pem,
                                  char why[TLS_WHY_MAX]);
    void (*expect)(struct tls_conn *s, const char *cluster, const char *by);
};

__attribute__((visibility("default"))) extern const struct tls_functions tl_seal_functions;

#endif
