/* access.h -- the access file: all that a program needs to come into a cluster, in one
 * file.
 *
 *     # for whom it is
 *     cluster = prod
 *     servers = 10.0.0.1:7400, 10.0.0.2:7400
 *     key = web.42.SECRET
 *     -----BEGIN CERTIFICATE-----        of the CA; text around it is passed over
 *
 * Settings have the syntax of core/base/setting.h, and the last one of a name applies.
 * `tidelock user add` writes it. A user who has a certificate instead of a key has that and
 * its private key there. Names that a newer release writes are passed over, unless they
 * look like a slip of one of ours. Pure: who reads the file is core/client/access_file.h.
 */
#ifndef CORE_CLIENT_PROTOCOL_ACCESS_H
#define CORE_CLIENT_PROTOCOL_ACCESS_H

#include "core/client/protocol/servers.h"

enum {
    ACCESS_BYTES_MAX = 256 << 10, /* of the file: some hundred CAs */
    ACCESS_CLUSTER_MAX = 64,
    ACCESS_KEY_MAX = 255,
    ACCESS_WHY_MAX = SERVERS_WHY_MAX + 40,
};

struct access {
    char cluster[ACCESS_CLUSTER_MAX + 1]; /* "": any */
    char key[ACCESS_KEY_MAX + 1];         /* "": there is a private key in its place */
    struct servers servers;               /* count 0: none are named */
    struct bytes pem; /* from the first block on; borrowed from the text; empty: none */
};

/* False: it is none; `why` names the line, what is wrong with it, and what to do. */
bool access_parse(struct bytes text, struct access *a, char why[ACCESS_WHY_MAX]);

#endif
