/* tls_accept.h -- detects TLS on an accepted connection, and decrypts its input.
 *
 * One port accepts both plaintext and TLS. Only TLS starts with the byte 0x16. The owner
 * passes all received bytes to tls_accept_take(), and gets the plaintext in a callback.
 * What it appends to `out` is encrypted if the input was.
 *
 *     FRESH       -> PLAIN        the first byte is not TLS, or the server has no keys
 *     FRESH       -> HANDSHAKING  the first byte is TLS
 *     HANDSHAKING -> OPEN         the last step is done (tls_handshake_thread.h)
 *     any         -> CLOSED       tls_accept_close()
 *
 * The socket is not read while the thread runs a step, so further input stays in the
 * kernel. */
#ifndef CORE_SERVER_NET_TLS_ACCEPT_H
#define CORE_SERVER_NET_TLS_ACCEPT_H

#include "core/server/net/keyring.h"
#include "core/server/net/out.h"

struct tls_accept_owner {
    void (*heard)(void *ctx, struct bytes said); /* may close the connection */
    /* No TLS comes about, or it has broken: to be closed. */
    void (*failed)(void *ctx, const char *why);
    void (*reads)(void *ctx, bool reads); /* to stop reading, or go on */
};

struct tls_accept {
    struct keyring *keyring; /* NULL: all is plain */
    enum tls_kind kind;
    bool allows_tls_1_2;
    struct out *out;
    const struct tls_accept_owner *owner;
    void *ctx;
    enum tls_accept_state {
        TLS_ACCEPT_FRESH = 1,
        TLS_ACCEPT_PLAIN,
        TLS_ACCEPT_HANDSHAKING,
        TLS_ACCEPT_OPEN,
        TLS_ACCEPT_CLOSED
    } state;
    struct tls_conn *tls_conn;
    struct handshake *shake; /* with the thread; NULL: none is */
    uint64_t turned_ms;      /* when the handshake went on last; 0: never */
};

/* `g` has its configuration, down to `ctx`. */
void tls_accept_init(struct tls_accept *g);
void tls_accept_take(struct tls_accept *g, struct bytes received);
void tls_accept_close(struct tls_accept *g); /* nothing is heard any more */
void tls_accept_fini(struct tls_accept *g);  /* once nothing can be written any more */

/* Nothing has come for a while: tls_release_buffers(). */
void tls_accept_release_buffers(struct tls_accept *g);
bool tls_accept_is_plain(const struct tls_accept *g);
/* The other side has shown that it is a server of this cluster. */
bool tls_accept_is_server(const struct tls_accept *g);
bool tls_accept_has_certificate(const struct tls_accept *g);
/* The names of its certificate: tls_any_name(). */
bool tls_accept_names(const struct tls_accept *g,
                      bool (*each)(void *ctx, struct bytes name), void *ctx);
/* When the other side's time began to run: it does not while its handshake waits for a
 * turn. `opened_ms`: when it connected. */
uint64_t tls_accept_since_ms(const struct tls_accept *g, uint64_t opened_ms);

/* For keyring_free(): a step whose connection is gone. */
void tls_accept_drop(struct handshake *s);

#endif
