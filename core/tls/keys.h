/* keys.h -- loads this side's key, certificate and CAs from PEM files.
 *
 * They may be in any order, in one file or in several. The certificate that matches the
 * key is this side's own. All others are trusted CAs or intermediates.
 *
 * A certificate names a role, not an address: the URI `tidelock:server:CLUSTER`. One
 * file therefore serves all servers of a cluster, and no reverse lookup is needed.
 * Certificates from other issuers have no such role. For those, `peers` lists the
 * servers' names, and clients verify the host name that they connected to. */
#ifndef CORE_TLS_KEYS_H
#define CORE_TLS_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/bytes.h"

enum {
    TLS_WHY_MAX = 512,
    TLS_PATH_MAX = 1024,
    TLS_CLUSTER_MAX = 64,
    TLS_DAYS_NEVER = INT32_MAX
};

#define TLS_ROLE "tidelock:server:" /* ... and the cluster's name */

struct tls_keys;

struct tls_source {
    const char *files; /* comma-separated */
    /* The comma-separated names of servers with certificates from another issuer, or
     * NULL. The star in "*.tidelock.svc" matches one label. */
    const char *peers;
    bool is_client;    /* needs no key and no certificate */
    struct bytes text; /* if not null, PEM already in memory; `files` is then its name */
    bool has_peers;    /* the certificate must also work between servers */
};

/* Takes the next file from such a list, without surrounding spaces. False at the end. */
bool tls_file_next(const char **files, char path[TLS_PATH_MAX]);

/* Returns NULL on failure, with one line in `why` that names the file. It fails if a
 * file is unreadable or not PEM, if the key is missing, or if the certificate does not
 * match the key, has expired or is not signed by one of the CAs. For a server, it also
 * fails if clients or peers could never accept the certificate. */
struct tls_keys *tls_keys_read(const struct tls_source *from, char why[TLS_WHY_MAX]);

/* Reference counting, from any thread. Dropping the last reference frees the keys. */
struct tls_keys *tls_keys_hold(struct tls_keys *k);
void tls_keys_drop(struct tls_keys *k); /* NULL is fine */

/* The cluster that this side's certificate is for; "": it names none. */
const char *tls_keys_cluster(const struct tls_keys *k);
/* Days until the first certificate in this side's chain expires, or TLS_DAYS_NEVER. */
int32_t tls_keys_days(const struct tls_keys *k);
/* The same moment as a Unix timestamp, or INT64_MAX if none expires. */
int64_t tls_keys_expiry_s(const struct tls_keys *k);
/* Appends the trusted CAs as PEM, which is what this side's clients need. */
void tls_keys_put_ca(const struct tls_keys *k, struct buf *pem);
void tls_keys_put_certificate(const struct tls_keys *k, struct buf *pem); /* this side's */
/* Of a server's keys: whether a client that connects to `host` accepts the certificate, and
 * whether a server with the same `peers` accepts it. */
bool tls_keys_serve_host(const struct tls_keys *k, const char *host);
bool tls_keys_match_peers(const struct tls_keys *k);
/* Whether the files contain a certificate revocation list, which is never checked. */
bool tls_keys_have_crl(const struct tls_keys *k);
/* Whether both were read from the same certificates and key. */
bool tls_keys_equal(const struct tls_keys *a, const struct tls_keys *b);

#endif
