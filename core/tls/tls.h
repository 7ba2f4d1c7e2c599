/* tls.h -- one TLS connection that works on byte buffers, without a socket.
 *
 *     received bytes -> tls_open() -> plaintext, and sometimes records to send back
 *     plaintext      -> tls_put()  -> records to send
 *
 * The caller must send records in the order in which they were produced. tls_open() also
 * performs the handshake, which takes a few tenths of a millisecond and touches only its
 * own tls_conn. Any thread may therefore call it, one thread at a time. Sessions are
 * never resumed and no data is sent before the handshake completes, so a revoked peer
 * cannot reconnect. Only core/tls uses OpenSSL.
 *
 * Invariants:
 * S1  No data is decrypted before the other side has presented the certificate that its
 *     kind requires.
 * S2  After an error, no more data is decrypted or encrypted. */
#ifndef CORE_TLS_TLS_H
#define CORE_TLS_TLS_H

#include "core/base/bytes.h"
#include "core/tls/keys.h"

enum tls_kind {
    TLS_PEER_DIALS = 1, /* both sides are servers of one cluster, and show that */
    TLS_PEER_ACCEPTS,
    TLS_CLIENT,  /* the other side is a server */
    TLS_SERVICE, /* the other side is a client: it may have no certificate */
};

struct tls_conn;

/* `keys` are held until tls_free(). `host`: what a client has dialled, else NULL. */
struct tls_conn *tls_new(struct tls_keys *keys, enum tls_kind kind, const char *host);
void tls_free(struct tls_conn *s); /* NULL is fine */
/* Of a client, before tls_begin(): servers that name another cluster are refused. `by`
 * says so: the name of a file, for tls_error(). */
void tls_expect(struct tls_conn *s, const char *cluster, const char *by);
/* A connection requires TLS 1.3 unless this is called before the handshake. TLS 1.2 is limited
 * to forward-secret AEAD ciphers, without renegotiation. */
void tls_allow_version_1_2(struct tls_conn *s);

/* The side that dials begins: appends its first record. */
bool tls_begin(struct tls_conn *s, struct buf *wire);

/* Takes all of `wire`; appends what was said to `plain`, and to `answer` what has to go
 * back first. False: the connection is of no use any more, see tls_error(); `answer` may
 * still tell the other side so. */
bool tls_open(struct tls_conn *s, struct bytes wire, struct buf *plain, struct buf *answer);

/* Appends the records of `plain`. Only once the seal is ready. False: as above. */
bool tls_put(struct tls_conn *s, struct bytes plain, struct buf *wire);

/* The other side has sent close_notify. Respond with tls_close(), which appends the last record. */
bool tls_is_closed(const struct tls_conn *s);
void tls_close(struct tls_conn *s, struct buf *wire);

/* Nothing has come or gone for a while: gives back 34 KB, which a busy connection needs. */
void tls_release_buffers(struct tls_conn *s);

bool tls_is_ready(const struct tls_conn *s); /* the handshake is done */
bool tls_has_received(
    const struct tls_conn *s); /* the other side speaks TLS, whatever it says */
/* The other side has shown that it is a server of this cluster. */
bool tls_is_server(const struct tls_conn *s);

/* Calls `fn` with each URI, DNS name and IP address of the other side's certificate, until it returns
 * true. False: it never did, or there is none. */
typedef bool (*tls_name_fn)(void *ctx, struct bytes name);
bool tls_any_name(const struct tls_conn *s, tls_name_fn fn, void *ctx);
bool tls_has_certificate(const struct tls_conn *s); /* the other side presented one */

/* After a failure: whose certificate, what is wrong, what to do; one line. Borrowed. */
const char *tls_error(const struct tls_conn *s);

/* Whether these first bytes of a connection are TLS: no message of ours begins so. */
static inline bool tls_is_tls(uint8_t first)
{
    return first == 0x16;
}

#endif
