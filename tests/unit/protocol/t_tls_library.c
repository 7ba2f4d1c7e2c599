/* How core/tls and the client use OpenSSL: what they wipe, what they cache, and what happens when
 * the library fails.
 *
 * Method: the linker's --wrap observes or fails single functions of OpenSSL. This file also has
 * its own table of TLS functions for the client. */
#include <fcntl.h>
#include <openssl/err.h>
#include <sys/stat.h>

#include "core/client/tls.h"
#include "core/tls/bundle.h"
#include "core/tls/functions.h"
#include "core/tls/inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/server/tls_rig.h"

static struct tls_rig_ca ca;
static char why[TLS_WHY_MAX];
static struct fake {
    bool is_gone, has_no_memory, cannot_write;
    int reads;
    struct buf wiped; /* the first 3 bytes of each wiped buffer */
} fake;

int __real_OPENSSL_init_ssl(uint64_t options, const OPENSSL_INIT_SETTINGS *settings);
int __wrap_OPENSSL_init_ssl(uint64_t options, const OPENSSL_INIT_SETTINGS *settings)
{
    return !fake.is_gone && __real_OPENSSL_init_ssl(options, settings);
}

SSL *__real_SSL_new(SSL_CTX *context);
SSL *__wrap_SSL_new(SSL_CTX *context)
{
    return fake.has_no_memory ? NULL : __real_SSL_new(context);
}

int __real_SSL_write_ex(SSL *ssl, const void *data, size_t len, size_t *written);
int __wrap_SSL_write_ex(SSL *ssl, const void *data, size_t len, size_t *written)
{
    return !fake.cannot_write && __real_SSL_write_ex(ssl, data, len, written);
}

void __wrap_OPENSSL_cleanse(void *memory, size_t len)
{
    buf_put(&fake.wiped, memory, 3);
    memset(memory, 0, len);
}

static struct tls_keys *read_counted(const char *files, char reason[TLS_WHY_MAX])
{
    fake.reads++;
    return tls_keys_read(&(struct tls_source){ .files = files, .is_client = true }, reason);
}

static struct tls_keys *take_counted(const char *name, struct bytes pem,
                                     char reason[TLS_WHY_MAX])
{
    fake.reads++;
    return tls_keys_read(
        &(struct tls_source){ .files = name, .text = pem, .is_client = true }, reason);
}

static struct tls_keys *last_keys;

static struct tls_conn *create_observed(struct tls_keys *keys, enum tls_kind kind,
                                        const char *host)
{
    last_keys = keys;
    return tls_new(keys, kind, host);
}

/* The real table is constant, so this one has another name in C. */
struct tls_functions functions __asm__("tl_seal_functions") = {
    .size = sizeof functions,
    .file_next = tls_file_next,
    .keys_read = read_counted,
    .keys_hold = tls_keys_hold,
    .keys_drop = tls_keys_drop,
    .create = create_observed,
    .free = tls_free,
    .begin = tls_begin,
    .open = tls_open,
    .put = tls_put,
    .is_ready = tls_is_ready,
    .why = tls_error,
    .keys_take = take_counted,
    .expect = tls_expect,
};

static void leave_an_error(void)
{
    ERR_raise(ERR_LIB_SSL, SSL_R_NO_SHARED_CIPHER);
}

/* --- the client --- */

static bool client_starts(const char *name)
{
    struct secure *s = client_tls_new(tls_rig_path(name), "a", why);

    client_tls_free(s);
    return s != NULL;
}

static void an_older_tls_library_is_rejected_and_a_loaded_one_is_not_checked_again(void)
{
    for (int i = 0; i < 3; i++) {
        functions.size = sizeof functions - (i != 1);
        IS(client_starts("ca.pem"), i > 0);
        HAS(why, i == 0 ? TLS_LIBRARY : "");
    }
    functions.size = sizeof functions;
}

static void a_client_reads_its_files_again_only_if_one_has_changed(void)
{
    struct timespec times[2] = { { .tv_sec = 5 }, { .tv_sec = 5 } };

    for (int i = 0; i < 2; i++) {
        times[1].tv_nsec = i;
        IS(utimensat(AT_FDCWD, tls_rig_path("ca.pem"), times, 0), 0);
        fake.reads = 0;
        OK(client_starts("ca.pem") && client_starts("ca.pem"));
        IS(fake.reads, 1);
        IS(last_keys->holders, 1);
    }
    struct tls_keys *old = tls_keys_hold(last_keys);

    OK(!client_starts("missing.pem") && !client_starts("missing.pem"));
    OK(fake.reads == 3 && old->holders == 1);
    tls_keys_drop(old);
}

static void a_client_that_cannot_start_a_handshake_reports_why(void)
{
    OK(client_starts("ca.pem"));
    fake.has_no_memory = true;
    OK(!client_starts("ca.pem"));
    fake.has_no_memory = false;
    HAS(why, "could not create");
    IS(last_keys->holders, 1);
}

static void a_client_encrypts_no_more_while_over_a_mib_is_unsent(void)
{
    struct tls_keys *keys = tls_rig_keys("server.pem", false);
    struct tls_rig_side server = { .tls_conn = tls_new(keys, TLS_SERVICE, NULL) };
    struct secure *client = client_tls_new(tls_rig_path("ca.pem"), "a", why);
    struct buf *wire = client_tls_wire(client), request = { 0 };
    const size_t hello_bytes = wire->len;
    struct bytes said;

    tls_rig_give(&server, buf_bytes(wire));
    OK(client_tls_take(client, buf_bytes(&server.wire), &said) &&
       client_tls_is_ready(client));
    buf_clear(&server.wire);
    buf_drop(wire, hello_bytes);
    tls_rig_give(&server, buf_bytes(wire));
    for (int i = 0; i < 2; i++) {
        tls_rig_send(&server, BYTES_LIT("reply"));
        OK(client_tls_take(client, buf_bytes(&server.wire), &said));
        BYTES(said, "reply");
        buf_clear(&server.wire);
    }
    buf_reserve(wire, 2 << 20);
    for (size_t more = 0; more <= 1; more++) {
        wire->len = (1 << 20) + more;
        buf_put_text(&request, "x");
        client_tls_put(client, &request);
        IS(request.len, more);
    }
    client_tls_free(client);
    tls_free(server.tls_conn);
    tls_keys_drop(keys);
    buf_fini(&server.wire);
    buf_fini(&server.heard);
    buf_fini(&request);
}

/* --- core/tls --- */

static void the_file_and_each_form_of_its_key_are_wiped(void)
{
    struct tls_bundle b;

    tls_rig_write("key.pem", buf_bytes(&ca.key));
    buf_clear(&fake.wiped);
    bundle_init(&b, why);
    OK(bundle_read_file(&b, tls_rig_path("key.pem")));
    BYTES(buf_bytes(&fake.wiped), "MIG\x30\x81\x87---");
    leave_an_error();
    bundle_fini(&b);
    IS(ERR_peek_error(), 0);
}

static void reading_a_bundle_leaves_no_error_for_the_application(void)
{
    struct tls_bundle b;

    bundle_init(&b, why);
    OK(!bundle_read_text(
        &b, "f",
        BYTES_LIT("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")));
    IS(ERR_peek_error(), 0);
    OK(bundle_read_file(&b, tls_rig_path("server.pem")));
    X509 *own = bundle_own(&b); /* the CA does not match the key */

    IS(ERR_peek_error(), 0);
    leave_an_error();
    sk_X509_free(bundle_chain(&b, own));
    IS(ERR_peek_error(), 0);
    OK(!bundle_read_text(&b, "f", BYTES_LIT("\x30\x82\x01\x01\x30\x82")));
    LACKS(why, "PEM block");
    bundle_fini(&b);
}

static void after_openssl_has_shut_down_every_operation_fails_with_the_reason(void)
{
    struct tls_keys *keys = tls_rig_keys("server.pem", false);
    struct tls_conn *before = tls_new(keys, TLS_CLIENT, NULL);
    SSL *ssl = before->ssl;
    SSL_CTX *context = keys->context;
    struct buf wire = { 0 };

    fake.is_gone = true;
    struct tls_conn *after = tls_new(keys, TLS_CLIENT, NULL);

    OK(after->ssl == NULL &&
       tls_keys_read(&(struct tls_source){ .files = "f" }, why) == NULL);
    STR(why, TLS_LIBRARY_GONE);
    tls_allow_version_1_2(after);
    OK(!tls_begin(before, &wire) && !tls_begin(after, &wire) && wire.len == 0);
    STR(tls_error(before), TLS_LIBRARY_GONE);
    fake.is_gone = false;
    OK(!tls_begin(before, &wire));
    fake.is_gone = true;
    tls_free(before);
    tls_free(after);
    tls_keys_drop(keys);
    fake.is_gone = false;
    SSL_free(ssl); /* these were left alone */
    SSL_CTX_free(context);
}

static void
an_error_of_the_application_does_not_fail_a_connection_but_a_failed_write_does(void)
{
    struct tls_keys *keys = tls_rig_keys("server.pem", false);
    struct tls_rig_pair p;

    tls_rig_pair_make(&p, keys, keys, TLS_CLIENT, "a");
    OK(!tls_has_certificate(p.dials.tls_conn) && !tls_is_server(p.dials.tls_conn));
    leave_an_error();
    tls_rig_run(&p, 1);
    OK(tls_is_server(p.dials.tls_conn) && tls_is_ready(p.accepts.tls_conn));
    OK(p.dials.tls_conn->out == NULL && p.accepts.tls_conn->in.ptr == NULL);
    OK((SSL_CTX_get_mode(keys->context) & SSL_MODE_NO_AUTO_CHAIN) != 0);
    IS(SSL_CTX_get_read_ahead(keys->context), 1);
    fake.cannot_write = true;
    OK(!tls_put(p.dials.tls_conn, BYTES_LIT("x"), &p.dials.wire));
    fake.cannot_write = false;
    OK(!tls_put(p.dials.tls_conn, BYTES_LIT("x"), &p.dials.wire));
    HAS(tls_error(p.dials.tls_conn), "closed");
    tls_rig_pair_free(&p);
    tls_keys_drop(keys);
}

static void only_a_handshake_or_an_alert_shows_that_the_other_side_uses_tls(void)
{
    struct tls_keys *keys = tls_rig_keys("server.pem", false);
    struct buf wire = { 0 };

    for (uint8_t first = 0x14; first <= 0x17; first++) {
        struct tls_conn *s = tls_new(keys, TLS_SERVICE, NULL);

        OK(tls_open(s, bytes_of(&first, 1), &wire, &wire) &&
           tls_open(s, BYTES_LIT("\3"), &wire, &wire));
        IS(tls_has_received(s), first == 0x15 || first == 0x16);
        tls_free(s);
    }
    tls_keys_drop(keys);
    buf_fini(&wire);
}

int main(void)
{
    tls_rig_ca_make(&ca, "prod");
    tls_rig_server(&ca, "server.pem", &(struct tls_cert_request){ .cluster = "prod" });
    TEST(an_older_tls_library_is_rejected_and_a_loaded_one_is_not_checked_again);
    TEST(a_client_reads_its_files_again_only_if_one_has_changed);
    TEST(a_client_that_cannot_start_a_handshake_reports_why);
    TEST(a_client_encrypts_no_more_while_over_a_mib_is_unsent);
    TEST(the_file_and_each_form_of_its_key_are_wiped);
    TEST(reading_a_bundle_leaves_no_error_for_the_application);
    TEST(after_openssl_has_shut_down_every_operation_fails_with_the_reason);
    TEST(an_error_of_the_application_does_not_fail_a_connection_but_a_failed_write_does);
    TEST(only_a_handshake_or_an_alert_shows_that_the_other_side_uses_tls);
    tls_rig_ca_free(&ca);
    tls_rig_wipe();
    buf_fini(&fake.wiped);
    return tap_done();
}
