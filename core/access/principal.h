/* principal.h -- identifies the sender of a request by a number that travels with the
 * request.
 *
 * The server that holds a connection authenticates it once, and stamps each request with
 * a number, `by`. The number stays with the request while it is forwarded, held or
 * waiting. The resolver looks the number up in its newest state. A deleted key is
 * therefore invalid from that transaction on, and servers need not share their
 * connection state.
 *
 *     0       the server does not authenticate clients: everything is allowed
 *     1       root or the server's own user, over a Unix socket: `admin`
 *     2       an unauthenticated client of a server that authenticates: `anybody`
 *     others  a key or a certificate: the node /tidelock/access/keys/NUMBER
 *
 * Pure. */
#ifndef CORE_ACCESS_PRINCIPAL_H
#define CORE_ACCESS_PRINCIPAL_H

#include "core/access/key.h"
#include "core/kv/kv.h"

#define ACCESS_TOP   "/tidelock/access"
#define ACCESS_KEYS  ACCESS_TOP "/keys"
#define ACCESS_USERS ACCESS_TOP "/users"
#define ACCESS_CERTS ACCESS_TOP "/certs"

#define PRINCIPAL_ADMIN_NAME   "admin"
#define PRINCIPAL_ANYBODY_NAME "anybody"

enum {
    PRINCIPAL_UNCHECKED = 0,
    PRINCIPAL_ADMIN = 1,
    PRINCIPAL_ANYBODY = 2,
    PRINCIPAL_KEYS_FIRST = 3
};

/* The access control mode of a server. For forwarded requests, the leader's mode
 * applies. */
enum access_mode {
    ACCESS_OPEN = 0, /* everything is allowed */
    /* Everything is allowed, but the requests that `closed` would deny are recorded. */
    ACCESS_WATCH,
    ACCESS_CLOSED,
};

const char *access_mode_name(enum access_mode mode); /* for example, "open" */

struct access_principal {
    uint64_t key; /* the principal number, which requests carry as `by` */
    char name[ACCESS_NAME_MAX + 1];
    bool admin; /* true for principals 0 and 1, which no rule restricts */
};

/* Looks up the principal with this number. Returns false if its key was deleted. The
 * principal then has no permissions, and its name is "". */
bool principal_find(struct kv_view *v, uint64_t key, struct access_principal *who);

/* Replaces the content of `out` with the path of a key's node. */
void principal_key_path(struct buf *out, uint64_t number);
bool principal_key_read(struct kv_view *v, uint64_t number, struct key_record *r);

/* Replaces the content of `out` with the path of the node that maps a certificate's name to
 * its key number. Returns false if the certificate's name cannot be used as a node name. */
bool principal_cert_path(struct buf *out, struct bytes cert);
/* Returns the key number for this certificate name, or 0 if there is none. */
uint64_t principal_cert_find(struct kv_view *v, struct bytes cert);

#endif
