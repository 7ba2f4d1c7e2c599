/* cert.h -- the files with which the servers of a cluster know each other. */
#ifndef CLI_AUTH_CERT_H
#define CLI_AUTH_CERT_H

#include "cli/common/options.h"

#define CERT_SERVER "server.pem" /* key, certificate and CA: the same for all servers */
#define CERT_CA     "ca.pem"     /* for clients; it is no secret */
#define CERT_CA_KEY "ca.key"     /* makes servers of this cluster */

/* Makes them in `folder`: all three or, when one is there already, none. The exit status;
 * an error was told. */
int cert_make(const struct options *o, const char *folder, const char *cluster);

#endif
