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
    SEAL_WHY_MAX = 512,
    SEAL_PATH_MAX = 1024,
    SEAL_CLUSTER_MAX = 64,
    SEAL_DAYS_NEVER = INT32_MAX
};

#define SEAL_ROLE "tidelock:server:" /* ... and the cluster's name */

struct seal_keys;

struct seal_source {
    const char *files; /* with commas between them */
    /* Names that servers of another issuer have, with commas: "*.tidelock.svc" stands for
     * one more part. NULL: there are none. */
    const char *peers;
    bool is_client;    /* needs no key and no certificate */
    struct bytes text; /* not null: PEM that was read already, and `files` is its name */
};

/* The next file of such a list, without the blanks around it; false at its end. */
bool seal_file_next(const char **files, char path[SEAL_PATH_MAX]);

/* NULL, with one line in `why` that names the file: it cannot be read, holds no PEM, has no
 * key, the certificate does not fit the key, has ended, or is of no CA that is there. */
struct seal_keys *seal_keys_read(const struct seal_source *from, char why[SEAL_WHY_MAX]);

/* From any thread. The last one to let go frees them. */
struct seal_keys *seal_keys_hold(struct seal_keys *k);
void seal_keys_drop(struct seal_keys *k); /* NULL is fine */

/* The cluster that this side's certificate is for; "": it names none. */
const char *seal_keys_cluster(const struct seal_keys *k);
/* Until this side's certificate, or its CA's, ends; SEAL_DAYS_NEVER. */
int32_t seal_keys_days(const struct seal_keys *k);
/* The same moment as a Unix timestamp, or INT64_MAX if neither expires. */
int64_t seal_keys_expiry_s(const struct seal_keys *k);
/* Appends, as PEM, what this side trusts: what its clients need. */
void seal_keys_put_ca(const struct seal_keys *k, struct buf *pem);
/* Whether both were read from the same certificates and key. */
bool seal_keys_equal(const struct seal_keys *a, const struct seal_keys *b);

#endif
