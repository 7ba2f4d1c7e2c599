#include "core/tls/cert_generate.h"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "core/base/check.h"
#include "core/tls/bundle.h"
#include "core/tls/names.h"

enum { SERIAL_BYTES = 16 };
#define CA_NAME "Tidelock CA"

static const char for_ever[] = "99991231235959Z"; /* RFC 5280's value for "never expires" */

/* --- a certificate --- */

static void put_name(X509_NAME *name, const char *cluster, const char *common)
{
    if (cluster != NULL) {
        CHECK(X509_NAME_add_entry_by_txt(name, "O", MBSTRING_UTF8,
                                         (const uint8_t *) cluster, -1, -1, 0) == 1);
    }
    CHECK(X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, (const uint8_t *) common,
                                     -1, -1, 0) == 1);
}

static void put_dates(X509 *x, int64_t from_s, int64_t until_s)
{
    CHECK(ASN1_TIME_set(X509_getm_notBefore(x), (time_t) from_s) != NULL);
    if (until_s == 0) {
        CHECK(ASN1_TIME_set_string(X509_getm_notAfter(x), for_ever) == 1);
    } else {
        CHECK(ASN1_TIME_set(X509_getm_notAfter(x), (time_t) until_s) != NULL);
    }
}

static void put_serial(X509 *x)
{
    uint8_t bytes[SERIAL_BYTES];

    CHECK(RAND_bytes(bytes, sizeof bytes) == 1);
    /* Makes the serial number positive, with no leading zero byte. */
    bytes[0] = (uint8_t) ((bytes[0] & 0x7f) | 0x40);
    BIGNUM *number = BN_bin2bn(bytes, sizeof bytes, NULL);
    CHECK(number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(x)) != NULL);
    BN_free(number);
}

static X509 *begin(EVP_PKEY *key, const char *cluster, const char *common)
{
    X509 *x = X509_new();

    CHECK(x != NULL && X509_set_version(x, X509_VERSION_3) == 1);
    put_serial(x);
    put_name(X509_get_subject_name(x), cluster, common);
    CHECK(X509_set_pubkey(x, key) == 1);
    return x;
}

/* `value` has the syntax of openssl.cnf. */
static void extend(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, x, NULL, NULL, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    CHECK(e != NULL && X509_add_ext(x, e, -1) == 1);
    X509_EXTENSION_free(e);
}

static void name_push(GENERAL_NAMES *names, int type, struct bytes text)
{
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_STRING *value = type == GEN_IPADD ? ASN1_OCTET_STRING_new() : ASN1_IA5STRING_new();

    CHECK(name != NULL && value != NULL);
    CHECK(ASN1_STRING_set(value, text.ptr, (int) text.len) == 1);
    GENERAL_NAME_set0_value(name, type, value);
    CHECK(sk_GENERAL_NAME_push(names, name) > 0);
}

static void hosts_push(GENERAL_NAMES *names, const char *hosts)
{
    struct bytes host;
    uint8_t address[16];

    while (tls_names_next(&hosts, &host)) {
        const size_t len = tls_name_address(host, address);

        if (len > 0) name_push(names, GEN_IPADD, bytes_of(address, len));
        else name_push(names, GEN_DNS, host);
    }
}

static void put_names(X509 *x, const struct tls_cert_request *order)
{
    GENERAL_NAMES *names = sk_GENERAL_NAME_new_null();
    struct buf role = { 0 };

    CHECK(names != NULL);
    if (order->cluster != NULL) {
        buf_put_bytes_raw(&role, BYTES_LIT(TLS_ROLE));
        buf_put_bytes_raw(&role, bytes_str(order->cluster));
        name_push(names, GEN_URI, buf_bytes(&role));
    }
    if (order->host != NULL) hosts_push(names, order->host);
    if (sk_GENERAL_NAME_num(names) > 0) {
        CHECK(X509_add1_ext_i2d(x, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) ==
              1);
    }
    GENERAL_NAMES_free(names);
    buf_fini(&role);
}

static void sign(X509 *x, const X509 *issuer, EVP_PKEY *key)
{
    CHECK(X509_set_issuer_name(x, X509_get_subject_name(issuer)) == 1);
    CHECK(X509_sign(x, key, EVP_sha256()) > 0);
}

/* --- PEM --- */

static void take(BIO *bio, struct buf *out)
{
    char *text;
    const long len = BIO_get_mem_data(bio, &text);

    CHECK(len > 0);
    buf_put(out, text, (size_t) len);
    BIO_free(bio);
}

static void put_key(const EVP_PKEY *key, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_secmem());

    CHECK(bio != NULL &&
          PEM_write_bio_PKCS8PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1);
    take(bio, out);
}

/* --- entry points --- */

void tls_make_ca(const char *cluster, struct buf *key_out, struct buf *certificate)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    CHECK(key != NULL);
    X509 *x = begin(key, cluster, CA_NAME);
    put_dates(x, 0, 0);
    extend(x, x, NID_basic_constraints, "critical,CA:TRUE");
    extend(x, x, NID_key_usage, "critical,keyCertSign,cRLSign");
    extend(x, x, NID_subject_key_identifier, "hash");
    extend(x, x, NID_authority_key_identifier, "keyid");
    sign(x, x, key);
    put_key(key, key_out);
    certificate_put_pem(x, certificate);
    X509_free(x);
    EVP_PKEY_free(key);
}

static void make_server(const struct tls_cert_request *order, X509 *ca, EVP_PKEY *ca_key,
                        struct buf *out)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    CHECK(key != NULL);
    X509 *x = begin(key, order->cluster, "Tidelock server");
    put_dates(x, order->from_s, order->until_s);
    extend(x, ca, NID_basic_constraints, "critical,CA:FALSE");
    extend(x, ca, NID_key_usage, "critical,digitalSignature");
    extend(x, ca, NID_ext_key_usage, "serverAuth,clientAuth");
    extend(x, ca, NID_subject_key_identifier, "hash");
    extend(x, ca, NID_authority_key_identifier, "keyid");
    put_names(x, order);
    sign(x, ca, ca_key);
    put_key(key, out);
    certificate_put_pem(x, out);
    X509_free(x);
    EVP_PKEY_free(key);
}

static X509 *read_ca(struct tls_bundle *b, struct bytes key, struct bytes certificate)
{
    if (!bundle_read_text(b, "", key) || !bundle_read_text(b, "", certificate)) return NULL;
    return bundle_own(b);
}

bool tls_make_server(const struct tls_cert_request *order, struct bytes ca_key,
                     struct bytes ca_certificate, struct buf *out)
{
    char why[TLS_WHY_MAX];
    struct tls_bundle b;

    bundle_init(&b, why);
    X509 *ca = read_ca(&b, ca_key, ca_certificate);

    if (ca != NULL) make_server(order, ca, b.key, out);
    bundle_fini(&b);
    return ca != NULL;
}

/* Reads the cluster name from the CA's organization field. Returns false unless the CA looks
 * like one from tls_make_ca(). Other CAs may have keys or extensions that make_server() cannot
 * use. */
static bool take_cluster(const X509 *ca, char cluster[TLS_CLUSTER_MAX + 1])
{
    X509_NAME *name = X509_get_subject_name(ca);
    char common[sizeof CA_NAME + 1];

    return X509_NAME_get_text_by_NID(name, NID_commonName, common, sizeof common) > 0 &&
           strcmp(common, CA_NAME) == 0 && EVP_PKEY_is_a(X509_get0_pubkey(ca), "EC") &&
           X509_NAME_get_text_by_NID(name, NID_organizationName, cluster,
                                     TLS_CLUSTER_MAX + 1) > 0;
}

bool tls_issue_server(const char *ca_file, const char *hosts, struct buf *out,
                      char why[TLS_WHY_MAX])
{
    char cluster[TLS_CLUSTER_MAX + 1];
    struct tls_bundle b;

    bundle_init(&b, why);
    bool valid = bundle_read_file(&b, ca_file);
    X509 *ca = valid ? bundle_own(&b) : NULL;

    if (ca != NULL && take_cluster(ca, cluster)) {
        make_server(&(struct tls_cert_request){ .cluster = cluster, .host = hosts }, ca,
                    b.key, out);
        certificate_put_pem(ca, out);
    } else if (valid) {
        valid = bundle_fail(&b, ca_file,
                            "the file is not a CA key that `tidelock cert new` wrote");
    }
    bundle_fini(&b);
    return valid;
}

void tls_wipe(struct buf *b)
{
    if (b->ptr != NULL) OPENSSL_cleanse(b->ptr, b->cap);
    buf_fini(b);
}
