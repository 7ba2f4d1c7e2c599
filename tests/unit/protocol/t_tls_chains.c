/* t_tls_chains.c -- the contents of generated certificates, and chains from other issuers.
 *
 * Method: OpenSSL parses what core/tls generates, and issues the certificates that it
 * cannot generate, such as an intermediate CA. */
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <time.h>

#include "tests/lib/tap.h"
#include "tests/lib/server/tls_rig.h"

enum { DAY_S = 86400 };

static struct tls_rig_ca root;

static X509 *certificate_of(const struct buf *pem)
{
    BIO *bio = BIO_new_mem_buf(pem->ptr, (int) pem->len);
    X509 *x = PEM_read_bio_X509(bio, NULL, NULL, NULL);

    BIO_free(bio);
    return x;
}

static struct buf server_of(const struct tls_rig_ca *ca, int64_t until_s)
{
    struct buf pem = { 0 };

    OK(tls_make_server(&(struct tls_cert_request){ .cluster = "prod", .until_s = until_s },
                       buf_bytes(&ca->key), buf_bytes(&ca->certificate), &pem));
    return pem;
}

/* Appends the certificate in `pem` again, issued by the root and with another expiry. */
static void reissue(const struct buf *pem, int64_t until_s, struct buf *out)
{
    BIO *in = BIO_new_mem_buf(root.key.ptr, (int) root.key.len);
    BIO *bio = BIO_new(BIO_s_mem());
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, NULL);
    X509 *x = certificate_of(pem), *issuer = certificate_of(&root.certificate);
    char *text;

    X509_EXTENSION_free(
        X509_delete_ext(x, X509_get_ext_by_NID(x, NID_authority_key_identifier, -1)));
    OK(ASN1_TIME_set(X509_getm_notAfter(x), (time_t) until_s) != NULL);
    IS(X509_set_issuer_name(x, X509_get_subject_name(issuer)), 1);
    OK(X509_sign(x, key, EVP_sha256()) > 0 && PEM_write_bio_X509(bio, x) == 1);
    const long len = BIO_get_mem_data(bio, &text);

    buf_put(out, text, (size_t) len);
    X509_free(x);
    X509_free(issuer);
    EVP_PKEY_free(key);
    BIO_free(in);
    BIO_free(bio);
}

/* Reads the concatenation of up to three PEM texts. */
static struct tls_keys *keys_of(bool is_client, const struct buf *a, const struct buf *b,
                                const struct buf *c)
{
    const struct buf *const parts[] = { a, b, c };
    struct buf all = { 0 };

    for (int i = 0; i < 3 && parts[i] != NULL; i++)
        buf_put_bytes_raw(&all, buf_bytes(parts[i]));
    tls_rig_write("all.pem", buf_bytes(&all));
    buf_fini(&all);
    return tls_rig_keys("all.pem", is_client);
}

static void check_profile(X509 *x, const char *subject, uint32_t usage, bool is_ca)
{
    char name[100];

    STR(X509_NAME_oneline(X509_get_subject_name(x), name, sizeof name), subject);
    IS(X509_get_key_usage(x), usage);
    IS(X509_get_extension_flags(x) & (EXFLAG_BCONS | EXFLAG_CA),
       EXFLAG_BCONS | (is_ca ? EXFLAG_CA : 0));
    OK(X509_get0_subject_key_id(x) != NULL);
    OK(is_ca || X509_get0_authority_key_id(x) != NULL);
    IS(ASN1_STRING_length(X509_get0_serialNumber(x)), 16);
    IS(ASN1_STRING_get0_data(X509_get0_serialNumber(x))[0] & 0xc0, 0x40);
}

static void generated_certificates_have_the_extensions_that_strict_clients_need(void)
{
    for (int i = 0; i < 8; i++) { /* serial numbers are random */
        struct buf pem = server_of(&root, 0);
        X509 *server = certificate_of(&pem);

        check_profile(server, "/O=prod/CN=Tidelock server", KU_DIGITAL_SIGNATURE, false);
        IS(X509_get_extended_key_usage(server), XKU_SSL_SERVER | XKU_SSL_CLIENT);
        X509_free(server);
        buf_fini(&pem);
    }
    X509 *ca = certificate_of(&root.certificate);

    check_profile(ca, "/O=prod/CN=Tidelock CA", KU_KEY_CERT_SIGN | KU_CRL_SIGN, true);
    X509_free(ca);
}

static void a_server_certificate_needs_a_ca_with_its_own_key(void)
{
    const struct tls_cert_request order = { .cluster = "prod" };
    struct tls_rig_ca other;
    struct buf pem = { 0 };

    tls_rig_ca_make(&other, "prod");
    OK(!tls_make_server(&order, buf_bytes(&other.key), buf_bytes(&root.certificate), &pem));
    OK(!tls_make_server(&order, BYTES_LIT("x"), buf_bytes(&root.certificate), &pem));
    OK(!tls_make_server(&order, buf_bytes(&root.key), BYTES_LIT("x"), &pem));
    IS(pem.len, 0);
    tls_rig_ca_free(&other);
}

static bool connects(struct tls_keys *server, const struct buf *trusted)
{
    struct tls_keys *client = keys_of(true, trusted, NULL, NULL);
    struct tls_rig_pair p;

    tls_rig_pair_make(&p, client, server, TLS_CLIENT, "localhost");
    tls_rig_run(&p, SIZE_MAX);
    const bool ready = tls_is_ready(p.dials.tls_conn);

    tls_rig_pair_free(&p);
    tls_keys_drop(client);
    return ready;
}

static void an_intermediate_ca_is_sent_to_clients_and_limits_the_expiry(void)
{
    const int64_t until_s = time(NULL) + 10 * DAY_S + DAY_S / 2;
    struct tls_rig_ca middle;
    struct buf issued = { 0 };

    tls_rig_ca_make(&middle, "middle");
    reissue(&middle.certificate, until_s, &issued);
    struct buf server = server_of(&middle, until_s + 5 * DAY_S);
    struct tls_keys *keys = keys_of(false, &server, &issued, &root.certificate);

    OK(connects(keys, &root.certificate));
    OK(connects(keys, &issued));
    IS(tls_keys_days(keys), 10);
    OK(llabs(tls_keys_expiry_s(keys) - until_s) < 60);
    tls_keys_drop(keys);
    tls_rig_ca_free(&middle);
    buf_fini(&issued);
    buf_fini(&server);
}

static void of_two_certificates_for_one_key_the_later_expiry_counts(void)
{
    const int64_t now_s = time(NULL) + DAY_S / 2;

    for (int renewed = 1; renewed <= 3; renewed += 2) {
        struct buf server = server_of(&root, now_s + 2 * DAY_S), ca = { 0 };

        reissue(&server, now_s + renewed * DAY_S, &server);
        struct tls_keys *keys = keys_of(false, &server, &root.certificate, NULL);

        IS(tls_keys_days(keys), renewed > 2 ? renewed : 2);
        tls_keys_put_ca(keys, &ca); /* neither of the two is trusted as a CA */
        OK(bytes_equal(buf_bytes(&ca), buf_bytes(&root.certificate)));
        tls_keys_drop(keys);
        buf_fini(&server);
        buf_fini(&ca);
    }
}

static void keys_are_equal_only_if_all_their_certificates_are(void)
{
    struct buf one = server_of(&root, 0), two = server_of(&root, 0);
    struct tls_keys *keys[] = { keys_of(false, &one, &root.certificate, NULL),
                                keys_of(false, &one, &root.certificate, NULL),
                                keys_of(false, &two, &root.certificate, NULL) };

    OK(tls_keys_equal(keys[0], keys[1]) && !tls_keys_equal(keys[0], keys[2]));
    IS(tls_keys_days(keys[0]), TLS_DAYS_NEVER);
    for (int i = 0; i < 3; i++) tls_keys_drop(keys[i]);
    buf_fini(&one);
    buf_fini(&two);
}

static void a_list_of_files_may_have_spaces_and_empty_items(void)
{
    const char *list = " a b.pem \t,,\tc , ";
    char path[TLS_PATH_MAX], why[TLS_WHY_MAX];

    OK(tls_file_next(&list, path));
    STR(path, "a b.pem");
    OK(tls_file_next(&list, path));
    STR(path, "c");
    OK(!tls_file_next(&list, path));
    OK(tls_keys_read(&(struct tls_source){ .files = " , " }, why) == NULL);
    STR(why, "no certificate or key file was specified");
}

int main(void)
{
    tls_rig_ca_make(&root, "prod");
    TEST(generated_certificates_have_the_extensions_that_strict_clients_need);
    TEST(a_server_certificate_needs_a_ca_with_its_own_key);
    TEST(an_intermediate_ca_is_sent_to_clients_and_limits_the_expiry);
    TEST(of_two_certificates_for_one_key_the_later_expiry_counts);
    TEST(keys_are_equal_only_if_all_their_certificates_are);
    TEST(a_list_of_files_may_have_spaces_and_empty_items);
    tls_rig_ca_free(&root);
    tls_rig_wipe();
    return tap_done();
}
