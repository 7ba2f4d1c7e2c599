/* keys.h -- the key, certificate and CAs of this side, from PEM files.
 *
 * The files may hold them in any order, in one file or in several. The certificate that the
 * key fits is this side's own; all others are CAs that it trusts, or stand between.
 *
 * A CERTIFICATE NAMES A ROLE, not an address: `tidelock:server:CLUSTER`, as a URI. So one
 * file serves all servers of a cluster, and nobody looks up the name of an address. A
 * certificate of another issuer names no such role: there `peers` says which names servers
 * have, and clients compare the host that they dialled. */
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
    const char *files; /* with commas between them */
    /* Names that servers of another issuer have, with commas: "*.tidelock.svc" stands for
     * one more part. NULL: there are none. */
    const char *peers;
    bool is_client;    /* needs no key and no certificate */
    struct bytes text; /* not null: PEM that was read already, and `files` is its name */
};

/* The next file of such a list, without the blanks around it; false at its end. */
bool tls_file_next(const char **files, char path[TLS_PATH_MAX]);

/* NULL, with one line in `why` that names the file: it cannot be read, holds no PEM, has no
 * key, the certificate does not fit the key, has ended, or is of no CA that is there. */
struct tls_keys *tls_keys_read(const struct tls_source *from, char why[TLS_WHY_MAX]);

/* From any thread. The last one to let go frees them. */
struct tls_keys *tls_keys_hold(struct tls_keys *k);
void tls_keys_drop(struct tls_keys *k); /* NULL is fine */

/* The cluster that this side's certificate is for; "": it names none. */
const char *tls_keys_cluster(const struct tls_keys *k);
/* Until this side's certificate, or its CA's, ends; TLS_DAYS_NEVER. */
int32_t tls_keys_days(const struct tls_keys *k);
/* The same moment as a Unix timestamp, or INT64_MAX if neither expires. */
int64_t tls_keys_expiry_s(const struct tls_keys *k);
/* Appends, as PEM, what this side trusts: what its clients need. */
void tls_keys_put_ca(const struct tls_keys *k, struct buf *pem);
/* Whether both were read from the same certificates and key. */
bool tls_keys_equal(const struct tls_keys *a, const struct tls_keys *b);

#endif
