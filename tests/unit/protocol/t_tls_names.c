/* t_tls_names.c -- a name in a certificate must match exactly; a near miss is rejected.
 *
 * Method: one CA issues all certificates, so only the names decide each handshake. */
#include "tests/lib/tap.h"
#include "tests/lib/server/tls_rig.h"

static struct tls_rig_ca ca;

/* Each of these differs from the cluster name "prod" in one small way. */
static const char *const NEAR_PROD[] = { "pro", "prod2", "xprod", "rod", "Prod", "prod." };
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static struct tls_keys *server_keys(const char *cluster, const char *host,
                                    const char *peers)
{
    char why[TLS_WHY_MAX] = "";

    tls_rig_server(&ca, "server.pem",
                   &(struct tls_cert_request){ .cluster = cluster, .host = host });
    struct tls_keys *keys = tls_keys_read(
        &(struct tls_source){ .files = tls_rig_path("server.pem"), .peers = peers }, why);

    STR(why, "");
    return keys;
}

struct outcome {
    bool connected;
    bool dialer_is_server; /* as the accepting side sees it */
};

/* Takes both keys. A client dials `host` and expects `cluster`; either may be NULL. */
static struct outcome handshake(struct tls_keys *dials, struct tls_keys *accepts,
                                enum tls_kind kind, const char *host, const char *cluster)
{
    struct tls_rig_pair p;

    tls_rig_pair_make(&p, dials, accepts, kind, host);
    if (cluster != NULL) tls_expect(p.dials.tls_conn, cluster, "the test");
    tls_keys_drop(dials);
    tls_keys_drop(accepts);
    tls_rig_run(&p, SIZE_MAX);
    const struct outcome outcome = { tls_is_ready(p.accepts.tls_conn) && !p.dials.failed,
                                     tls_is_server(p.accepts.tls_conn) };
    tls_rig_pair_free(&p);
    return outcome;
}

/* The dialer accepts the other server by its host name, so the accepting side decides. */
static struct outcome dial_as(enum tls_kind kind, const char *cluster, const char *accepts)
{
    struct tls_keys *dials = server_keys(cluster, "a.example", "b.example");

    return handshake(dials, server_keys(accepts, "b.example", NULL), kind, NULL, NULL);
}

static void a_server_accepts_only_peers_of_exactly_its_cluster(void)
{
    OK(dial_as(TLS_PEER_DIALS, "prod", "prod").connected);
    OK(!dial_as(TLS_PEER_DIALS, NULL, "prod").connected);
    for (size_t i = 0; i < COUNT(NEAR_PROD); i++) {
        OK(!dial_as(TLS_PEER_DIALS, NEAR_PROD[i], "prod").connected);
        OK(!dial_as(TLS_PEER_DIALS, "prod", NEAR_PROD[i]).connected);
    }
}

static void a_client_with_the_certificate_of_a_similar_cluster_is_no_server(void)
{
    OK(dial_as(TLS_CLIENT, "prod", "prod").dialer_is_server);
    for (size_t i = 0; i < COUNT(NEAR_PROD); i++) {
        const struct outcome outcome = dial_as(TLS_CLIENT, NEAR_PROD[i], "prod");

        OK(outcome.connected && !outcome.dialer_is_server);
    }
}

static bool client_connects(const struct tls_cert_request *server, const char *host,
                            const char *cluster)
{
    struct tls_keys *accepts = server_keys(server->cluster, server->host, NULL);

    return handshake(tls_rig_keys("ca.pem", true), accepts, TLS_CLIENT, host, cluster)
        .connected;
}

static void a_client_connects_only_to_exactly_the_cluster_that_it_expects(void)
{
    const struct tls_cert_request prod = { .cluster = "prod" };

    OK(client_connects(&prod, "localhost", "prod"));
    for (size_t i = 0; i < COUNT(NEAR_PROD); i++)
        OK(!client_connects(&prod, "localhost", NEAR_PROD[i]));
}

static void the_longest_cluster_name_is_compared_in_full(void)
{
    char name[TLS_CLUSTER_MAX + 1] = "", other[TLS_CLUSTER_MAX + 1];

    memset(name, 'c', TLS_CLUSTER_MAX);
    strcpy(other, name);
    other[TLS_CLUSTER_MAX - 1] = 'd';
    OK(dial_as(TLS_PEER_DIALS, name, name).connected);
    OK(!dial_as(TLS_PEER_DIALS, other, name).connected);
    OK(client_connects(&(struct tls_cert_request){ .cluster = name }, "localhost", name));
}

static void a_client_connects_only_to_exactly_the_host_that_it_dialed(void)
{
    static const char *const near[] = { "db.example.or", "db.example.org.x",
                                        "b.example.org", "x.db.example.org",
                                        "example.org",   "127.0.0.1" };
    const struct tls_cert_request server = { .host = "db.example.org" };

    OK(client_connects(&server, "db.example.org", NULL));
    for (size_t i = 0; i < COUNT(near); i++) OK(!client_connects(&server, near[i], NULL));
    OK(!client_connects(&server, NULL, NULL));
}

static void a_host_name_that_looks_like_a_role_gives_no_role(void)
{
    struct tls_keys *dials = server_keys(NULL, TLS_ROLE "prod", NULL);

    OK(!handshake(dials, server_keys("prod", NULL, NULL), TLS_CLIENT, NULL, NULL)
            .dialer_is_server);
}

static void tls_peers_matches_whole_names_and_one_label_for_a_star(void)
{
    static const struct {
        const char *peers, *cluster, *host;
        bool matches;
    } cases[] = {
        { "a.db.org", NULL, "A.DB.org", true },
        { "a.db.org", NULL, "a.db.or", false },
        { "a.db.org", NULL, "a.db.orh", false },
        { "a.db.org", NULL, "a.db.org.x", false },
        { "a.db.org", NULL, "xa.db.org", false },
        { "a.db.org", NULL, "*.db.org", false },
        { "x.org,\ty.org a.db.org,", NULL, "a.db.org", true },
        { "*.db.org", NULL, "a.db.org", true },
        { "*.db.org", NULL, "*.db.org", true },
        { "*.db.org", NULL, "db.org", false },
        { "*.db.org", NULL, ".db.org", false },
        { "*.db.org", NULL, "a.b.db.org", false },
        { "*.db.org", NULL, "a.xdb.org", false },
        { "*.db.org", NULL, "a.db.org.x", false },
        { "*.db.org", NULL, "nodots", false },
        { "*.", NULL, "a.", false },
        { TLS_ROLE "old", "old", NULL, true },
        { TLS_ROLE "old", "old", "a.db.org", true },
        { "a.db.org", "old", "a.db.org", true },
        { TLS_ROLE "old", "Old", NULL, false },
        { TLS_ROLE "old", "old2", NULL, false },
        { "*.db.org", "a.db.org", NULL, false },
    };

    for (size_t i = 0; i < COUNT(cases); i++) {
        struct tls_keys *dials = server_keys(cases[i].cluster, cases[i].host, "b.example");
        struct tls_keys *accepts = server_keys("prod", "b.example", cases[i].peers);
        const bool connected =
            handshake(dials, accepts, TLS_PEER_DIALS, NULL, NULL).connected;

        if (connected != cases[i].matches) printf("# case %zu\n", i);
        IS(connected, cases[i].matches);
    }
}

int main(void)
{
    tls_rig_ca_make(&ca, "prod");
    TEST(a_server_accepts_only_peers_of_exactly_its_cluster);
    TEST(a_client_with_the_certificate_of_a_similar_cluster_is_no_server);
    TEST(a_client_connects_only_to_exactly_the_cluster_that_it_expects);
    TEST(the_longest_cluster_name_is_compared_in_full);
    TEST(a_client_connects_only_to_exactly_the_host_that_it_dialed);
    TEST(a_host_name_that_looks_like_a_role_gives_no_role);
    TEST(tls_peers_matches_whole_names_and_one_label_for_a_star);
    tls_rig_ca_free(&ca);
    tls_rig_wipe();
    return tap_done();
}
