/* cert.h -- the files with which the servers of a cluster authenticate each other. */
#ifndef CLI_AUTH_CERT_H
#define CLI_AUTH_CERT_H

#include "cli/common/options.h"

/* All servers share this file, which contains their key, their certificate and the CA. */
#define CERT_SERVER "server.pem"
#define CERT_CA     "ca.pem" /* for clients; not secret */
#define CERT_CA_KEY "ca.key" /* signs this cluster's server certificates */

/* clang-format off */
#define CERT_ISSUE_HELP                                                                     \
    "Creates a certificate to use on one server instead of the shared server.pem. Run\n"    \
    "the command in the directory that contains ca.key, which signs the certificate.\n"     \
    "\n"                                                                                    \
    "Pass each DNS name and IP address of the server as a HOST, so that clients can\n"      \
    "verify the host name. The output file is HOST.pem, named after the first HOST."

#define CERT_TRUST_HELP                                                                     \
    "Adds trusted certificate authorities (CAs) to files.\n"                                \
    "  CA    the file to read CA certificates from; nothing else is copied from it\n"       \
    "  FILE  a file to update: a server's PEM file, a CA file or an access file\n"          \
    "\n"                                                                                    \
    "Each FILE is updated atomically, and keeps its owner, mode and other content.\n"       \
    "\n"                                                                                    \
    "--only also removes all other CAs from each FILE. It fails rather than remove the\n"   \
    "CA that issued that file's own certificate."

#define CERT_SHOW_HELP                                                                      \
    "Prints each certificate's role, expiry date, key type, subject and names, and short\n" \
    "SHA-256 fingerprints of the certificate and its issuer.\n"                             \
    "\n"                                                                                    \
    "Without FILE, the command asks each server for its certificate and trusted CAs. The\n" \
    "exit status is 1 if a server could not be queried."

#define ACCESS_REFRESH_HELP                                                                 \
    "Connects with each access file, and writes the cluster's current server addresses\n"   \
    "and trusted CAs into that file. The user's key does not change. Every user may run\n"  \
    "this command.\n"                                                                       \
    "\n"                                                                                    \
    "If a file lists only servers that no longer exist, pass a current address with\n"      \
    "--servers."
/* clang-format on */

/* Creates all three files in `folder`, or none if any exists already. Prints any error,
 * and returns the exit status. `hosts` is comma-separated, or NULL. */
int cert_make(const struct options *o, const char *folder, const char *cluster,
              const char *hosts);

#endif
