/* TLS on a connection's socket. It uses OpenSSL directly, because core/tls accepts only
 * Tidelock's certificates and does not offer the ALPN name that gRPC requires. */
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>

#include "core/base/check.h"
#include "tests/bench/load/load.h"

enum { READ_AHEAD_BYTES = 1 << 17 };

static _Noreturn void fail(const char *what, const char *problem)
{
    const char *reason = ERR_reason_error_string(ERR_get_error());

    load_fail("%s: %s: %s", what, problem, reason != NULL ? reason : "no reason given");
}

SSL_CTX *load_tls_new(const char *ca, const char *identity)
{
    SSL_CTX *tls = SSL_CTX_new(TLS_client_method());

    CHECK(tls != NULL);
    if (SSL_CTX_load_verify_file(tls, ca) != 1)
        fail(ca, "cannot read the CA's certificate");
    if (SSL_CTX_use_certificate_file(tls, identity, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_use_PrivateKey_file(tls, identity, SSL_FILETYPE_PEM) != 1) {
        fail(identity, "cannot read the client's certificate and key");
    }
    SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_mode(tls,
                     SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    /* One system call then reads many records, as it reads many responses without TLS. */
    SSL_CTX_set_read_ahead(tls, 1);
    SSL_CTX_set_default_read_buffer_len(tls, READ_AHEAD_BYTES);
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL. */
    return tls;
}

void load_tls_connect(struct conn *c)
{
    const char *alpn = c->wire->alpn;

    c->ssl = SSL_new(c->tls);
    CHECK(c->ssl != NULL && SSL_set_fd(c->ssl, c->fd) == 1);
    if (alpn != NULL) {
        CHECK(SSL_set_alpn_protos(c->ssl, (const uint8_t *) alpn,
                                  (unsigned) strlen(alpn)) == 0);
    }
    if (SSL_connect(c->ssl) != 1) fail(c->where, "the TLS handshake failed");
}

static bool would_block(const struct conn *c)
{
    const int error = SSL_get_error(c->ssl, 0);

    return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

bool load_tls_flush(struct conn *c)
{
    while (c->out_sent < c->out.len) {
        size_t sent;

        if (!SSL_write_ex(c->ssl, c->out.ptr + c->out_sent, c->out.len - c->out_sent,
                          &sent)) {
            return would_block(c);
        }
        c->out_sent += sent;
    }
    buf_clear(&c->out);
    c->out_sent = 0;
    return true;
}

/* epoll does not report the records that OpenSSL has read ahead, so this takes them all. */
bool load_tls_fill(struct conn *c)
{
    do {
        size_t received;

        buf_reserve(&c->in, SSL3_RT_MAX_PLAIN_LENGTH);
        if (!SSL_read_ex(c->ssl, c->in.ptr + c->in.len, SSL3_RT_MAX_PLAIN_LENGTH,
                         &received)) {
            return would_block(c);
        }
        c->in.len += received;
    } while (SSL_has_pending(c->ssl));
    return true;
}
