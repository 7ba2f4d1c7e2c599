/* tls.h -- one TLS connection that works on byte buffers, without a socket.
 *
 *     received bytes -> tls_open() -> plaintext, and sometimes records to send back
 *     plaintext      -> tls_put()  -> records to send
 *
 * The caller must send records in the order in which they were produced. tls_open() also
 * performs the handshake, which takes a few tenths of a millisecond and touches only its
 * own tls_conn. Any thread may therefore call it, one thread at a time. TLS sessions are
 * never resumed, so every connection verifies certificates again. No data is sent before
 * the handshake completes. Only core/tls uses OpenSSL.
 *
 * Invariants:
 * S1  No data is decrypted until the other side has presented a valid certificate, if the
 *     connection's tls_kind requires one.
 * S2  After an error, no more data is decrypted or encrypted. */
#ifndef CORE_TLS_TLS_H
#define CORE_TLS_TLS_H

#include "core/base/bytes.h"
#include "core/tls/keys.h"

enum tls_kind {
    TLS_PEER_DIALS = 1, /* both sides authenticate as servers of one cluster */
    TLS_PEER_ACCEPTS,
    TLS_CLIENT,  /* the other side is a server */
    TLS_SERVICE, /* the other side is a client, whose certificate is optional */
};

struct tls_conn;

/* Creates a connection, which holds a reference to `keys` until tls_free(). For a client,
 * `host` is the server's host name. Otherwise it is NULL. */
struct tls_conn *tls_new(struct tls_keys *keys, enum tls_kind kind, const char *host);
void tls_free(struct tls_conn *s); /* accepts NULL */
/* Makes a client reject servers whose certificate names another cluster. Call it before
 * tls_begin(). `by` is the file that names the expected cluster, and appears in
 * tls_error(). */
void tls_expect(struct tls_conn *s, const char *cluster, const char *by);
/* Allows TLS 1.2 as well as TLS 1.3. Call it before the handshake. TLS 1.2 is limited to
 * forward-secret AEAD ciphers, without renegotiation. */
void tls_allow_version_1_2(struct tls_conn *s);

/* Starts the handshake on the connecting side, and appends its first record. */
bool tls_begin(struct tls_conn *s, struct buf *wire);

/* Processes all received bytes in `wire`, and appends the plaintext to `plain`. Appends to
 * `answer` any records that the caller must send next. Returns false if the connection has
 * failed (see tls_error()). `answer` may then hold an alert. */
bool tls_open(struct tls_conn *s, struct bytes wire, struct buf *plain, struct buf *answer);

/* Encrypts `plain` and appends the records. The handshake must be complete. Returns false if
 * the connection has failed. */
bool tls_put(struct tls_conn *s, struct bytes plain, struct buf *wire);

/* Returns true if the other side has sent close_notify. The caller then responds with
 * tls_close(), which appends the last record. */
bool tls_is_closed(const struct tls_conn *s);
void tls_close(struct tls_conn *s, struct buf *wire);

/* The buffer that OpenSSL may have allocated for a ClientHello of which it has only a part. */
size_t tls_reserved_bytes(const struct tls_conn *s);
/* Frees 34 KB of buffers. Call it when the connection is idle. */
void tls_release_buffers(struct tls_conn *s);

uint64_t tls_records(const struct tls_conn *s);  /* received so far */
bool tls_is_ready(const struct tls_conn *s);     /* the handshake is done */
bool tls_has_received(const struct tls_conn *s); /* the other side has sent TLS data */
/* True if the other side has authenticated as a server of this cluster. */
bool tls_is_server(const struct tls_conn *s);

/* Calls `fn` with each URI, DNS name and IP address of the other side's certificate, until
 * `fn` returns true. Returns false if `fn` never does, or if there is no certificate. */
typedef bool (*tls_name_fn)(void *ctx, struct bytes name);
bool tls_any_name(const struct tls_conn *s, tls_name_fn fn, void *ctx);
bool tls_has_certificate(const struct tls_conn *s);

/* After a failure, returns one borrowed line that names the certificate, the problem and the
 * remedy. */
const char *tls_error(const struct tls_conn *s);

/* True if a connection's first byte starts a TLS handshake. No plaintext message starts with
 * it. */
static inline bool tls_is_tls(uint8_t first)
{
    return first == 0x16;
}

#endif
