/* tls_issuer.h -- issues certificates with chosen dates and extensions, and loads them.
 *
 * All certificates share three keys. Call issuer_begin() before the tests, and issuer_end() after
 * them. */
#ifndef TESTS_LIB_TLS_ISSUER_H
#define TESTS_LIB_TLS_ISSUER_H

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include "core/client/tls.h"
#include "core/tls/base64.h"
#include "core/tls/bundle.h"
#include "core/tls/cert_file.h"
#include "core/tls/inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/server/tls_rig.h"

enum { DAY_S = 86400, ROOT_KEY = 0, MIDDLE_KEY, LEAF_KEY, KEYS };

static EVP_PKEY *keys[KEYS];
static char key_texts[KEYS][300], root[1000], middle[1000], why[TLS_WHY_MAX];

struct order {
    const char *name, *issuer; /* common names; the issuer is "root" by default */
    int key, signer;
    bool is_ca;
    int from_days, until_days;              /* by default, it is valid for 100 days */
    const char *names, *usage, *crl_points; /* as in openssl.cnf */
    size_t padding;
};

static inline const char *text_of_bio(BIO *bio)
{
    char *text;
    const long len = BIO_get_mem_data(bio, &text);
    const char *copy = as_text(bytes_of(text, (size_t) len));

    BIO_free(bio);
    return copy;
}

static inline void extend(X509 *x, int nid, const char *value)
{
    X509_EXTENSION *e = value == NULL ? NULL : X509V3_EXT_conf_nid(NULL, NULL, nid, value);

    if (value != NULL) IS(X509_add_ext(x, e, -1), 1);
    X509_EXTENSION_free(e);
}

static inline void set_name(X509_NAME *name, const char *common)
{
    IS(X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, (const uint8_t *) common, -1,
                                  -1, 0),
       1);
}

static inline const char *issue(struct order o)
{
    X509 *x = X509_new();
    BIO *bio = BIO_new(BIO_s_mem());

    X509_set_version(x, X509_VERSION_3);
    set_name(X509_get_subject_name(x), o.name != NULL ? o.name : "leaf");
    set_name(X509_get_issuer_name(x), o.issuer != NULL ? o.issuer : "root");
    X509_gmtime_adj(X509_getm_notBefore(x), (long) o.from_days * DAY_S - 600);
    X509_gmtime_adj(X509_getm_notAfter(x),
                    (long) (o.until_days != 0 ? o.until_days : 100) * DAY_S + 3600);
    X509_set_pubkey(x, keys[o.is_ca ? o.key : LEAF_KEY]);
    extend(x, NID_basic_constraints, o.is_ca ? "CA:TRUE" : "CA:FALSE");
    extend(x, NID_subject_alt_name, o.names);
    extend(x, NID_ext_key_usage, o.usage);
    extend(x, NID_crl_distribution_points, o.crl_points);
    extend(x, NID_netscape_comment, o.padding == 0 ? NULL : repeated("x", o.padding));
    OK(X509_sign(x, keys[o.signer], NULL) > 0 && PEM_write_bio_X509(bio, x) == 1);
    X509_free(x);
    return text_of_bio(bio);
}

#define ISSUE(...) issue((struct order){ __VA_ARGS__ })

static inline void issuer_begin(void)
{
    for (int i = 0; i < KEYS; i++) {
        BIO *bio = BIO_new(BIO_s_mem());

        keys[i] = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
        PEM_write_bio_PrivateKey(bio, keys[i], NULL, NULL, 0, NULL, NULL);
        strcpy(key_texts[i], text_of_bio(bio));
    }
    strcpy(root, ISSUE(.name = "root", .is_ca = true));
    strcpy(middle, ISSUE(.name = "middle", .is_ca = true, .key = MIDDLE_KEY));
}

static inline void issuer_end(void)
{
    for (int i = 0; i < KEYS; i++) EVP_PKEY_free(keys[i]);
    tls_rig_wipe();
}

/* A file with the leaf's key and these certificates. */
static inline const char *with_key(const char *leaf, const char *cas)
{
    return formatted("%s%s%s", key_texts[LEAF_KEY], leaf, cas);
}

static inline struct tls_keys *load(const char *text, struct tls_source from)
{
    from.files = "f";
    from.text = bytes_str(text);
    why[0] = '\0';
    struct tls_keys *k = tls_keys_read(&from, why);

    IS(k == NULL, why[0] != '\0');
    IS(ERR_peek_error(), 0);
    return k;
}

static inline const char *mistake(const char *text, struct tls_source from)
{
    tls_keys_drop(load(text, from));
    return why;
}

static const struct tls_source SERVER = { .peers = "" }, CLIENT = { .is_client = true },
                               PEER = { .has_peers = true, .peers = "a" };

#endif
