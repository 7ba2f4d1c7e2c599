/* inside.h -- internal declarations that the files of core/tls share. */
#ifndef CORE_TLS_INSIDE_H
#define CORE_TLS_INSIDE_H

#include <openssl/ssl.h>
#include <stdatomic.h>

#include "core/tls/names.h"
#include "core/tls/tls.h"

enum { TEXT_MAX = 300 }; /* the maximum size of one part of a tls_error() message */

struct tls_keys {
    atomic_uint holders;
    SSL_CTX *context;
    char cluster[TLS_CLUSTER_MAX + 1]; /* the cluster name in this side's certificate */
    char *peers;                       /* a copy of tls_source.peers, or NULL */
    /* The earliest expiry time in the chain, or INT64_MAX if no certificate expires. */
    int64_t ends_s;
    uint64_t print; /* a fingerprint of the loaded PEM */
    bool has_crl;
};

struct tls_conn {
    SSL *ssl;
    struct tls_keys *keys;
    enum tls_kind kind;
    char *host;
    /* The arguments of tls_expect(). An empty `cluster` accepts any cluster. */
    char cluster[TLS_CLUSTER_MAX + 1], by[TEXT_MAX / 4];
    struct bytes in; /* the received bytes, valid only during tls_open() */
    struct buf *out; /* the output buffer of the call in progress */
    /* The number of header bytes received for the current record; 0 between records. */
    uint8_t header_bytes;
    uint16_t body_left;
    uint64_t records; /* received */
    uint64_t
        unpaid_bytes; /* of data that must follow the key updates that a server received */
    size_t hello_bytes; /* of the ClientHello that a server received */
    bool renegotiates;
    bool has_begun, was_heard, is_ready, rests, is_server, failed, closed;
    char why[TLS_WHY_MAX];
};

/* --- tls.c --- */

/* Initializes OpenSSL. Returns false if exit() has already freed OpenSSL's global state.
 * That can happen only if the application initialized OpenSSL first, because this function
 * disables the cleanup at exit. */
bool tls_library_ready(void);
#define TLS_LIBRARY_GONE "OpenSSL is not available because the process is exiting"
/* The callback for SSL_CTX_set_client_hello_cb(). */
int judge_hello(SSL *ssl, int *alert, void *unused);

/* --- verify.c: the other side's identity, and certificate errors --- */

/* Calls `fn` with each subject alternative name as text, until it returns true. */
typedef bool (*certificate_name_fn)(void *ctx, enum tls_name_kind kind, struct bytes name);
bool certificate_any_name(const X509 *x, certificate_name_fn fn, void *ctx);
bool certificate_has_names(const X509 *x);
bool certificate_has_host(X509 *x, const char *host);
bool certificate_is_peer(const struct tls_keys *k, X509 *x);

/* Verifies the chain, the dates and the role. This is the callback for
 * SSL_CTX_set_cert_verify_callback(). */
int judge_certificate(X509_STORE_CTX *store, void *unused);
/* Explains an `error` that X509_verify_cert() reported for `certificate`. `whose` names the
 * certificate's owner in the message. */
void judge_explain(int error, X509 *certificate, const char *whose, char text[TEXT_MAX]);
/* Extracts the certificate's cluster name, up to TLS_CLUSTER_MAX bytes, or "" if it has none. */
void judge_cluster(X509 *certificate, char cluster[TLS_CLUSTER_MAX + 1]);

/* --- chain_limits.c --- */

/* Takes a received Certificate message. If it exceeds a limit, the handshake fails. */
void chain_screen(struct tls_conn *s, void *message, size_t len);
/* The certificates in such a message, including an incomplete one. */
size_t chain_count(struct bytes message, bool is_version_1_3);
bool chain_expands_too_much(X509_STORE_CTX *store);

/* --- errors.c --- */

/* Explains a failed handshake from OpenSSL's error queue. */
void words_of_failure(const struct tls_conn *s, char why[TLS_WHY_MAX]);
/* These return the name of a side for messages, such as "the other server" or "this
 * server". */
const char *words_of_other(enum tls_kind kind);
const char *words_of_this(enum tls_kind kind);

#endif
