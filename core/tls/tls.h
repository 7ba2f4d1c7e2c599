/* tls.h -- TLS 1.3 as bytes in, bytes out: one connection, without its socket.
 *
 * Feed it what was received, and send what it gives back:
 *
 *     received -> seal_open() -> what the other side said, and now and then an answer
 *     what is to be said -> seal_put() -> records
 *
 * Records leave in the order in which they were made, or the connection is lost. A
 * handshake is the work of seal_open(), some tenths of a millisecond of it, and touches
 * nothing but its seal: any thread may do it, one at a time. No session is resumed, and
 * nothing is sent before the handshake is done, so whoever is shut out stays out. core/tls
 * is all that knows of OpenSSL.
 *
 * Invariants: S1 nothing is opened before the other side has shown the certificate that its
 * kind must have. S2 after an error no byte is opened or made any more. */
#ifndef CORE_TLS_TLS_H
#define CORE_TLS_TLS_H

#include "core/base/bytes.h"
#include "core/tls/keys.h"

enum seal_kind {
    SEAL_PEER_DIALS = 1, /* both sides are servers of one cluster, and show that */
    SEAL_PEER_ACCEPTS,
    SEAL_CLIENT,  /* the other side is a server */
    SEAL_SERVICE, /* the other side is a client: it may have no certificate */
};

struct seal;

/* `keys` are held until seal_free(). `host`: what a client has dialled, else NULL. */
struct seal *seal_new(struct seal_keys *keys, enum seal_kind kind, const char *host);
void seal_free(struct seal *s); /* NULL is fine */
/* Of a client, before seal_begin(): servers that name another cluster are refused. `by`
 * says so: the name of a file, for seal_why(). */
void seal_expect(struct seal *s, const char *cluster, const char *by);

/* The side that dials begins: appends its first record. */
bool seal_begin(struct seal *s, struct buf *wire);

/* Takes all of `wire`; appends what was said to `plain`, and to `answer` what has to go
 * back first. False: the connection is of no use any more, see seal_why(); `answer` may
 * still tell the other side so. */
bool seal_open(struct seal *s, struct bytes wire, struct buf *plain, struct buf *answer);

/* Appends the records of `plain`. Only once the seal is ready. False: as above. */
bool seal_put(struct seal *s, struct bytes plain, struct buf *wire);

/* Nothing has come or gone for a while: gives back 34 KB, which a busy connection needs. */
void seal_rest(struct seal *s);

bool seal_is_ready(const struct seal *s);  /* the handshake is done */
bool seal_was_heard(const struct seal *s); /* the other side speaks TLS, whatever it says */
/* The other side has shown that it is a server of this cluster. */
bool seal_is_server(const struct seal *s);

/* Calls `fn` with each URI and DNS name of the other side's certificate, until it returns
 * true. False: it never did, or there is none. */
typedef bool (*seal_name_fn)(void *ctx, struct bytes name);
bool seal_any_name(const struct seal *s, seal_name_fn fn, void *ctx);

/* After a failure: whose certificate, what is wrong, what to do; one line. Borrowed. */
const char *seal_why(const struct seal *s);

/* Whether these first bytes of a connection are TLS: no message of ours begins so. */
static inline bool seal_is_tls(uint8_t first)
{
    return first == 0x16;
}

#endif
