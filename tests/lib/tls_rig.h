/* tls_rig.h -- certificates in files of a test's own, and two sides of one connection.
 *
 * What one side sends lies in `wire` until the test gives it to the other one, so that it
 * can be cut, bent and added to. */
#ifndef TESTS_LIB_TLS_RIG_H
#define TESTS_LIB_TLS_RIG_H

#include "core/tls/cert_generate.h"
#include "core/tls/tls.h"

enum { SEAL_RIG_PATH_MAX = 300 };

/* Makes the directory, once; `name` lies in it from then on. */
const char *seal_rig_path(const char *name);
void seal_rig_write(const char *name, struct bytes content);
void seal_rig_wipe(void);

struct seal_rig_ca {
    struct buf key, certificate;
};
void seal_rig_ca_make(struct seal_rig_ca *ca, const char *cluster);
void seal_rig_ca_free(struct seal_rig_ca *ca);
/* Writes ca.pem, and NAME with key, certificate and CA of a server. */
void seal_rig_server(const struct seal_rig_ca *ca, const char *name,
                     const struct seal_order *order);

/* Reads files of the directory; on failure it is stated, and NULL. */
struct seal_keys *seal_rig_keys(const char *name, bool is_client);

struct seal_rig_side {
    struct seal *seal;
    struct buf heard, wire; /* what the other one said; what this one has sent */
    bool failed;
};
struct seal_rig_pair {
    struct seal_rig_side dials, accepts;
};

/* Holds no reference to the keys beyond the seals' own. */
void seal_rig_pair_make(struct seal_rig_pair *p, struct seal_keys *dials,
                        struct seal_keys *accepts, enum seal_kind kind, const char *host);
void seal_rig_pair_free(struct seal_rig_pair *p);
void seal_rig_give(struct seal_rig_side *to, struct bytes wire);
/* Everything that was sent reaches the other side, in pieces of `step` bytes, until nobody
 * has anything to say. */
void seal_rig_run(struct seal_rig_pair *p, size_t step);
void seal_rig_say(struct seal_rig_side *from, struct bytes text);
bool seal_rig_heard(const struct seal_rig_side *by, const char *text);

#endif
