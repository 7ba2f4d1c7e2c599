/* tls_rig.h -- temporary certificate files, and both sides of one TLS connection.
 *
 * One side's output stays in `wire` until the test passes it to the other side, so the
 * test can truncate, change or extend it. */
#ifndef TESTS_LIB_TLS_RIG_H
#define TESTS_LIB_TLS_RIG_H

#include "core/tls/cert_generate.h"
#include "core/tls/tls.h"

enum { TLS_RIG_PATH_MAX = 300 };

/* Makes the directory, once; `name` lies in it from then on. */
const char *tls_rig_path(const char *name);
void tls_rig_write(const char *name, struct bytes content);
void tls_rig_wipe(void);

struct tls_rig_ca {
    struct buf key, certificate;
};
void tls_rig_ca_make(struct tls_rig_ca *ca, const char *cluster);
void tls_rig_ca_free(struct tls_rig_ca *ca);
/* Writes ca.pem, and NAME with key, certificate and CA of a server. */
void tls_rig_server(const struct tls_rig_ca *ca, const char *name,
                    const struct tls_cert_request *order);

/* Reads files of the directory; on failure it is stated, and NULL. */
struct tls_keys *tls_rig_keys(const char *name, bool is_client);

struct tls_rig_side {
    struct tls_conn *tls_conn;
    struct buf heard, wire; /* what the other one said; what this one has sent */
    bool failed;
};
struct tls_rig_pair {
    struct tls_rig_side dials, accepts;
};

/* Holds no reference to the keys beyond the seals' own. */
void tls_rig_pair_make(struct tls_rig_pair *p, struct tls_keys *dials,
                       struct tls_keys *accepts, enum tls_kind kind, const char *host);
void tls_rig_pair_free(struct tls_rig_pair *p);
void tls_rig_give(struct tls_rig_side *to, struct bytes wire);
/* Everything that was sent reaches the other side, in pieces of `step` bytes, until nobody
 * has anything to say. */
void tls_rig_run(struct tls_rig_pair *p, size_t step);
void tls_rig_send(struct tls_rig_side *from, struct bytes text);
bool tls_rig_received(const struct tls_rig_side *by, const char *text);

#endif
