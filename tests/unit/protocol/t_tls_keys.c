/* t_tls_keys.c -- key, certificate and CAs from files, as people and other programs write
 * them.
 *
 * Method: files are assembled from generated parts in every order, and then damaged. */
#include <stdlib.h>
#include <time.h>

#include "tests/lib/server/tls_rig.h"
#include "tests/lib/tap.h"

static struct tls_rig_ca ca, other;
static struct buf server; /* key and certificate */

static void begin(void)
{
    tls_rig_ca_make(&ca, "prod");
    tls_rig_ca_make(&other, "prod");
    if (!tls_make_server(&(struct tls_cert_request){ .cluster = "prod" },
                         buf_bytes(&ca.key), buf_bytes(&ca.certificate), &server)) {
        abort();
    }
}

static struct bytes key_of(const struct buf *pem)
{
    const uint8_t *end = memmem(pem->ptr, pem->len, "-----BEGIN CERT", 15);

    return bytes_of(pem->ptr, (size_t) (end - pem->ptr));
}

static struct bytes certificate_of(const struct buf *pem)
{
    const size_t key = key_of(pem).len;

    return bytes_of(pem->ptr + key, pem->len - key);
}

static struct tls_keys *read_list(const char *files, char why[TLS_WHY_MAX])
{
    char all[4 * TLS_RIG_PATH_MAX] = "", *names = strdup(files), *rest;

    for (const char *name = strtok_r(names, ",", &rest); name != NULL;
         name = strtok_r(NULL, ",", &rest)) {
        strcat(strcat(all, tls_rig_path(name)), ", ");
    }
    free(names);
    why[0] = '\0';
    return tls_keys_read(&(struct tls_source){ .files = all }, why);
}

static void works(const char *files)
{
    char why[TLS_WHY_MAX];
    struct tls_keys *k = read_list(files, why);

    STR(why, "");
    OK(k != NULL);
    if (k == NULL) return;
    STR(tls_keys_cluster(k), "prod");
    IS(tls_keys_days(k), TLS_DAYS_NEVER);
    tls_keys_drop(k);
}

static void fails(const char *files, const char *part)
{
    char why[TLS_WHY_MAX];
    struct tls_keys *k = read_list(files, why);

    OK(k == NULL);
    OK(strstr(why, part) != NULL);
    if (strstr(why, part) == NULL) printf("# %s: %s\n", files, why);
    tls_keys_drop(k);
}

static void join(const char *name, const struct bytes *parts, size_t count)
{
    struct buf all = { 0 };

    for (size_t i = 0; i < count; i++) buf_put_bytes_raw(&all, parts[i]);
    tls_rig_write(name, buf_bytes(&all));
    buf_fini(&all);
}

static void the_order_does_not_matter_nor_how_many_files_there_are(void)
{
    const struct bytes part[] = { key_of(&server), certificate_of(&server),
                                  buf_bytes(&ca.certificate),
                                  buf_bytes(&other.certificate) };
    static const uint8_t orders[][4] = {
        { 0, 1, 2, 3 }, { 3, 2, 1, 0 }, { 2, 0, 3, 1 }, { 1, 3, 0, 2 }
    };

    for (size_t i = 0; i < 4; i++) {
        struct bytes turned[4];

        for (size_t k = 0; k < 4; k++) turned[k] = part[orders[i][k]];
        join("all.pem", turned, 4);
        works("all.pem");
    }
    tls_rig_write("tls.key", part[0]);
    tls_rig_write("tls.crt", part[1]);
    tls_rig_write("ca.crt", part[2]);
    works("tls.key,tls.crt,ca.crt");
    works("ca.crt,tls.crt,tls.key");
}

static void text_between_the_parts_is_passed_over(void)
{
    const struct bytes parts[] = { BYTES_LIT("# the key of prod\r\n\r\n"),
                                   key_of(&server),
                                   BYTES_LIT("subject=anything\n"),
                                   certificate_of(&server),
                                   buf_bytes(&ca.certificate),
                                   BYTES_LIT("\n\n") };

    join("text.pem", parts, 6);
    works("text.pem");
}

static void what_is_missing_or_does_not_fit_is_named(void)
{
    struct buf second = { 0 };

    tls_rig_write("key", key_of(&server));
    tls_rig_write("crt", certificate_of(&server));
    tls_rig_write("ca", buf_bytes(&ca.certificate));
    tls_rig_write("other-ca", buf_bytes(&other.certificate));
    tls_rig_write("other-key", buf_bytes(&other.key));
    tls_rig_write("empty", (struct bytes){ 0 });
    fails("nothing.pem", "nothing.pem: No such file");
    fails("empty", "contains no PEM key or certificate");
    fails("crt,ca", "no private key found");
    fails("key,ca", "the private key matches none of the certificates");
    fails("other-key,crt,ca", "the private key matches none of the certificates");
    fails("key,other-key,crt,ca", "other-key: more than one private key");
    fails("key,crt", "the CA certificate is missing");
    fails("key,crt,other-ca", "the certificate was issued by an untrusted CA");
    fails("", "no certificate or key file was specified");
    tls_rig_write("locked", BYTES_LIT("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n"
                                      "-----END ENCRYPTED PRIVATE KEY-----\n"));
    fails("locked,crt,ca", "locked: the private key is protected by a passphrase");
    buf_fini(&second);
}

static void dates_count_already_when_the_files_are_read(void)
{
    const int64_t now_s = time(NULL), day_s = 86400;
    char why[TLS_WHY_MAX];

    tls_rig_server(
        &ca, "past.pem",
        &(struct tls_cert_request){ "prod", NULL, now_s - 9 * day_s, now_s - day_s });
    fails("past.pem", "the certificate expired on 20");
    tls_rig_server(
        &ca, "future.pem",
        &(struct tls_cert_request){ "prod", NULL, now_s + day_s, now_s + 9 * day_s });
    fails("future.pem", "check this machine's clock");
    tls_rig_server(&ca, "month.pem",
                   &(struct tls_cert_request){ "prod", NULL, 0, now_s + 30 * day_s + 100 });
    struct tls_keys *k = read_list("month.pem", why);

    OK(k != NULL);
    if (k != NULL) IS(tls_keys_days(k), 30);
    if (k != NULL) IS((tls_keys_expiry_s(k) - time(NULL)) / 86400, 30);
    tls_keys_drop(k);
}

/* Simulates reading the file while it is being copied. */
static void a_file_that_is_not_whole_is_refused_wherever_it_ends(void)
{
    const struct bytes parts[] = { key_of(&server), buf_bytes(&ca.certificate),
                                   certificate_of(&server) };
    struct buf all = { 0 };
    char why[TLS_WHY_MAX];

    for (int i = 0; i < 3; i++) buf_put_bytes_raw(&all, parts[i]);
    /* The last line may lack its newline. */
    for (size_t len = 0; len < all.len - 1; len++) {
        tls_rig_write("half.pem", bytes_of(all.ptr, len));
        struct tls_keys *k = read_list("half.pem", why);

        OK(k == NULL && why[0] != '\0');
        tls_keys_drop(k);
    }
    buf_fini(&all);
}

static void a_new_ca_stands_beside_the_old_one_for_a_while(void)
{
    const struct bytes cas[] = { buf_bytes(&ca.certificate),
                                 buf_bytes(&other.certificate) };
    struct tls_rig_pair p;
    struct buf moved = { 0 };

    OK(tls_make_server(&(struct tls_cert_request){ .cluster = "prod" },
                       buf_bytes(&other.key), buf_bytes(&other.certificate), &moved));
    const struct bytes old[] = { buf_bytes(&server), cas[0], cas[1] };
    const struct bytes new[] = { buf_bytes(&moved), cas[0], cas[1] };

    join("old.pem", old, 3);
    join("new.pem", new, 3);
    struct tls_keys *a = tls_rig_keys("old.pem", false),
                    *b = tls_rig_keys("new.pem", false);

    OK(!tls_keys_equal(a, b) && tls_keys_equal(a, a));
    tls_rig_pair_make(&p, a, b, TLS_PEER_DIALS, NULL);
    tls_rig_run(&p, SIZE_MAX);
    OK(tls_is_server(p.dials.tls_conn) && tls_is_server(p.accepts.tls_conn));
    tls_rig_pair_free(&p);
    tls_keys_drop(a);
    tls_keys_drop(b);
    tls_wipe(&moved);
}

int main(void)
{
    begin();
    TEST(the_order_does_not_matter_nor_how_many_files_there_are);
    TEST(text_between_the_parts_is_passed_over);
    TEST(what_is_missing_or_does_not_fit_is_named);
    TEST(dates_count_already_when_the_files_are_read);
    TEST(a_file_that_is_not_whole_is_refused_wherever_it_ends);
    TEST(a_new_ca_stands_beside_the_old_one_for_a_while);
    tls_wipe(&server);
    tls_rig_ca_free(&ca);
    tls_rig_ca_free(&other);
    tls_rig_wipe();
    return tap_done();
}
