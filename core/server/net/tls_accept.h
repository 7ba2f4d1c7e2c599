/* tls_accept.h -- detects TLS on an accepted connection, and decrypts its input.
 *
 * One port accepts both plaintext and TLS. Only TLS starts with the byte 0x16. The owner
 * passes all received bytes to tls_accept_take(), and gets the plaintext in a callback. On
 * a TLS connection, the bytes that the owner appends to `out` are encrypted.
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
    /* Receives plaintext. The callback may close the connection. */
    void (*heard)(void *ctx, struct bytes said);
    /* Called when the handshake or the TLS connection fails. The owner must then close the
     * connection. */
    void (*failed)(void *ctx, const char *why);
    void (*reads)(void *ctx, bool reads); /* pauses or resumes reading */
};

struct tls_accept {
    struct keyring *keyring; /* NULL if only plaintext is accepted */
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
    struct handshake *shake; /* the step that the thread is running, or NULL */
    uint64_t turned_ms;      /* when the handshake last made progress, or 0 if never */
    size_t handshake_bytes;  /* that an unfinished handshake has received or reserved */
};

/* The caller must first fill in the fields of `g` up to and including `ctx`. */
void tls_accept_init(struct tls_accept *g);
void tls_accept_take(struct tls_accept *g, struct bytes received);
void tls_accept_close(struct tls_accept *g); /* no callback runs afterwards */
void tls_accept_fini(struct tls_accept *g);  /* call after the last write has completed */

/* Call when the connection is idle; see tls_release_buffers(). */
void tls_accept_release_buffers(struct tls_accept *g);
/* The TLS records received so far, or 0 unless TLS is established. */
bool tls_accept_is_plain(const struct tls_accept *g);
/* True if the other side has authenticated as a server of this cluster. */
bool tls_accept_is_server(const struct tls_accept *g);
bool tls_accept_has_certificate(const struct tls_accept *g);
/* Iterates over the names in the other side's certificate; see tls_any_name(). */
bool tls_accept_names(const struct tls_accept *g,
                      bool (*each)(void *ctx, struct bytes name), void *ctx);
/* Returns the time from which the handshake timeout is measured. The timeout does not run while
 * this server has a handshake step queued. `opened_ms` is when the connection opened. */
uint64_t tls_accept_since_ms(const struct tls_accept *g, uint64_t opened_ms);

/* Frees a handshake step whose connection has closed. keyring_free() uses this function. */
void tls_accept_drop(struct handshake *s);

#endif
