#include "tests/fuzz/requests/identity.h"

#include <stdio.h>

#include "core/server/clients/service.h"

enum { CONNS_TRACKED = 4096 }; /* more than one input opens at one server */

static enum client_identity identities[NODES_MAX][CONNS_TRACKED];

static enum client_identity *entry_of(const struct conn *c)
{
    return &identities[c->service->config->id - 1][c->number % CONNS_TRACKED];
}

static enum client_identity identity_of(const struct tls_accept *g)
{
    return *entry_of(g->ctx);
}

void identity_set(const struct conn *c, enum client_identity identity)
{
    *entry_of(c) = identity;
}

bool __wrap_tls_accept_is_plain(const struct tls_accept *g)
{
    return g->state == TLS_ACCEPT_PLAIN && identity_of(g) == IDENTITY_PLAINTEXT;
}

bool __wrap_tls_accept_is_server(const struct tls_accept *g)
{
    return g->state == TLS_ACCEPT_PLAIN && identity_of(g) == IDENTITY_ADMIN;
}

bool __wrap_tls_accept_names(const struct tls_accept *g,
                             bool (*each)(void *ctx, struct bytes name), void *ctx)
{
    if (identity_of(g) >= IDENTITY_COUNT) {
        char name[32];

        snprintf(name, sizeof name, CERT_NUMBERED,
                 (unsigned) identity_of(g) - IDENTITY_COUNT);
        return each(ctx, bytes_str(name));
    }
    if (identity_of(g) == IDENTITY_ANN) return each(ctx, BYTES_LIT(CERT_ANN));
    return identity_of(g) == IDENTITY_BOB && each(ctx, BYTES_LIT(CERT_BOB));
}
