/* access.h -- parses an access file, which contains everything that a client needs to connect
 * to a cluster.
 *
 *     # a comment that names the user
 *     cluster = prod
 *     servers = 10.0.0.1:7400, 10.0.0.2:7400
 *     key = web.42.SECRET
 *     -----BEGIN CERTIFICATE-----        the CA; surrounding text is ignored
 *
 * `tidelock user add` writes the file. Settings have the syntax of core/base/setting.h, and
 * if a name is repeated, its last value applies. Instead of `key`, the file may contain a
 * client certificate and its private key. Unknown names are ignored, because a newer
 * release may write them. A name that looks like a typo of a known one is an error. This
 * module does no I/O: core/client/access_file.h reads the file. */
#ifndef CORE_CLIENT_PROTOCOL_ACCESS_H
#define CORE_CLIENT_PROTOCOL_ACCESS_H

#include "core/client/protocol/servers.h"

enum {
    ACCESS_BYTES_MAX = 256 << 10, /* enough for several hundred CAs */
    ACCESS_CLUSTER_MAX = 64,
    ACCESS_KEY_MAX = 255,
    ACCESS_WHY_MAX = SERVERS_WHY_MAX + 40,
};

struct access {
    char cluster[ACCESS_CLUSTER_MAX + 1]; /* an empty name accepts any cluster */
    char key[ACCESS_KEY_MAX + 1];         /* empty if the file has a private key instead */
    struct servers servers;               /* empty if the file names no servers */
    /* The text from the first PEM block on, or empty. It points into the parsed text. */
    struct bytes pem;
};

/* Returns false if the text is invalid; `why` then names the line, the problem and the remedy. */
bool access_parse(struct bytes text, struct access *a, char why[ACCESS_WHY_MAX]);

#endif
