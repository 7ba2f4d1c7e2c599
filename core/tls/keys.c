#include "core/tls/keys.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/base/os_file.h"
#include "core/base/os_input.h"
#include "core/base/pem.h"
#include "core/tls/inside.h"

enum { DAY_S = 86400, PATH_MAX_SHOWN = 200, CHAIN_BYTES_MAX = 32 << 10 };
enum { PEM_BYTES_MAX = 16 << 20 }; /* a system's bundle of authorities has about 200 kB */
static const int64_t never_s = INT64_C(200) * 365 * DAY_S; /* from now */

/* What the files held. */
struct load {
    const struct tls_source *from;
    char *why;
    STACK_OF(X509) * certificates;
    EVP_PKEY *key;
    X509 *own; /* one of `certificates` */
    X509_STORE *trusted;
};

static bool refuse(const struct load *l, const char *file, const char *text)
{
    snprintf(l->why, TLS_WHY_MAX, "%.*s%s%s", PATH_MAX_SHOWN, file,
             file[0] == '\0' ? "" : ": ", text);
    return false;
}

/* --- PEM --- */

static bool is_named(const char *name, const char *end)
{
    const size_t len = strlen(name), tail = strlen(end);

    return len >= tail && strcmp(name + len - tail, end) == 0;
}

static bool take_key(struct load *l, const char *file, const uint8_t *der, long len)
{
    if (l->key != NULL) {
        return refuse(l, file, "more than one private key found: keep only one");
    }
    l->key = d2i_AutoPrivateKey(NULL, &der, len);
    return l->key != NULL || refuse(l, file, "the private key is damaged");
}

static bool take_certificate(struct load *l, const char *file, const uint8_t *der, long len)
{
    X509 *x = d2i_X509(NULL, &der, len);

    if (x == NULL) return refuse(l, file, "a certificate is damaged");
    CHECK(sk_X509_push(l->certificates, x) > 0);
    return true;
}

/* Others, such as parameters of a curve, are passed over. */
static bool take_block(struct load *l, const char *file, const char *name,
                       const char *header, const uint8_t *der, long len)
{
    if (is_named(name, "CERTIFICATE")) return take_certificate(l, file, der, len);
    if (!is_named(name, "PRIVATE KEY")) return true;
    if (is_named(name, "ENCRYPTED PRIVATE KEY") || strstr(header, "ENCRYPTED") != NULL) {
        return refuse(l, file,
                      "the private key is protected by a passphrase: remove the passphrase "
                      "with `openssl pkey`");
    }
    return take_key(l, file, der, len);
}

static bool read_pem(struct load *l, const char *file, FILE *f)
{
    char *name, *header;
    uint8_t *der;
    long len;
    bool sound = true, any = false;

    while (sound && PEM_read(f, &name, &header, &der, &len) == 1) {
        sound = take_block(l, file, name, header, der, len);
        any = true;
        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_clear_free(der, (size_t) len);
    }
    const unsigned long error = ERR_peek_last_error();
    const bool damaged = sound && ERR_GET_REASON(error) != PEM_R_NO_START_LINE;

    ERR_clear_error();
    if (!sound) return false;
    if (damaged) return refuse(l, file, "is damaged or incomplete");
    return any || refuse(l, file, "contains no PEM key or certificate");
}

static bool read_text(struct load *l, const char *name, struct bytes text)
{
    if (pem_wrong_format(text) != NULL) return refuse(l, name, pem_wrong_format(text));
    FILE *f = text.len == 0 ? NULL : fmemopen((void *) (uintptr_t) text.ptr, text.len, "r");

    if (f == NULL) return refuse(l, name, "is empty");
    const bool sound = read_pem(l, name, f);

    fclose(f);
    return sound;
}

/* A server reloads these files while it runs, so a FIFO without a writer must not block it.
 */
static bool read_file(struct load *l, const char *file)
{
    const int fd = os_input_open(file);
    struct buf text = { 0 };
    bool sound;

    if (fd < 0) return refuse(l, file, strerror(errno));
    if (!os_read_all(fd, &text, PEM_BYTES_MAX)) {
        sound = refuse(l, file, strerror(errno));
    } else if (text.len > PEM_BYTES_MAX) {
        sound = refuse(
            l, file, "is larger than 16 MiB: specify a PEM file of keys and certificates");
    } else if (text.len == 0) {
        sound = refuse(l, file, "contains no PEM key or certificate");
    } else {
        sound = read_text(l, file, buf_bytes(&text));
    }
    close(fd);
    explicit_bzero(text.ptr, text.len);
    buf_fini(&text);
    return sound;
}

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

    if (l->from->text.ptr != NULL) return read_text(l, files, l->from->text);
    while (tls_file_next(&files, path)) {
        if (!read_file(l, path)) return false;
        any = true;
    }
    return any || refuse(l, "", "no file specified");
}

/* --- what fits --- */

static int64_t left_s(const X509 *x)
{
    int days = 0, seconds = 0;

    if (ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(x)) != 1) return 0;
    return (int64_t) days * DAY_S + seconds;
}

/* Of several that the key fits, as after a renewal, the one that lasts longest. */
static bool find_own(struct load *l)
{
    if (l->key == NULL) {
        return l->from->is_client || refuse(l, l->from->files, "no private key found");
    }
    for (int i = 0; i < sk_X509_num(l->certificates); i++) {
        X509 *x = sk_X509_value(l->certificates, i);

        if (X509_check_private_key(x, l->key) != 1) continue;
        if (l->own == NULL || left_s(x) > left_s(l->own)) l->own = x;
    }
    ERR_clear_error();
    return l->own != NULL ||
           refuse(l, l->from->files, "the private key matches none of the certificates");
}

static bool trust_others(struct load *l)
{
    int count = 0;

    l->trusted = X509_STORE_new();
    CHECK(l->trusted != NULL);
    /* A CA whose own issuer is not there is trusted as well. */
    CHECK(X509_STORE_set_flags(l->trusted, X509_V_FLAG_PARTIAL_CHAIN) == 1);
    for (int i = 0; i < sk_X509_num(l->certificates); i++) {
        X509 *x = sk_X509_value(l->certificates, i);
        const bool is_root = X509_check_issued(x, x) == X509_V_OK;

        if (l->own != NULL && !is_root && (x == l->own || X509_check_ca(x) == 0)) continue;
        CHECK(X509_STORE_add_cert(l->trusted, x) == 1);
        count++;
    }
    return count > 0 || refuse(l, l->from->files, "the CA certificate is missing");
}

/* --- the context of all connections --- */

static SSL_CTX *context_new(struct load *l)
{
    SSL_CTX *c = SSL_CTX_new(TLS_method());

    CHECK(c != NULL);
    CHECK(SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1);
    CHECK(SSL_CTX_set_ciphersuites(c, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                      "TLS_CHACHA20_POLY1305_SHA256") == 1);
    CHECK(SSL_CTX_set_num_tickets(c, 0) == 1);     /* nothing is resumed */
    SSL_CTX_set_max_cert_list(c, CHAIN_BYTES_MAX); /* of a stranger */
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(c, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(c, 1); /* all that is at hand in one go */
    SSL_CTX_set_cert_verify_callback(c, judge_certificate, NULL);
    CHECK(X509_STORE_up_ref(l->trusted) == 1);
    SSL_CTX_set_cert_store(c, l->trusted);
    return c;
}

/* Checks this side's own certificate as others will, and sends along what stands between it
 * and its root. */
static bool use_own(struct load *l, struct tls_keys *k)
{
    X509_STORE_CTX *verify = X509_STORE_CTX_new();
    char text[TEXT_MAX];

    CHECK(verify != NULL && X509_STORE_CTX_init(verify, l->trusted, l->own, NULL) == 1);
    if (X509_verify_cert(verify) != 1) {
        judge_explain(X509_STORE_CTX_get_error(verify),
                      X509_STORE_CTX_get_current_cert(verify), "its certificate", text);
        X509_STORE_CTX_free(verify);
        return refuse(l, l->from->files, text);
    }
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(verify);
    /* OpenSSL keeps one chain per key type, and adds to that of the current certificate. */
    const bool usable = SSL_CTX_use_certificate(k->context, l->own) == 1 &&
                        SSL_CTX_use_PrivateKey(k->context, l->key) == 1;

    for (int i = 0; usable && i < sk_X509_num(chain); i++) {
        X509 *x = sk_X509_value(chain, i);
        const int64_t ends_s = left_s(x) > never_s ? INT64_MAX : time(NULL) + left_s(x);
        const bool is_root = X509_check_issued(x, x) == X509_V_OK;

        if (ends_s < k->ends_s) k->ends_s = ends_s;
        if (i > 0 && !is_root) CHECK(SSL_CTX_add1_chain_cert(k->context, x) == 1);
    }
    X509_STORE_CTX_free(verify);
    if (usable) {
        judge_cluster(l->own, k->cluster);
        return true;
    }
    snprintf(text, sizeof text, "its certificate cannot be used: %s",
             ERR_reason_error_string(ERR_peek_error()));
    ERR_clear_error();
    return refuse(l, l->from->files, text);
}

static uint64_t print_of(const struct load *l)
{
    uint64_t print = 0;

    for (int i = 0; i < sk_X509_num(l->certificates); i++) {
        uint8_t *der = NULL;
        const int len = i2d_X509(sk_X509_value(l->certificates, i), &der);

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
    struct load l = { .from = from, .why = why, .certificates = sk_X509_new_null() };
    struct tls_keys *k = NULL;

    CHECK(l.certificates != NULL);
    ERR_clear_error();
    if (read_files(&l) && find_own(&l) && trust_others(&l)) k = keys_of(&l);
    X509_STORE_free(l.trusted);
    EVP_PKEY_free(l.key);
    sk_X509_pop_free(l.certificates, X509_free);
    return k;
}

/* --- holders --- */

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
    BIO *out = BIO_new(BIO_s_mem());
    char *text;

    CHECK(out != NULL);
    for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
        X509 *x = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));

        if (x != NULL) CHECK(PEM_write_bio_X509(out, x) == 1);
    }
    const long len = BIO_get_mem_data(out, &text);

    buf_put(pem, text, (size_t) len);
    BIO_free(out);
}

bool tls_keys_equal(const struct tls_keys *a, const struct tls_keys *b)
{
    return a->print == b->print;
}
