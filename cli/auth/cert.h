/* cert.h -- the files with which the servers of a cluster authenticate each other. */
#ifndef CLI_AUTH_CERT_H
#define CLI_AUTH_CERT_H

#include "cli/common/options.h"

#define CERT_SERVER "server.pem" /* key, certificate and CA: the same for all servers */
#define CERT_CA     "ca.pem"     /* for clients; not secret */
#define CERT_CA_KEY "ca.key"     /* signs this cluster's server certificates */

/* clang-format off */
#define CERT_ISSUE_HELP                                                                     \
    "Creates a certificate for one server, and signs it with ca.key from the current\n"     \
    "directory. The file is named HOST.pem, after the first HOST.\n"                        \
    "Use that file on the server in place of server.pem. The certificate also lists each\n" \
    "HOST, a DNS name or an IP address, for clients that verify host names."

#define CERT_TRUST_HELP                                                                     \
    "Adds the CA certificates in CA to each FILE, which is a server's PEM file, a CA file\n" \
    "or an access file. Keys and other certificates are never copied. Each FILE is replaced\n" \
    "atomically and keeps its owner, its mode and its other content. --only fails if it\n" \
    "would remove the CA that issued the file's own certificate."

#define CERT_SHOW_HELP                                                                      \
    "Prints each certificate's role, expiry date, key type, subject and names. Also prints\n" \
    "shortened SHA-256 fingerprints of the certificate and of its issuer. Without FILE,\n" \
    "prints the certificate and the trusted CAs that each server has loaded. In that case,\n" \
    "the exit status is 1 if a server could not be queried."

#define ACCESS_REFRESH_HELP                                                                 \
    "Connects to the cluster with each access file, and updates the file. The file then\n"  \
    "lists the current members and the CAs that the server trusts. The key does not\n"      \
    "change, and no permission is needed. If none of the servers in the file still exists,\n" \
    "pass a current server with --servers."
/* clang-format on */

/* Creates all three files in `folder`, or none if any exists already. Prints any error,
 * and returns the exit status. `hosts` is comma-separated, or NULL. */
int cert_make(const struct options *o, const char *folder, const char *cluster,
              const char *hosts);

#endif
