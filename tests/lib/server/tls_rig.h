/* tls_rig.h -- temporary certificate files, and both sides of one TLS connection.
 *
 * One side's output stays in `wire` until the test passes it to the other side, so the
 * test can truncate, change or extend it. */
#ifndef TESTS_LIB_TLS_RIG_H
#define TESTS_LIB_TLS_RIG_H

#include "core/tls/cert_generate.h"
#include "core/tls/tls.h"

enum { TLS_RIG_PATH_MAX = 300 };

/* Returns the path of `name` in the scratch directory, which is created on first use. */
const char *tls_rig_path(const char *name);
void tls_rig_write(const char *name, struct bytes content);
void tls_rig_wipe(void);

struct tls_rig_ca {
    struct buf key, certificate;
};
void tls_rig_ca_make(struct tls_rig_ca *ca, const char *cluster);
void tls_rig_ca_free(struct tls_rig_ca *ca);
/* Writes ca.pem, and the file `name` with a server's key, certificate and CA. */
void tls_rig_server(const struct tls_rig_ca *ca, const char *name,
                    const struct tls_cert_request *order);

/* Loads keys from the scratch directory. Reports a failure and returns NULL. */
struct tls_keys *tls_rig_keys(const char *name, bool is_client);

struct tls_rig_side {
    struct tls_conn *tls_conn;
    struct buf heard, wire; /* the plaintext received; the records sent */
    bool failed;
};
struct tls_rig_pair {
    struct tls_rig_side dials, accepts;
};

/* Only the TLS connections keep references to the keys. */
void tls_rig_pair_make(struct tls_rig_pair *p, struct tls_keys *dials,
                       struct tls_keys *accepts, enum tls_kind kind, const char *host);
void tls_rig_pair_free(struct tls_rig_pair *p);
void tls_rig_give(struct tls_rig_side *to, struct bytes wire);
/* Delivers all pending output in pieces of `step` bytes, until both sides are idle. */
void tls_rig_run(struct tls_rig_pair *p, size_t step);
void tls_rig_send(struct tls_rig_side *from, struct bytes text);
bool tls_rig_received(const struct tls_rig_side *by, const char *text);

#endif
