/* identity.h -- stands in for TLS, whose handshakes need a thread and real randomness.
 *
 * The linker redirects the three questions that the service asks about a connection's TLS
 * state to identity.c. Everything after that, from the lookup of a certificate's name to
 * the permission checks, is production code. */
#ifndef TESTS_FUZZ_REQUESTS_IDENTITY_H
#define TESTS_FUZZ_REQUESTS_IDENTITY_H

struct conn;

#define CERT_ANN      "urn:ann"
#define CERT_BOB      "urn:bob"
#define CERT_NUMBERED "urn:u%03u"

enum client_identity {
    IDENTITY_ADMIN,     /* the certificate of a server */
    IDENTITY_ANN,       /* CERT_ANN */
    IDENTITY_BOB,       /* CERT_BOB */
    IDENTITY_ANONYMOUS, /* TLS without a client certificate */
    IDENTITY_PLAINTEXT,
    IDENTITY_COUNT, /* this value plus N has CERT_NUMBERED with N */
};

void identity_set(const struct conn *c,
                  enum client_identity identity); /* before its first byte */

#endif
