/* inside.h -- what the files of core/tls share. Internal to them. */
#ifndef CORE_TLS_INSIDE_H
#define CORE_TLS_INSIDE_H

#include <openssl/ssl.h>
#include <stdatomic.h>

#include "core/tls/names.h"
#include "core/tls/tls.h"

enum { TEXT_MAX = 300 }; /* a part of what tls_error() says */

struct tls_keys {
    atomic_uint holders;
    SSL_CTX *context;
    char cluster[TLS_CLUSTER_MAX + 1]; /* of its own certificate */
    char *peers;                       /* NULL: none */
    int64_t ends_s;                    /* INT64_MAX: never */
    uint64_t print;                    /* of what was read */
    bool has_crl;
};

struct tls_conn {
    SSL *ssl;
    struct tls_keys *keys;
    enum tls_kind kind;
    char *host;
    char cluster[TLS_CLUSTER_MAX + 1], by[TEXT_MAX / 4]; /* tls_expect(); "": any */
    struct bytes in;      /* what is at hand, within tls_open() */
    struct buf *out;      /* within a call */
    uint8_t header_bytes; /* received of the current record; 0: between records */
    uint16_t body_left;
    bool has_begun, was_heard, is_ready, rests, is_server, failed, closed;
    char why[TLS_WHY_MAX];
};

/* --- tls.c --- */

/* False once OpenSSL has freed its global state in exit(). That happens only if the application
 * initialized OpenSSL first. */
bool tls_library_ready(void);
#define TLS_LIBRARY_GONE "OpenSSL is not available because the process is exiting"

/* --- verify.c: who the other side is, and what is wrong with certificates --- */

/* Calls `fn` with each subject alternative name as text, until it returns true. */
typedef bool (*certificate_name_fn)(void *ctx, enum tls_name_kind kind, struct bytes name);
bool certificate_any_name(const X509 *x, certificate_name_fn fn, void *ctx);
bool certificate_has_names(const X509 *x);
bool certificate_has_host(X509 *x, const char *host);
bool certificate_is_peer(const struct tls_keys *k, X509 *x);

/* For SSL_CTX_set_cert_verify_callback(): chain, dates and role. */
int judge_certificate(X509_STORE_CTX *store, void *unused);
/* What `error` of X509_verify_cert() says of `certificate`, which belongs to `whose`. */
void judge_explain(int error, X509 *certificate, const char *whose, char text[TEXT_MAX]);
/* "" where it names none; at most TLS_CLUSTER_MAX bytes of it. */
void judge_cluster(X509 *certificate, char cluster[TLS_CLUSTER_MAX + 1]);

/* --- errors.c --- */

/* Why the handshake has failed, as far as OpenSSL's queue of errors says. */
void words_of_failure(const struct tls_conn *s, char why[TLS_WHY_MAX]);
const char *words_of_other(enum tls_kind kind); /* "the other server" */
const char *words_of_this(enum tls_kind kind);  /* "this server" */

#endif
