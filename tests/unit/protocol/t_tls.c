/* t_tls.c -- TLS without sockets: which sides accept each other, and the message of each
 * failure.
 *
 * Method: both sides in one process, with certificates made for the test. */
#include <time.h>
#include <unistd.h>

#include "core/tls/inside.h"
#include "tests/lib/server/tls_rig.h"
#include "tests/lib/tap.h"

static struct tls_rig_ca prod, test;

static void begin(void)
{
    tls_rig_ca_make(&prod, "prod");
    tls_rig_ca_make(&test, "test");
    tls_rig_server(&test, "test.pem", &(struct tls_cert_request){ .cluster = "test" });
    tls_rig_write("test-ca.pem", buf_bytes(&test.certificate));
    tls_rig_server(&prod, "prod.pem", &(struct tls_cert_request){ .cluster = "prod" });
}

/* Runs a handshake, and then releases the keys. */
static void meet(struct tls_rig_pair *p, const char *dials, const char *accepts,
                 enum tls_kind kind, const char *host)
{
    struct tls_keys *a = tls_rig_keys(dials, kind == TLS_CLIENT),
                    *b = tls_rig_keys(accepts, false);

    tls_rig_pair_make(p, a, b, kind, host);
    tls_keys_drop(a);
    tls_keys_drop(b);
    tls_rig_run(p, SIZE_MAX);
}

static bool says(const struct tls_rig_side *s, const char *part)
{
    if (strstr(tls_error(s->tls_conn), part) != NULL) return true;
    printf("# it says: %s\n", tls_error(s->tls_conn));
    return false;
}

static bool accepts_old_client(bool allows_1_2, int version, const char *ciphers)
{
    struct tls_keys *client = tls_rig_keys("prod.pem", true);
    struct tls_keys *server = tls_rig_keys("prod.pem", false);
    struct tls_rig_pair p;

    SSL_CTX_set_security_level(client->context, 0);
    OK(SSL_CTX_set_min_proto_version(client->context, version) == 1);
    OK(SSL_CTX_set_max_proto_version(client->context, version) == 1);
    OK(SSL_CTX_set_cipher_list(client->context, ciphers) == 1);
    tls_rig_pair_make(&p, client, server, TLS_CLIENT, NULL);
    if (allows_1_2) tls_allow_version_1_2(p.accepts.tls_conn);
    tls_rig_run(&p, SIZE_MAX);
    const bool accepted = tls_is_server(p.accepts.tls_conn);

    tls_rig_pair_free(&p);
    tls_keys_drop(client);
    tls_keys_drop(server);
    return accepted;
}

static void a_request_to_renegotiate_ends_a_tls_1_2_connection(void)
{
    struct tls_keys *client = tls_rig_keys("prod.pem", false);
    struct tls_keys *server = tls_rig_keys("prod.pem", false);
    struct tls_rig_pair p;

    SSL_CTX_clear_options(client->context, SSL_OP_NO_RENEGOTIATION);
    OK(SSL_CTX_set_min_proto_version(client->context, TLS1_2_VERSION) == 1);
    OK(SSL_CTX_set_max_proto_version(client->context, TLS1_2_VERSION) == 1);
    tls_rig_pair_make(&p, client, server, TLS_CLIENT, NULL);
    tls_allow_version_1_2(p.accepts.tls_conn);
    tls_rig_run(&p, SIZE_MAX);
    tls_rig_send(&p.dials, BYTES_LIT("data"));
    tls_rig_run(&p, SIZE_MAX);
    OK(tls_rig_received(&p.accepts, "data"));
    OK(SSL_renegotiate(p.dials.tls_conn->ssl) == 1);
    OK(tls_begin(p.dials.tls_conn, &p.dials.wire));
    tls_rig_run(&p, SIZE_MAX);
    OK(p.accepts.failed &&
       strstr(tls_error(p.accepts.tls_conn), "requested a TLS renegotiation") != NULL);
    tls_rig_pair_free(&p);
    tls_keys_drop(client);
    tls_keys_drop(server);
}

static void tls_1_2_needs_permission_and_a_modern_cipher(void)
{
    OK(accepts_old_client(true, TLS1_2_VERSION, "ALL"));
    OK(!accepts_old_client(false, TLS1_2_VERSION, "ALL"));
    OK(!accepts_old_client(true, TLS1_2_VERSION, "ECDHE-ECDSA-AES128-SHA256"));
    OK(!accepts_old_client(true, TLS1_1_VERSION, "ALL"));
}

static void servers_with_the_same_file_talk_both_ways(void)
{
    struct tls_rig_pair p;

    meet(&p, "prod.pem", "prod.pem", TLS_PEER_DIALS, NULL);
    OK(tls_is_ready(p.dials.tls_conn) && tls_is_ready(p.accepts.tls_conn));
    OK(tls_is_server(p.dials.tls_conn) && tls_is_server(p.accepts.tls_conn));
    tls_rig_send(&p.dials, BYTES_LIT("there "));
    tls_rig_send(&p.dials, BYTES_LIT("and"));
    tls_rig_send(&p.accepts, BYTES_LIT("back"));
    tls_rig_run(&p, SIZE_MAX);
    OK(tls_rig_received(&p.accepts, "there and"));
    OK(tls_rig_received(&p.dials, "back"));
    tls_rig_pair_free(&p);
}

static void it_does_not_matter_how_the_bytes_are_cut(void)
{
    struct tls_keys *k = tls_rig_keys("prod.pem", false);

    for (size_t step = 1; step < 40; step += 3) {
        struct tls_rig_pair p;

        tls_rig_pair_make(&p, k, k, TLS_PEER_DIALS, NULL);
        tls_rig_run(&p, step);
        tls_rig_send(&p.dials, BYTES_LIT("a"));
        tls_rig_send(&p.accepts, BYTES_LIT("b"));
        tls_rig_run(&p, step);
        OK(tls_rig_received(&p.accepts, "a") && tls_rig_received(&p.dials, "b"));
        tls_rig_pair_free(&p);
    }
    tls_keys_drop(k);
}

static void a_connection_that_rests_goes_on_where_it_was(void)
{
    struct tls_rig_pair p;

    meet(&p, "prod.pem", "prod.pem", TLS_PEER_DIALS, NULL);
    tls_release_buffers(p.dials.tls_conn);
    tls_release_buffers(p.accepts.tls_conn);
    tls_rig_send(&p.dials, BYTES_LIT("in two parts"));
    const struct bytes wire = buf_bytes(&p.dials.wire);
    tls_rig_give(&p.accepts,
                 /* Releasing buffers within a record loses nothing. */
                 bytes_of(wire.ptr, 7));
    tls_release_buffers(p.accepts.tls_conn);
    tls_release_buffers(p.dials.tls_conn);
    OK(p.dials.tls_conn->rests && !p.accepts.tls_conn->rests);
    OK(p.accepts.tls_conn->header_bytes > 0); /* OpenSSL was not asked to free them */
    tls_rig_give(&p.accepts, bytes_of(wire.ptr + 7, wire.len - 7));
    buf_clear(&p.dials.wire);
    OK(tls_rig_received(&p.accepts, "in two parts"));
    tls_rig_send(&p.accepts, BYTES_LIT("back"));
    tls_rig_run(&p, SIZE_MAX);
    OK(tls_rig_received(&p.dials, "back"));
    tls_rig_pair_free(&p);
}

static void what_is_said_is_not_in_the_wire_and_comes_whole_however_long(void)
{
    struct buf text = { 0 };
    struct tls_rig_pair p;

    for (uint32_t i = 0; i < 50000; i++) buf_put_u32(&text, i);
    meet(&p, "prod.pem", "prod.pem", TLS_PEER_DIALS, NULL);
    tls_rig_send(&p.dials, buf_bytes(&text));
    OK(p.dials.wire.len > text.len && p.dials.wire.len < text.len + text.len / 100);
    OK(memmem(p.dials.wire.ptr, p.dials.wire.len, text.ptr + 4000, 16) == NULL);
    tls_rig_run(&p, 1000);
    OK(bytes_equal(buf_bytes(&p.accepts.heard), buf_bytes(&text)));
    tls_rig_pair_free(&p);
    buf_fini(&text);
}

static void a_client_needs_the_ca_alone_and_is_no_server(void)
{
    struct tls_rig_pair p;

    meet(&p, "ca.pem", "prod.pem", TLS_CLIENT, "10.0.0.1");
    OK(tls_is_ready(p.dials.tls_conn) && tls_is_ready(p.accepts.tls_conn));
    OK(!tls_is_server(p.accepts.tls_conn));
    tls_rig_pair_free(&p);
}

static void who_shows_the_servers_certificate_is_a_server(void)
{
    struct tls_rig_pair p;

    meet(&p, "prod.pem", "prod.pem", TLS_CLIENT, "10.0.0.1");
    OK(tls_is_server(p.accepts.tls_conn));
    tls_rig_pair_free(&p);
}

/* Both sides must fail, and the error of the side `by` must contain `part`. */
static void refuse(struct tls_rig_pair *p, const struct tls_rig_side *by, const char *part)
{
    OK(p->dials.failed && (p->accepts.failed || !tls_is_ready(p->accepts.tls_conn)));
    OK(says(by, part));
    OK(!tls_is_server(p->accepts.tls_conn) && p->accepts.heard.len == 0);
    OK(!tls_open(by->tls_conn, BYTES_LIT("more"), &p->dials.heard, &p->dials.wire));
    tls_rig_pair_free(p);
}

static void each_certificate_that_does_not_fit_has_its_own_words(void)
{
    struct tls_rig_pair p;

    meet(&p, "test-ca.pem", "prod.pem", TLS_CLIENT, "10.0.0.1");
    refuse(&p, &p.dials, "the certificate of the server was issued by an untrusted CA");
    meet(&p, "test.pem", "prod.pem", TLS_PEER_DIALS, NULL);
    refuse(&p, &p.dials,
           "the certificate of the other server was issued by an untrusted CA");
    tls_rig_server(&prod, "other.pem", &(struct tls_cert_request){ .cluster = "other" });
    meet(&p, "other.pem", "prod.pem", TLS_PEER_DIALS, NULL);
    refuse(&p, &p.dials, "belongs to cluster prod, not to this server's cluster other");
    tls_rig_server(&prod, "nobody.pem", &(struct tls_cert_request){ .host = "a.example" });
    meet(&p, "nobody.pem", "prod.pem", TLS_PEER_DIALS, NULL);
    refuse(&p, &p.dials, "does not identify a server of this cluster");
}

static void whoever_shows_no_certificate_is_no_server_and_both_sides_say_so(void)
{
    char why[TLS_WHY_MAX];
    struct tls_rig_pair p;

    tls_rig_server(&prod, "named.pem",
                   &(struct tls_cert_request){ .host = "a.tidelock.svc" });
    struct tls_keys *k = tls_rig_keys("named.pem", false);
    struct tls_keys *without = tls_keys_read(
        &(struct tls_source){ tls_rig_path("ca.pem"), "a.tidelock.svc", .is_client = true },
        why);

    tls_rig_pair_make(&p, without, k, TLS_PEER_DIALS, NULL);
    tls_rig_run(&p, SIZE_MAX);
    OK(says(&p.dials,
            "the other server requires a client certificate, but none is configured"));
    refuse(&p, &p.accepts, "the other server presented no certificate");
    tls_keys_drop(without);
    tls_keys_drop(k);
}

static void a_ca_that_is_not_known_there_is_told_to_its_owner(void)
{
    struct tls_rig_pair p;

    /* This side trusts both CAs, so that only the other side rejects the handshake. */
    tls_rig_server(&test, "both.pem", &(struct tls_cert_request){ .cluster = "prod" });
    tls_rig_server(&prod, "prod.pem", &(struct tls_cert_request){ .cluster = "prod" });
    char why[TLS_WHY_MAX], files[2 * TLS_RIG_PATH_MAX];

    snprintf(files, sizeof files, "%s , ", tls_rig_path("both.pem"));
    strcat(files, tls_rig_path("ca.pem"));
    struct tls_keys *k = tls_keys_read(&(struct tls_source){ .files = files }, why);
    struct tls_keys *other = tls_rig_keys("prod.pem", false);

    tls_rig_pair_make(&p, k, other, TLS_PEER_DIALS, NULL);
    tls_rig_run(&p, SIZE_MAX);
    OK(says(&p.dials,
            "the other server rejected the certificate of this server: the CA that "
            "issued the certificate is not trusted"));
    refuse(&p, &p.accepts, "the certificate of the other server was issued by");
    tls_keys_drop(k);
    tls_keys_drop(other);
}

/* Loads keys that expire soon, and retries if the machine is too slow to load them in time. */
static struct tls_keys *ending(time_t *ends_s)
{
    struct tls_keys *k = NULL;
    char why[TLS_WHY_MAX];

    for (time_t lasts_s = 1; k == NULL; lasts_s *= 2) {
        *ends_s = time(NULL) + lasts_s;
        tls_rig_server(&prod, "ends.pem",
                       &(struct tls_cert_request){ .cluster = "prod", .until_s = *ends_s });
        k = tls_keys_read(&(struct tls_source){ .files = tls_rig_path("ends.pem") }, why);
    }
    return k;
}

static void a_certificate_that_has_ended_opens_nothing_any_more(void)
{
    struct tls_rig_pair p;
    time_t ends_s;
    struct tls_keys *k = ending(&ends_s);

    IS(tls_keys_days(k), 0);
    while (time(NULL) <= ends_s) usleep(10000);
    tls_rig_pair_make(&p, k, k, TLS_PEER_DIALS, NULL);
    tls_rig_run(&p, SIZE_MAX);
    refuse(&p, &p.dials, "the certificate of the other server expired on 20");
    tls_keys_drop(k);
}

static void a_server_of_another_issuer_is_known_by_its_name(void)
{
    struct tls_rig_pair p;
    char why[TLS_WHY_MAX];

    tls_rig_server(&prod, "named.pem",
                   &(struct tls_cert_request){ .host = "a.tidelock.svc" });
    meet(&p, "ca.pem", "named.pem", TLS_CLIENT, "A.tidelock.svc");
    OK(tls_is_ready(p.dials.tls_conn));
    tls_rig_pair_free(&p);
    meet(&p, "ca.pem", "named.pem", TLS_CLIENT, "b.tidelock.svc");
    refuse(&p, &p.dials, "is not valid for b.tidelock.svc: connect with");

    static const struct {
        const char *peers;
        bool fits;
    } tries[] = { { "*.tidelock.svc", true },
                  { "x.y, a.tidelock.svc", true },
                  { "*.svc", false },
                  { "b.tidelock.svc", false },
                  { "tidelock.svc", false },
                  { "*.a.tidelock.svc", false },
                  { "*", false },
                  { "*.", false } };

    for (size_t i = 0; i < sizeof tries / sizeof tries[0]; i++) {
        const struct tls_source from = { .files = tls_rig_path("named.pem"),
                                         .peers = tries[i].peers };
        struct tls_keys *k = tls_keys_read(&from, why);

        tls_rig_pair_make(&p, k, k, TLS_PEER_DIALS, NULL);
        tls_rig_run(&p, SIZE_MAX);
        IS(tls_is_ready(p.accepts.tls_conn) && !p.dials.failed, tries[i].fits);
        if (!tries[i].fits) OK(says(&p.dials, "has none of the names listed in tls-peers"));
        tls_rig_pair_free(&p);
        tls_keys_drop(k);
    }
}

static void who_does_not_speak_tls_is_told_from_one_whose_certificate_is_wrong(void)
{
    struct tls_keys *k = tls_rig_keys("prod.pem", false);
    struct tls_rig_pair p;

    tls_rig_pair_make(&p, k, k, TLS_PEER_DIALS, NULL);
    tls_rig_give(&p.dials, BYTES_LIT("HTTP/1.1 400 Bad Request\r\n"));
    OK(p.dials.failed && !tls_has_received(p.dials.tls_conn));
    OK(says(&p.dials, "the other server does not use TLS"));
    tls_rig_give(&p.accepts, buf_bytes(&p.dials.wire));
    OK(tls_has_received(p.accepts.tls_conn));
    tls_rig_pair_free(&p);
    tls_keys_drop(k);
}

static void a_client_goes_to_no_other_cluster_whoever_its_ca_is(void)
{
    static const char *const servers[][2] = {
        { "other.pem", "belongs to cluster other, but ann.access is for prod" },
        { "test.pem", "belongs to cluster test, but ann.access is for prod" },
    };

    tls_rig_server(&prod, "other.pem", &(struct tls_cert_request){ .cluster = "other" });
    for (size_t i = 0; i < 2; i++) {
        struct tls_keys *a = tls_rig_keys("ca.pem", true),
                        *b = tls_rig_keys(servers[i][0], false);
        struct tls_rig_pair p;

        tls_rig_pair_make(&p, a, b, TLS_CLIENT, "10.0.0.1");
        tls_expect(p.dials.tls_conn, "prod", "ann.access");
        tls_keys_drop(a);
        tls_keys_drop(b);
        tls_rig_run(&p, SIZE_MAX);
        refuse(&p, &p.dials, servers[i][1]);
    }
}

static void what_a_server_trusts_is_what_its_clients_need(void)
{
    struct tls_keys *k = tls_rig_keys("prod.pem", false);
    struct tls_rig_pair p;
    struct buf pem = { 0 };

    tls_keys_put_ca(k, &pem);
    OK(memmem(pem.ptr, pem.len, "PRIVATE", 7) == NULL);
    tls_rig_write("told.pem", buf_bytes(&pem));
    meet(&p, "told.pem", "prod.pem", TLS_CLIENT, "10.0.0.1");
    OK(tls_is_ready(p.dials.tls_conn));
    tls_rig_pair_free(&p);
    buf_fini(&pem);
    tls_keys_drop(k);
}

static bool is_that(void *ctx, struct bytes name)
{
    return bytes_equal(name, bytes_str(ctx));
}

static void a_server_knows_the_names_of_a_clients_certificate(void)
{
    char wanted[] = "web.example";
    struct tls_rig_pair p;

    tls_rig_server(&prod, "web.pem", &(struct tls_cert_request){ .host = wanted });
    meet(&p, "web.pem", "prod.pem", TLS_CLIENT, "10.0.0.1");
    OK(tls_any_name(p.accepts.tls_conn, is_that, wanted));
    OK(!tls_any_name(p.accepts.tls_conn, is_that, (char[]){ "web" }));
    tls_rig_pair_free(&p);
    meet(&p, "ca.pem", "prod.pem", TLS_CLIENT, "10.0.0.1");
    OK(!tls_any_name(p.accepts.tls_conn, is_that, wanted));
    tls_rig_pair_free(&p);
}

int main(void)
{
    begin();
    TEST(servers_with_the_same_file_talk_both_ways);
    TEST(a_request_to_renegotiate_ends_a_tls_1_2_connection);
    TEST(tls_1_2_needs_permission_and_a_modern_cipher);
    TEST(it_does_not_matter_how_the_bytes_are_cut);
    TEST(a_connection_that_rests_goes_on_where_it_was);
    TEST(what_is_said_is_not_in_the_wire_and_comes_whole_however_long);
    TEST(a_client_needs_the_ca_alone_and_is_no_server);
    TEST(who_shows_the_servers_certificate_is_a_server);
    TEST(each_certificate_that_does_not_fit_has_its_own_words);
    TEST(whoever_shows_no_certificate_is_no_server_and_both_sides_say_so);
    TEST(a_ca_that_is_not_known_there_is_told_to_its_owner);
    TEST(a_certificate_that_has_ended_opens_nothing_any_more);
    TEST(a_server_of_another_issuer_is_known_by_its_name);
    TEST(who_does_not_speak_tls_is_told_from_one_whose_certificate_is_wrong);
    TEST(a_client_goes_to_no_other_cluster_whoever_its_ca_is);
    TEST(what_a_server_trusts_is_what_its_clients_need);
    TEST(a_server_knows_the_names_of_a_clients_certificate);
    tls_rig_ca_free(&prod);
    tls_rig_ca_free(&test);
    tls_rig_wipe();
    return tap_done();
}
