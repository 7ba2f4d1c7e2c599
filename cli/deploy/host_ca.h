/* host_ca.h -- moves a running server to the CA of its bundle, without an outage.
 *
 * Every host goes through three states. It leaves one only after it has seen every member in that
 * state or a later one, so any two servers always accept each other:
 *
 *     1. its old certificate; it trusts both CAs
 *     2. its new certificate; it trusts both CAs
 *     3. its new certificate; it trusts the new CA. This is the bundle's file.
 *
 * The state is server.pem itself, which the server reloads. */
#ifndef CLI_DEPLOY_HOST_CA_H
#define CLI_DEPLOY_HOST_CA_H

#include "cli/deploy/host.h"

/* Refuses a bundle of another cluster, an outdated one, or one whose certificate lacks a name.
 * Sets `must_advance` if the bundle replaces the CA. */
int host_ca_check(const struct host *h, bool *must_advance);
/* Returns once the bundle's file may be installed. */
int host_ca_advance(const struct host *h);

#endif
