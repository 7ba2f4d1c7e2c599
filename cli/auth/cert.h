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
    "directory. The file is named HOST.pem, after the first HOST. Use that file on the\n"   \
    "server in place of server.pem. Each HOST is a DNS name or an IP address. The\n"        \
    "certificate includes all of them, so that clients can verify the server's host\n"      \
    "name."

#define CERT_TRUST_HELP                                                                     \
    "Copies the certificate authority (CA) certificates from the file CA into each FILE.\n" \
    "A FILE can be a server's PEM file, a CA file or an access file. Private keys and\n"    \
    "non-CA certificates are never copied. Each FILE is replaced atomically and keeps\n"    \
    "its owner, its mode and its other content.\n"                                          \
    "\n"                                                                                    \
    "With --only, all other CAs are removed from each FILE. The command fails if that\n"    \
    "would remove the CA that issued the certificate in a FILE."

#define CERT_SHOW_HELP                                                                      \
    "Prints each certificate's role, expiry date, key type, subject and names. Also prints\n" \
    "shortened SHA-256 fingerprints of the certificate and of its issuer. Without FILE,\n" \
    "prints the certificate and the trusted CAs that each server has loaded. In that case,\n" \
    "the exit status is 1 if a server could not be queried."

#define ACCESS_REFRESH_HELP                                                                 \
    "Connects to the cluster with each access file, and updates the file. The file then\n"  \
    "lists the current members and the CAs that the server trusts. The user's key does\n"   \
    "not change. Every user may run this command. If all servers in the file have been\n"   \
    "replaced, pass the address of a current server with --servers."
/* clang-format on */

/* Creates all three files in `folder`, or none if any exists already. Prints any error,
 * and returns the exit status. `hosts` is comma-separated, or NULL. */
int cert_make(const struct options *o, const char *folder, const char *cluster,
              const char *hosts);

#endif
