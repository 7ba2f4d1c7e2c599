/* t_tls.c -- TLS without sockets: who may talk to whom, and what each failure says.
 *
 * Method: both sides in one process, with certificates made for the test. */
#include <time.h>
#include <unistd.h>

#include "tests/lib/tls_rig.h"
#include "tests/lib/tap.h"

static struct seal_rig_ca prod, test;

static void begin(void)
{
    seal_rig_ca_make(&prod, "prod");
    seal_rig_ca_make(&test, "test");
    seal_rig_server(&test, "test.pem", &(struct seal_order){ .cluster = "test" });
    seal_rig_write("test-ca.pem", buf_bytes(&test.certificate));
    seal_rig_server(&prod, "prod.pem", &(struct seal_order){ .cluster = "prod" });
}

/* Runs a handshake, then lets go of the keys. */
static void meet(struct seal_rig_pair *p, const char *dials, const char *accepts,
                 enum seal_kind kind, const char *host)
{
    struct seal_keys *a = seal_rig_keys(dials, kind == SEAL_CLIENT),
                     *b = seal_rig_keys(accepts, false);

    seal_rig_pair_make(p, a, b, kind, host);
    seal_keys_drop(a);
    seal_keys_drop(b);
    seal_rig_run(p, SIZE_MAX);
}

static bool says(const struct seal_rig_side *s, const char *part)
{
    if (strstr(seal_why(s->seal), part) != NULL) return true;
    printf("# it says: %s\n", seal_why(s->seal));
    return false;
}

static void servers_with_the_same_file_talk_both_ways(void)
{
    struct seal_rig_pair p;

    meet(&p, "prod.pem", "prod.pem", SEAL_PEER_DIALS, NULL);
    OK(seal_is_ready(p.dials.seal) && seal_is_ready(p.accepts.seal));
    OK(seal_is_server(p.dials.seal) && seal_is_server(p.accepts.seal));
    seal_rig_say(&p.dials, BYTES_LIT("there "));
    seal_rig_say(&p.dials, BYTES_LIT("and"));
    seal_rig_say(&p.accepts, BYTES_LIT("back"));
    seal_rig_run(&p, SIZE_MAX);
    OK(seal_rig_heard(&p.accepts, "there and"));
    OK(seal_rig_heard(&p.dials, "back"));
    seal_rig_pair_free(&p);
}

static void it_does_not_matter_how_the_bytes_are_cut(void)
{
    struct seal_keys *k = seal_rig_keys("prod.pem", false);

    for (size_t step = 1; step < 40; step += 3) {
        struct seal_rig_pair p;

        seal_rig_pair_make(&p, k, k, SEAL_PEER_DIALS, NULL);
        seal_rig_run(&p, step);
        seal_rig_say(&p.dials, BYTES_LIT("a"));
        seal_rig_say(&p.accepts, BYTES_LIT("b"));
        seal_rig_run(&p, step);
        OK(seal_rig_heard(&p.accepts, "a") && seal_rig_heard(&p.dials, "b"));
        seal_rig_pair_free(&p);
    }
    seal_keys_drop(k);
}

static void a_connection_that_rests_goes_on_where_it_was(void)
{
    struct seal_rig_pair p;

    meet(&p, "prod.pem", "prod.pem", SEAL_PEER_DIALS, NULL);
    seal_rest(p.dials.seal);
    seal_rest(p.accepts.seal);
    seal_rig_say(&p.dials, BYTES_LIT("in two parts"));
    const struct bytes wire = buf_bytes(&p.dials.wire);
    seal_rig_give(&p.accepts,
                  bytes_of(wire.ptr, 7)); /* a rest within a record loses none of it */
    seal_rest(p.accepts.seal);
    seal_rest(p.dials.seal);
    seal_rig_give(&p.accepts, bytes_of(wire.ptr + 7, wire.len - 7));
    buf_clear(&p.dials.wire);
    OK(seal_rig_heard(&p.accepts, "in two parts"));
    seal_rig_say(&p.accepts, BYTES_LIT("back"));
    seal_rig_run(&p, SIZE_MAX);
    OK(seal_rig_heard(&p.dials, "back"));
    seal_rig_pair_free(&p);
}

static void what_is_said_is_not_in_the_wire_and_comes_whole_however_long(void)
{
    struct buf text = { 0 };
    struct seal_rig_pair p;

    for (uint32_t i = 0; i < 50000; i++) buf_put_u32(&text, i);
    meet(&p, "prod.pem", "prod.pem", SEAL_PEER_DIALS, NULL);
    seal_rig_say(&p.dials, buf_bytes(&text));
    OK(p.dials.wire.len > text.len && p.dials.wire.len < text.len + text.len / 100);
    OK(memmem(p.dials.wire.ptr, p.dials.wire.len, text.ptr + 4000, 16) == NULL);
    seal_rig_run(&p, 1000);
    OK(bytes_equal(buf_bytes(&p.accepts.heard), buf_bytes(&text)));
    seal_rig_pair_free(&p);
    buf_fini(&text);
}

static void a_client_needs_the_ca_alone_and_is_no_server(void)
{
    struct seal_rig_pair p;

    meet(&p, "ca.pem", "prod.pem", SEAL_CLIENT, "10.0.0.1");
    OK(seal_is_ready(p.dials.seal) && seal_is_ready(p.accepts.seal));
    OK(!seal_is_server(p.accepts.seal));
    seal_rig_pair_free(&p);
}

static void who_shows_the_servers_certificate_is_a_server(void)
{
    struct seal_rig_pair p;

    meet(&p, "prod.pem", "prod.pem", SEAL_CLIENT, "10.0.0.1");
    OK(seal_is_server(p.accepts.seal));
    seal_rig_pair_free(&p);
}

/* Neither side goes on, and `part` is what the one says that found it out. */
static void refuse(struct seal_rig_pair *p, const struct seal_rig_side *by,
                   const char *part)
{
    OK(p->dials.failed && (p->accepts.failed || !seal_is_ready(p->accepts.seal)));
    OK(says(by, part));
    OK(!seal_is_server(p->accepts.seal) && p->accepts.heard.len == 0);
    OK(!seal_open(by->seal, BYTES_LIT("more"), &p->dials.heard, &p->dials.wire));
    seal_rig_pair_free(p);
}

static void each_certificate_that_does_not_fit_has_its_own_words(void)
{
    struct seal_rig_pair p;

    meet(&p, "test-ca.pem", "prod.pem", SEAL_CLIENT, "10.0.0.1");
    refuse(&p, &p.dials, "the certificate of the server was issued by an untrusted CA");
    meet(&p, "test.pem", "prod.pem", SEAL_PEER_DIALS, NULL);
    refuse(&p, &p.dials,
           "the certificate of the other server was issued by an untrusted CA");
    seal_rig_server(&prod, "other.pem", &(struct seal_order){ .cluster = "other" });
    meet(&p, "other.pem", "prod.pem", SEAL_PEER_DIALS, NULL);
    refuse(&p, &p.dials,
           "belongs to cluster prod, but this server's belongs to cluster other");
    seal_rig_server(&prod, "nobody.pem", &(struct seal_order){ .host = "a.example" });
    meet(&p, "nobody.pem", "prod.pem", SEAL_PEER_DIALS, NULL);
    refuse(&p, &p.dials, "does not identify a server of this cluster");
}

static void whoever_shows_no_certificate_is_no_server_and_both_sides_say_so(void)
{
    char why[SEAL_WHY_MAX];
    struct seal_rig_pair p;

    seal_rig_server(&prod, "named.pem", &(struct seal_order){ .host = "a.tidelock.svc" });
    struct seal_keys *k = seal_rig_keys("named.pem", false);
    struct seal_keys *without =
        seal_keys_read(&(struct seal_source){ seal_rig_path("ca.pem"), "a.tidelock.svc",
                                              .is_client = true },
                       why);

    seal_rig_pair_make(&p, without, k, SEAL_PEER_DIALS, NULL);
    seal_rig_run(&p, SIZE_MAX);
    OK(says(&p.dials, "the other server requires a certificate, but none is configured"));
    refuse(&p, &p.accepts, "the other server presented no certificate");
    seal_keys_drop(without);
    seal_keys_drop(k);
}

static void a_ca_that_is_not_known_there_is_told_to_its_owner(void)
{
    struct seal_rig_pair p;

    /* This one trusts both, so that only the other one complains. */
    seal_rig_server(&test, "both.pem", &(struct seal_order){ .cluster = "prod" });
    seal_rig_server(&prod, "prod.pem", &(struct seal_order){ .cluster = "prod" });
    char why[SEAL_WHY_MAX], files[2 * SEAL_RIG_PATH_MAX];

    snprintf(files, sizeof files, "%s , ", seal_rig_path("both.pem"));
    strcat(files, seal_rig_path("ca.pem"));
    struct seal_keys *k = seal_keys_read(&(struct seal_source){ .files = files }, why);
    struct seal_keys *other = seal_rig_keys("prod.pem", false);

    seal_rig_pair_make(&p, k, other, SEAL_PEER_DIALS, NULL);
    seal_rig_run(&p, SIZE_MAX);
    OK(says(&p.dials,
            "the other server rejected the certificate of this server: it does not "
            "trust the issuing CA"));
    refuse(&p, &p.accepts, "the certificate of the other server was issued by");
    seal_keys_drop(k);
    seal_keys_drop(other);
}

/* Read before its end, however busy the machine is. */
static struct seal_keys *ending(time_t *ends_s)
{
    struct seal_keys *k = NULL;
    char why[SEAL_WHY_MAX];

    for (time_t lasts_s = 1; k == NULL; lasts_s *= 2) {
        *ends_s = time(NULL) + lasts_s;
        seal_rig_server(&prod, "ends.pem",
                        &(struct seal_order){ .cluster = "prod", .until_s = *ends_s });
        k = seal_keys_read(&(struct seal_source){ .files = seal_rig_path("ends.pem") },
                           why);
    }
    return k;
}

static void a_certificate_that_has_ended_opens_nothing_any_more(void)
{
    struct seal_rig_pair p;
    time_t ends_s;
    struct seal_keys *k = ending(&ends_s);

    IS(seal_keys_days(k), 0);
    while (time(NULL) <= ends_s) usleep(10000);
    seal_rig_pair_make(&p, k, k, SEAL_PEER_DIALS, NULL);
    seal_rig_run(&p, SIZE_MAX);
    refuse(&p, &p.dials, "the certificate of the other server expired on 20");
    seal_keys_drop(k);
}

static void a_server_of_another_issuer_is_known_by_its_name(void)
{
    struct seal_rig_pair p;
    char why[SEAL_WHY_MAX];

    seal_rig_server(&prod, "named.pem", &(struct seal_order){ .host = "a.tidelock.svc" });
    meet(&p, "ca.pem", "named.pem", SEAL_CLIENT, "A.tidelock.svc");
    OK(seal_is_ready(p.dials.seal));
    seal_rig_pair_free(&p);
    meet(&p, "ca.pem", "named.pem", SEAL_CLIENT, "b.tidelock.svc");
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
        const struct seal_source from = { .files = seal_rig_path("named.pem"),
                                          .peers = tries[i].peers };
        struct seal_keys *k = seal_keys_read(&from, why);

        seal_rig_pair_make(&p, k, k, SEAL_PEER_DIALS, NULL);
        seal_rig_run(&p, SIZE_MAX);
        IS(seal_is_ready(p.accepts.seal) && !p.dials.failed, tries[i].fits);
        if (!tries[i].fits) OK(says(&p.dials, "has none of the names listed in tls-peers"));
        seal_rig_pair_free(&p);
        seal_keys_drop(k);
    }
}

static void who_does_not_speak_tls_is_told_from_one_whose_certificate_is_wrong(void)
{
    struct seal_keys *k = seal_rig_keys("prod.pem", false);
    struct seal_rig_pair p;

    seal_rig_pair_make(&p, k, k, SEAL_PEER_DIALS, NULL);
    seal_rig_give(&p.dials, BYTES_LIT("HTTP/1.1 400 Bad Request\r\n"));
    OK(p.dials.failed && !seal_was_heard(p.dials.seal));
    OK(says(&p.dials, "the other server does not use TLS"));
    seal_rig_give(&p.accepts, buf_bytes(&p.dials.wire));
    OK(seal_was_heard(p.accepts.seal));
    seal_rig_pair_free(&p);
    seal_keys_drop(k);
}

static void a_client_goes_to_no_other_cluster_whoever_its_ca_is(void)
{
    static const char *const servers[][2] = {
        { "other.pem", "belongs to cluster other, but ann.access is for prod" },
        { "test.pem", "belongs to cluster test, but ann.access is for prod" },
    };

    seal_rig_server(&prod, "other.pem", &(struct seal_order){ .cluster = "other" });
    for (size_t i = 0; i < 2; i++) {
        struct seal_keys *a = seal_rig_keys("ca.pem", true),
                         *b = seal_rig_keys(servers[i][0], false);
        struct seal_rig_pair p;

        seal_rig_pair_make(&p, a, b, SEAL_CLIENT, "10.0.0.1");
        seal_expect(p.dials.seal, "prod", "ann.access");
        seal_keys_drop(a);
        seal_keys_drop(b);
        seal_rig_run(&p, SIZE_MAX);
        refuse(&p, &p.dials, servers[i][1]);
    }
}

static void what_a_server_trusts_is_what_its_clients_need(void)
{
    struct seal_keys *k = seal_rig_keys("prod.pem", false);
    struct seal_rig_pair p;
    struct buf pem = { 0 };

    seal_keys_put_ca(k, &pem);
    OK(memmem(pem.ptr, pem.len, "PRIVATE", 7) == NULL);
    seal_rig_write("told.pem", buf_bytes(&pem));
    meet(&p, "told.pem", "prod.pem", SEAL_CLIENT, "10.0.0.1");
    OK(seal_is_ready(p.dials.seal));
    seal_rig_pair_free(&p);
    buf_fini(&pem);
    seal_keys_drop(k);
}

static bool is_that(void *ctx, struct bytes name)
{
    return bytes_equal(name, bytes_str(ctx));
}

static void a_server_knows_the_names_of_a_clients_certificate(void)
{
    char wanted[] = "web.example";
    struct seal_rig_pair p;

    seal_rig_server(&prod, "web.pem", &(struct seal_order){ .host = wanted });
    meet(&p, "web.pem", "prod.pem", SEAL_CLIENT, "10.0.0.1");
    OK(seal_any_name(p.accepts.seal, is_that, wanted));
    OK(!seal_any_name(p.accepts.seal, is_that, (char[]){ "web" }));
    seal_rig_pair_free(&p);
    meet(&p, "ca.pem", "prod.pem", SEAL_CLIENT, "10.0.0.1");
    OK(!seal_any_name(p.accepts.seal, is_that, wanted));
    seal_rig_pair_free(&p);
}

int main(void)
{
    begin();
    TEST(servers_with_the_same_file_talk_both_ways);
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
    seal_rig_ca_free(&prod);
    seal_rig_ca_free(&test);
    seal_rig_wipe();
    return tap_done();
}
