#include "core/tls/keys.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tls/bundle.h"
#include "core/tls/inside.h"

enum { DAY_S = 86400, CHAIN_BYTES_MAX = 32 << 10 };

struct load {
    const struct tls_source *from;
    struct tls_bundle bundle;
    /* This side's certificate, borrowed from `bundle`. NULL for a client that has none. */
    X509 *own;
    STACK_OF(X509) * chain; /* `own` and its issuers, borrowed from `bundle` */
    X509_STORE *trusted;
};

static bool refuse(const struct load *l, const char *text)
{
    return bundle_fail(&l->bundle, l->from->files, text);
}

/* --- reading --- */

bool tls_file_next(const char **files, char path[TLS_PATH_MAX])
{
    const char *at = *files + strspn(*files, ", \t");
    size_t len = strcspn(at, ",");

    *files = at + len;
    while (len > 0 && strchr(" \t", at[len - 1]) != NULL) len--;
    snprintf(path, TLS_PATH_MAX, "%.*s", (int) (len < TLS_PATH_MAX ? len : TLS_PATH_MAX),
             at);
    return len > 0;
}

static bool read_files(struct load *l)
{
    const char *files = l->from->files;
    char path[TLS_PATH_MAX];
    bool any = false;

    if (l->from->text.ptr != NULL)
        return bundle_read_text(&l->bundle, files, l->from->text);
    while (tls_file_next(&files, path)) {
        if (!bundle_read_file(&l->bundle, path)) return false;
        any = true;
    }
    return any || bundle_fail(&l->bundle, "", "no certificate or key file was specified");
}

static bool find_own(struct load *l)
{
    if (l->bundle.key == NULL)
        return l->from->is_client || refuse(l, "no private key found");
    l->own = bundle_own(&l->bundle);
    if (l->own == NULL)
        return refuse(l, "the private key matches none of the certificates");
    l->chain = bundle_chain(&l->bundle, l->own);
    return true;
}

/* A CA is trusted even if its own issuer is missing. */
static X509_STORE *store_new(void)
{
    X509_STORE *store = X509_STORE_new();

    CHECK(store != NULL && X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1);
    return store;
}

static bool trust_others(struct load *l)
{
    int count = 0;

    l->trusted = store_new();
    for (int i = 0; i < sk_X509_num(l->bundle.certificates); i++) {
        X509 *x = sk_X509_value(l->bundle.certificates, i);

        if (l->own != NULL && !certificate_is_root(x) &&
            (x == l->own || !certificate_is_ca(x))) {
            continue;
        }
        CHECK(X509_STORE_add_cert(l->trusted, x) == 1);
        count++;
    }
    return count > 0 || refuse(l, "the CA certificate is missing");
}

/* --- checks for unusable certificates --- */

static bool verify_own(const struct load *l, X509_STORE *trusted)
{
    X509_STORE_CTX *verify = X509_STORE_CTX_new();
    char text[TEXT_MAX];

    CHECK(verify != NULL && X509_STORE_CTX_init(verify, trusted, l->own, NULL) == 1);
    const bool valid = X509_verify_cert(verify) == 1;

    if (!valid) {
        judge_explain(
            X509_STORE_CTX_get_error(verify), X509_STORE_CTX_get_current_cert(verify),
            X509_STORE_CTX_get_error_depth(verify) == 0 ? "the certificate"
                                                        : "a CA certificate in the chain",
            text);
    }
    X509_STORE_CTX_free(verify);
    return valid || refuse(l, text);
}

/* Verifies a client's own certificate. Only servers need the certificate's issuer, so the
 * client's files may lack it. The certificate is then verified on its own. */
static bool check_client(const struct load *l)
{
    if (sk_X509_num(l->chain) > 1) return verify_own(l, l->trusted);
    X509_STORE *itself = store_new();

    CHECK(X509_STORE_add_cert(itself, l->own) == 1);
    const bool valid = verify_own(l, itself);

    X509_STORE_free(itself);
    return valid;
}

static bool check_server(const struct load *l, const struct tls_keys *k)
{
    if (!verify_own(l, l->trusted)) return false;
    if (X509_check_purpose(l->own, X509_PURPOSE_SSL_SERVER, 0) != 1) {
        if (X509_check_ca(l->own) == 1) {
            return refuse(l, "the key belongs to a CA, not to a server: use the server's "
                             "certificate and key, such as server.pem from `tidelock cert "
                             "new`");
        }
        return refuse(l, "the certificate has the wrong key usage for a server: reissue it "
                         "with the extended key usage serverAuth");
    }
    if (!l->from->has_peers) return true;
    if (X509_check_purpose(l->own, X509_PURPOSE_SSL_CLIENT, 0) != 1) {
        return refuse(l,
                      "the certificate cannot be used to connect to other servers: reissue "
                      "it with the extended key usage clientAuth as well as serverAuth");
    }
    if (!certificate_has_names(l->own)) {
        return refuse(
            l,
            "the certificate has no subject alternative name (SAN): reissue it with the "
            "server's DNS name or IP address as a SAN. A common name (CN) is not enough");
    }
    return k->cluster[0] != '\0' || k->peers != NULL ||
           refuse(
               l,
               "the setting tls-peers is required with a certificate from your own CA: set "
               "it to the names in the other servers' certificates");
}

static bool check_chain_size(const struct load *l)
{
    /* Framing bytes in the handshake: once per certificate, and once for the whole chain. */
    enum { OVERHEAD_BYTES = 5 };
    int bytes = OVERHEAD_BYTES;

    for (int i = 0; i < sk_X509_num(l->chain); i++) {
        X509 *x = sk_X509_value(l->chain, i);

        if (i == 0 || !certificate_is_root(x)) bytes += i2d_X509(x, NULL) + OVERHEAD_BYTES;
    }
    return bytes <= CHAIN_BYTES_MAX ||
           refuse(l, "the certificate chain exceeds the limit of 32 KiB: remove the "
                     "intermediate certificates that are closest to the root");
}

/* --- the context of all connections --- */

static SSL_CTX *context_new(struct load *l)
{
    SSL_CTX *c = SSL_CTX_new(TLS_method());

    CHECK(c != NULL);
    CHECK(SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1);
    CHECK(SSL_CTX_set_ciphersuites(c, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                      "TLS_CHACHA20_POLY1305_SHA256") == 1);
    /* The next two settings apply only after tls_allow_version_1_2(). */
    CHECK(SSL_CTX_set_cipher_list(c, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1);
    SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    CHECK(SSL_CTX_set_num_tickets(c, 0) == 1); /* sessions are never resumed */
    /* Limits the size of the chain that an unauthenticated peer can send. */
    SSL_CTX_set_max_cert_list(c, CHAIN_BYTES_MAX);
#ifdef SSL_OP_NO_RX_CERTIFICATE_COMPRESSION /* chain_screen() needs the plain chain */
    SSL_CTX_set_options(c, SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
#endif
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(c, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(c, 1); /* reads all available input at once */
    SSL_CTX_set_client_hello_cb(c, judge_hello, NULL);
    SSL_CTX_set_cert_verify_callback(c, judge_certificate, NULL);
    CHECK(X509_STORE_up_ref(l->trusted) == 1);
    SSL_CTX_set_cert_store(c, l->trusted);
    return c;
}

/* OpenSSL keeps one certificate chain per key type, and adds an intermediate to the chain
 * of the certificate that was set last. The certificate must therefore be set before its
 * intermediates. */
static bool use_chain(const struct load *l, struct tls_keys *k)
{
    bool usable = SSL_CTX_use_certificate(k->context, l->own) == 1 &&
                  SSL_CTX_use_PrivateKey(k->context, l->bundle.key) == 1;
    char text[TEXT_MAX];

    for (int i = 0; usable && i < sk_X509_num(l->chain); i++) {
        X509 *x = sk_X509_value(l->chain, i);

        if (certificate_expiry_s(x) < k->ends_s) k->ends_s = certificate_expiry_s(x);
        if (i > 0 && !certificate_is_root(x))
            usable = SSL_CTX_add1_chain_cert(k->context, x) == 1;
    }
    if (usable) return true;
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    snprintf(text, sizeof text, "the certificate cannot be used: %s",
             reason != NULL ? reason : "OpenSSL rejects it");
    return refuse(l, text);
}

static bool use_own(const struct load *l, struct tls_keys *k)
{
    judge_cluster(l->own, k->cluster);
    return (l->from->is_client ? check_client(l) : check_server(l, k)) &&
           check_chain_size(l) && use_chain(l, k);
}

static uint64_t print_of(const struct load *l)
{
    uint64_t print = 0;

    for (int i = 0; i < sk_X509_num(l->bundle.certificates); i++) {
        uint8_t *der = NULL;
        const int len = i2d_X509(sk_X509_value(l->bundle.certificates, i), &der);

        CHECK(len > 0);
        print = hash_bytes(bytes_of(der, (size_t) len), print);
        OPENSSL_free(der);
    }
    return print;
}

static struct tls_keys *keys_of(struct load *l)
{
    struct tls_keys *k = mem_zalloc(sizeof *k);
    const char *peers = l->from->peers;

    atomic_init(&k->holders, 1);
    k->context = context_new(l);
    k->ends_s = INT64_MAX;
    k->print = print_of(l);
    k->has_crl = l->bundle.has_crl;
    if (peers != NULL && *peers != '\0')
        k->peers = strcpy(mem_alloc(strlen(peers) + 1), peers);
    if (l->own == NULL || use_own(l, k)) return k;
    tls_keys_drop(k);
    return NULL;
}

struct tls_keys *tls_keys_read(const struct tls_source *from, char why[TLS_WHY_MAX])
{
    if (!tls_library_ready()) {
        snprintf(why, TLS_WHY_MAX, "%s", TLS_LIBRARY_GONE);
        return NULL;
    }
    struct load l = { .from = from };
    struct tls_keys *k = NULL;

    ERR_clear_error();
    bundle_init(&l.bundle, why);
    if (read_files(&l) && find_own(&l) && trust_others(&l)) k = keys_of(&l);
    X509_STORE_free(l.trusted);
    sk_X509_free(l.chain);
    bundle_fini(&l.bundle);
    return k;
}

/* --- reference counts --- */

struct tls_keys *tls_keys_hold(struct tls_keys *k)
{
    atomic_fetch_add(&k->holders, 1);
    return k;
}

void tls_keys_drop(struct tls_keys *k)
{
    if (k == NULL || atomic_fetch_sub(&k->holders, 1) != 1) return;
    if (tls_library_ready()) SSL_CTX_free(k->context);
    free(k->peers);
    free(k);
}

const char *tls_keys_cluster(const struct tls_keys *k)
{
    return k->cluster;
}

int32_t tls_keys_days(const struct tls_keys *k)
{
    if (k->ends_s == INT64_MAX) return TLS_DAYS_NEVER;
    return (int32_t) ((k->ends_s - time(NULL)) / DAY_S);
}

int64_t tls_keys_expiry_s(const struct tls_keys *k)
{
    return k->ends_s;
}

void tls_keys_put_ca(const struct tls_keys *k, struct buf *pem)
{
    const STACK_OF(X509_OBJECT) *all =
        X509_STORE_get0_objects(SSL_CTX_get_cert_store(k->context));

    for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
        X509 *x = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));

        if (x != NULL) certificate_put_pem(x, pem);
    }
}

void tls_keys_put_certificate(const struct tls_keys *k, struct buf *pem)
{
    const X509 *own = SSL_CTX_get0_certificate(k->context);

    if (own != NULL) certificate_put_pem(own, pem);
}

bool tls_keys_serve_host(const struct tls_keys *k, const char *host)
{
    return k->cluster[0] != '\0' ||
           certificate_has_host(SSL_CTX_get0_certificate(k->context), host);
}

bool tls_keys_match_peers(const struct tls_keys *k)
{
    return certificate_is_peer(k, SSL_CTX_get0_certificate(k->context));
}

bool tls_keys_have_crl(const struct tls_keys *k)
{
    return k->has_crl;
}

bool tls_keys_equal(const struct tls_keys *a, const struct tls_keys *b)
{
    return a->print == b->print;
}
