/* cert.h -- the files with which the servers of a cluster authenticate each other. */
#ifndef CLI_AUTH_CERT_H
#define CLI_AUTH_CERT_H

#include "cli/common/options.h"

#define CERT_SERVER "server.pem" /* key, certificate and CA: the same for all servers */
#define CERT_CA     "ca.pem"     /* for clients; not secret */
#define CERT_CA_KEY "ca.key"     /* signs this cluster's server certificates */

/* Creates all three files in `folder`, or none if any exists already. Prints any error,
 * and returns the exit status. */
int cert_make(const struct options *o, const char *folder, const char *cluster);

#endif
