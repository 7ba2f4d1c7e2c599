/* What core/tls accepts, rejects and reports about files and certificates of other issuers. */
#include "tests/lib/server/tls_issuer.h"

static const char *block(const char *label, const char *content)
{
    return formatted("-----BEGIN %s-----\n%s\n-----END %s-----\n", label, content, label);
}

static void each_damaged_block_is_named_with_its_position(void)
{
    static const char *const cases[][3] = {
        { "CERTIFICATE", "AAAA", "f: a certificate is damaged (PEM block 2)" },
        { "CERTIFICATE", "!", "f: a certificate is damaged (PEM block 2)" },
        { "CERTIFICATE", "", "f: a certificate is damaged (PEM block 2)" },
        { "PRIVATE KEY", "AAAA", "f: the private key is damaged (PEM block 2)" },
        { "OPENSSH PRIVATE KEY", "AAAA", "is an SSH key" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++)
        HAS(mistake(formatted("text\n%s%s", root, block(cases[i][0], cases[i][1])), CLIENT),
            cases[i][2]);
    HAS(mistake("\n-----END CERTIFICATE-----\n", CLIENT), "(line 2)");
    HAS(mistake("\x30\x82\x01\x01\x30\x82", CLIENT),
        pem_wrong_format(BYTES_LIT("\x30\x82\x01\x01\x30\x82")));
    for (int crl = 0; crl <= 1; crl++) {
        struct tls_keys *k =
            load(formatted("%s%s", root, block(crl ? "X509 CRL" : "EC PARAMETERS", "AAAA")),
                 CLIENT);

        IS(tls_keys_have_crl(k), crl);
        tls_keys_drop(k);
    }
}

static const char *read_mistake(const char *name)
{
    why[0] = '\0';
    tls_keys_drop(tls_keys_read(
        &(struct tls_source){ .files = tls_rig_path(name), .is_client = true }, why));
    return why;
}

static void a_file_is_read_up_to_16_mib_and_closed(void)
{
    const int unused = dup(1);

    close(unused);
    tls_rig_write("large", bytes_str(root));
    for (int more = 0; more <= 1; more++) {
        IS(truncate(tls_rig_path("large"), (16 << 20) + more), 0);
        IS(strstr(read_mistake("large"), "larger than 16 MiB") != NULL, more);
    }
    HAS(read_mistake("."), "Is a directory");
    IS(fcntl(unused, F_GETFD), -1);
}

static void a_server_needs_a_certificate_that_clients_and_peers_accept(void)
{
    const char *const name = "DNS:a";

    HAS(mistake(with_key(ISSUE(.usage = "clientAuth"), root), SERVER),
        "wrong key usage for a server");
    STR(mistake(with_key(ISSUE(.usage = "serverAuth"), root), SERVER), "");
    HAS(mistake(with_key(ISSUE(.usage = "serverAuth", .names = name), root), PEER),
        "clientAuth as well");
    HAS(mistake(with_key(ISSUE(.names = "email:a@b"), root), PEER),
        "no subject alternative name");
    STR(mistake(with_key(ISSUE(.names = name), root), PEER), "");
    HAS(mistake(with_key(ISSUE(.names = name), root),
                (struct tls_source){ .has_peers = true, .peers = "" }),
        "tls-peers is required with a certificate from your own CA");
    STR(mistake(with_key(ISSUE(.names = "URI:" TLS_ROLE "prod"), root),
                (struct tls_source){ .has_peers = true }),
        "");
    HAS(mistake(with_key(ISSUE(.from_days = -9, .until_days = -1), root), SERVER),
        "f: the certificate expired on 2");
    const char *expired =
        ISSUE(.name = "root", .is_ca = true, .from_days = -9, .until_days = -1);
    HAS(mistake(with_key(ISSUE(.name = "leaf"), expired), SERVER),
        "f: a CA certificate in the chain expired");
    HAS(mistake(with_key(ISSUE(.name = "leaf"), expired), CLIENT),
        "f: a CA certificate in the chain expired");
}

static void a_client_certificate_may_come_from_a_ca_that_the_file_lacks(void)
{
    STR(mistake(with_key(ISSUE(.issuer = "middle", .signer = MIDDLE_KEY), root), CLIENT),
        "");
    HAS(mistake(
            with_key(ISSUE(.issuer = "middle", .signer = MIDDLE_KEY, .from_days = 2), root),
            CLIENT),
        "is not valid until 2");
}

static void only_a_well_formed_role_names_a_cluster(void)
{
    const char *const cases[][2] = {
        { "URI:" TLS_ROLE, "" },
        { "URI:tidelock:client:prod", "" },
        { "URI:" TLS_ROLE ",URI:" TLS_ROLE "p,URI:" TLS_ROLE "q", "p" },
        { formatted("URI:" TLS_ROLE "%s", repeated("c", 65)), "" }
    };

    for (size_t i = COUNT_OF(cases); i-- > 0;) {
        struct tls_keys *k = load(with_key(ISSUE(.names = cases[i][0]), root), PEER);

        STR(tls_keys_cluster(k), cases[i][1]);
        IS(tls_keys_serve_host(k, "b"), cases[i][1][0] != '\0');
        IS(tls_keys_match_peers(k), cases[i][1][0] != '\0');
        tls_keys_drop(k);
    }
}

static void the_certificate_and_issuer_that_are_valid_longest_are_used(void)
{
    const char *const leaves[] = { ISSUE(.until_days = 50),
                                   ISSUE(.from_days = 5, .until_days = 90) };

    for (int first = 0; first <= 1; first++) {
        struct tls_keys *k =
            load(with_key(leaves[first], formatted("%s%s", leaves[!first], root)), SERVER);

        IS(tls_keys_days(k), 50);
        tls_keys_drop(k);
    }
    /* One CA has the root's name, and another its key. */
    const char *others = formatted(
        "%s%s%s",
        ISSUE(.name = "root", .is_ca = true, .key = MIDDLE_KEY, .signer = MIDDLE_KEY,
              .until_days = 300),
        ISSUE(.name = "x", .issuer = "x", .is_ca = true, .until_days = 300), root);
    struct tls_bundle b;

    bundle_init(&b, why);
    OK(bundle_read_text(&b, "f", bytes_str(with_key(ISSUE(.name = "leaf"), others))));
    STACK_OF(X509) *chain = bundle_chain(&b, bundle_own(&b));

    OK(sk_X509_num(chain) == 2 &&
       sk_X509_value(chain, 1) == sk_X509_value(b.certificates, 3));
    IS(ERR_peek_error(), 0);
    sk_X509_free(chain);
    bundle_fini(&b);
}

static void describe(void *ctx, const struct tls_cert_info *c)
{
    buf_printf(ctx, "%d %s %s", (int) c->role, c->key, as_text(c->subject));
    for (struct reader r = reader_of(c->names); reader_left(&r) > 0;)
        buf_printf(ctx, " %s", as_text(read_bytes(&r, 99)));
    buf_printf(ctx, " %zu %s;", strlen(c->fingerprint),
               c->issuer[0] == '\0'                     ? "unknown"
               : strcmp(c->issuer, c->fingerprint) == 0 ? "self"
                                                        : "issued");
}

static void each_certificate_is_described(void)
{
    const char *leaf = ISSUE(.issuer = "middle", .signer = MIDDLE_KEY,
                             .names = "IP:::1,email:a@b,IP:10.0.0.1,DNS:a");
    struct buf out = { 0 };

    OK(tls_cert_each((struct tls_text){ "f", bytes_str(formatted("%s%s", leaf, middle)) },
                     describe, &out, why));
    OK(tls_cert_each((struct tls_text){ "f", bytes_str(root) }, describe, &out, why));
    OK(!tls_cert_each(
        (struct tls_text){ "f",
                           bytes_str(formatted("%s%s", root, block("CERTIFICATE", "!"))) },
        describe, &out, why));
    OK(!tls_cert_each((struct tls_text){ "f", bytes_str(key_texts[0]) }, describe, &out,
                      why));
    STR(why, "f: the file contains no certificate");
    BYTES(buf_bytes(&out), "0 ED25519 CN=leaf ::1 10.0.0.1 a 64 issued;1 ED25519 CN=middle "
                           "64 unknown;2 ED25519 CN=root 64 self;");
    buf_fini(&out);
}

/* The counts and the new content, or the error. */
static const char *trust(const char *file, const char *cas, bool only)
{
    struct tls_trust_change change = { .added = 9 };
    const bool done =
        tls_cert_trust((struct tls_text){ "f", bytes_str(file) },
                       (struct tls_text){ "cas", bytes_str(cas) }, only, &change, why);
    const char *result = done ? formatted("+%u -%u %s", change.added, change.removed,
                                          as_text(buf_bytes(&change.content)))
                              : why;

    IS(change.content.len > 0, done);
    tls_wipe(&change.content);
    return result;
}

static void trusting_a_ca_appends_it_once_on_a_line_of_its_own(void)
{
    static const char *const texts[][2] = {
        { "", "" }, { "a", "a\n" }, { "a\n", "a\n" }, { "a\r", "a\r" }
    };

    for (size_t i = 0; i < COUNT_OF(texts); i++)
        STR(trust(texts[i][0],
                  with_key(ISSUE(.name = "leaf"),
                           formatted("%s%s%s", root, ISSUE(.name = "leaf"), root)),
                  false),
            formatted("+1 -0 %s%s", texts[i][1], root));
    STR(trust(formatted("%s%s", middle, root), root, false),
        formatted("+0 -0 %s%s", middle, root));
    STR(trust(root, formatted("%s%s", ISSUE(.name = "leaf"), middle), false),
        formatted("+1 -0 %s%s", root, middle));
    STR(trust(root, ISSUE(.name = "leaf"), false),
        "cas: the file contains no CA certificate");
    HAS(trust(root, formatted("%s%s", root, block("CERTIFICATE", "!")), false),
        "cas: a certificate is damaged");
    HAS(trust("-----END CERTIFICATE-----\n", root, false), "f: ");
    HAS(trust("\x30\x82\x01\x01\x30\x82", root, false), "f: ");
}

static void trusting_only_a_ca_keeps_the_chain_up_to_it(void)
{
    char leaf[1000], other[1000];

    strcpy(leaf, with_key(ISSUE(.issuer = "middle", .signer = MIDDLE_KEY), ""));
    strcpy(other, ISSUE(.name = "x", .issuer = "x", .is_ca = true));
    const char *all = formatted("%s%s%s%s", leaf, other, middle, root);

    STR(trust(all, root, true), formatted("+0 -1 %s%s%s", leaf, middle, root));
    STR(trust(all, middle, true), formatted("+0 -2 %s%s", leaf, middle));
    HAS(trust(all, other, true), "cannot remove the old CA, because it issued");
    STR(trust(formatted("%s%s", other, root), middle, true), formatted("+1 -2 %s", middle));
    HAS(trust(formatted("%s%s", root, ISSUE(.name = "leaf")), root, true),
        "has no private key, so it must contain only CA certificates");
    STR(trust(formatted("%s%s%s", key_texts[ROOT_KEY], root, middle), root, true),
        formatted("+0 -1 %s%s", key_texts[ROOT_KEY], root));
}

static void only_a_generated_ca_issues_further_certificates(void)
{
    const char *const cas[] = {
        root, ISSUE(.name = "Tidelock CA", .issuer = "Tidelock CA", .is_ca = true), ""
    };
    struct buf out = { 0 };

    for (size_t i = 0; i < COUNT_OF(cas); i++) {
        tls_rig_write("ca.key", bytes_str(formatted("%s%s", key_texts[ROOT_KEY], cas[i])));
        OK(!tls_issue_server(tls_rig_path("ca.key"), "a", &out, why));
        HAS(why, "is not a CA key that");
    }
    OK(!tls_issue_server(tls_rig_path("missing"), "a", &out, why));
    HAS(why, "No such file");

    struct tls_rig_ca ca;
    const char *longest = repeated("c", TLS_CLUSTER_MAX);

    tls_rig_ca_make(&ca, longest);
    buf_put_bytes_raw(&ca.key, buf_bytes(&ca.certificate));
    tls_rig_write("ca.key", buf_bytes(&ca.key));
    OK(tls_issue_server(tls_rig_path("ca.key"), "a,[::1]", &out, why));
    struct tls_keys *k = load(as_text(buf_bytes(&out)), SERVER);

    STR(tls_keys_cluster(k), longest);
    OK(certificate_has_host(SSL_CTX_get0_certificate(k->context), "::1"));
    OK((SSL_CTX_get_options(k->context) & SSL_OP_NO_RENEGOTIATION) != 0);
    IS(SSL_CTX_get_session_cache_mode(k->context), SSL_SESS_CACHE_OFF);
    IS(SSL_CTX_get_max_cert_list(k->context), 32 << 10);
    tls_keys_drop(k);
    tls_rig_ca_free(&ca);
    tls_wipe(&out);
}

static void each_entry_of_tls_peers_has_one_kind(void)
{
    static const char *const lists[] = {
        [TLS_NAME_INVALID] = ("a..b .a a. * *. a.* a:80 a: DNS:a a_:* a:\xc3\xa4 \xc3\xa4 "
                              "[a] [::1 x::1] 10.0.0.0/8 a/b:c [] a:\x7f"),
        [TLS_NAME_DNS] = "a *.a a-b_c.d 1.2.3",
        [TLS_NAME_IP] = "10.0.0.1 ::1 [::1] 0000:0000:0000:0000:0000:ffff:255.255.255.255",
        [TLS_NAME_URI] = "spiffe://a/b a:8x a:x8 a:~",
    };
    struct bytes entry;
    uint8_t address[16];

    for (size_t kind = 0; kind < COUNT_OF(lists); kind++) {
        for (const char *list = lists[kind]; tls_names_next(&list, &entry);) {
            if (bytes_equal(entry, BYTES_LIT("x::1]")))
                IS(tls_name_address(entry, address), 0);
            else STR(tls_name_kind_of(entry) == kind ? "" : as_text(entry), "");
        }
        IS(tls_names_check(lists[kind], why, sizeof why), kind != TLS_NAME_INVALID);
    }
    HAS(why, "'a..b' can never match");
    IS(tls_name_address(bytes_str(repeated("1", 200)), address), 0);
    OK(tls_names_match("a [0::1]", TLS_NAME_IP, BYTES_LIT("::1")) &&
       tls_names_match("a:b", TLS_NAME_URI, BYTES_LIT("a:b")));
    OK(!tls_names_match("::2 0.0.0.0 a", TLS_NAME_IP, BYTES_LIT("::1")) &&
       !tls_names_match("a", TLS_NAME_IP, BYTES_LIT("a")));
    OK(!tls_names_match("::1 0::1", TLS_NAME_DNS, BYTES_LIT("0:0::1")) &&
       !tls_names_match("a:B", TLS_NAME_URI, BYTES_LIT("a:b")));
    OK(!tls_names_match("*.b", TLS_NAME_DNS, BYTES_LIT(".b")) &&
       !tls_names_match("*.b", TLS_NAME_DNS, BYTES_LIT("b")));
    OK(!tls_names_match("*.", TLS_NAME_DNS, BYTES_LIT("a.")));
}

static void base64_has_exact_lengths_and_no_stray_characters(void)
{
    static const char *const valid[][2] = {
        { "", "" }, { "YQ==", "a" }, { "YWI=", "ab" }, { "+/+/", "\xfb\xff\xbf" }
    };
    static const char *const invalid[] = { "YQ=", "Y===", "Y=Q=", "YWI     ", "YW!=" };
    struct buf out = { 0 };
    uint8_t data[9];

    for (size_t i = 0, len = 9; i < COUNT_OF(valid); i++) {
        OK(base64_read(bytes_str(valid[i][0]), data, &len));
        BYTES(bytes_of(data, len), valid[i][1]);
    }
    for (size_t i = 0, len; i < COUNT_OF(invalid); i++)
        OK(!base64_read(bytes_str(invalid[i]), data, &len));
    for (size_t len = 1; len < 400; len++) {
        base64_put(&out, bytes_str(repeated("a", len)));
        OK(out.len == (len + 2) / 3 * 4 && out.cap > out.len);
        buf_fini(&out);
    }
    json_put_bytes(&out, BYTES_LIT("a"));
    json_put_bytes(&out, BYTES_LIT("\xff"));
    BYTES(buf_bytes(&out), "\"a\"{\"base64\":\"/w==\"}");
    buf_fini(&out);
}

/* One subject alternative name with any content, as the value of an extension. */
static const char *raw_name(unsigned tag, struct bytes name)
{
    const char *text = formatted("DER:30%02zx%02x%02zx", name.len + 2, tag, name.len);

    for (size_t i = 0; i < name.len; i++) text = formatted("%s%02x", text, name.ptr[i]);
    return text;
}

static void a_role_with_a_null_byte_or_in_a_dns_name_is_skipped(void)
{
    enum { DNS = 0x82, URI = 0x86, IP = 0x87 };
    static const struct {
        unsigned tag;
        struct bytes name;
        const char *cluster;
        bool is_name;
    } cases[] = {
        { URI, BYTES_LIT(TLS_ROLE "p"), "p", true },
        { URI, BYTES_LIT(TLS_ROLE "p\0x"), "", true },
        { DNS, BYTES_LIT(TLS_ROLE "p"), "", true },
        { IP, BYTES_LIT("12345"), "", false },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct tls_keys *k = load(
            with_key(ISSUE(.names = raw_name(cases[i].tag, cases[i].name)), root), SERVER);

        STR(tls_keys_cluster(k), cases[i].cluster);
        IS(certificate_has_names(SSL_CTX_get0_certificate(k->context)), cases[i].is_name);
        tls_keys_drop(k);
    }
    struct tls_keys *k = load(
        with_key(ISSUE(.names = "DNS:a,URI:tidelock:client:prod,URI:" TLS_ROLE "p"), root),
        SERVER);

    STR(tls_keys_cluster(k), "p");
    tls_keys_drop(k);
}

static void an_rsa_key_is_described_with_its_size_and_rejected_if_it_is_too_weak(void)
{
    EVP_PKEY *usual = keys[LEAF_KEY];
    BIO *bio = BIO_new(BIO_s_mem());
    struct buf out = { 0 };

    keys[LEAF_KEY] = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t) 512);
    PEM_write_bio_PrivateKey(bio, keys[LEAF_KEY], NULL, NULL, 0, NULL, NULL);
    const char *file = formatted("%s%s%s", text_of_bio(bio), ISSUE(.name = "leaf"), root);

    OK(tls_cert_each((struct tls_text){ "f", bytes_str(file) }, describe, &out, why));
    HAS(as_text(buf_bytes(&out)), "0 RSA-512 CN=leaf");
    ERR_raise(ERR_LIB_SSL, SSL_R_NO_SHARED_CIPHER);
    HAS(mistake(file, SERVER), "key too small");
    EVP_PKEY_free(keys[LEAF_KEY]);
    keys[LEAF_KEY] = usual;
    buf_fini(&out);
}

static void a_chain_of_cas_that_issue_each_other_ends(void)
{
    const char *cas = formatted(
        "%s%s", ISSUE(.name = "x", .issuer = "y", .is_ca = true, .signer = MIDDLE_KEY),
        ISSUE(.name = "y", .issuer = "x", .is_ca = true, .key = MIDDLE_KEY));
    struct tls_bundle b;

    bundle_init(&b, why);
    OK(bundle_read_text(&b, "f", bytes_str(with_key(ISSUE(.issuer = "x"), cas))));
    STACK_OF(X509) *chain = bundle_chain(&b, bundle_own(&b));

    IS(sk_X509_num(chain), 3);
    sk_X509_free(chain);
    bundle_fini(&b);
}

static void of_two_certificates_with_the_same_dates_the_first_is_used(void)
{
    struct tls_bundle b;

    bundle_init(&b, why);
    OK(bundle_read_text(&b, "f",
                        bytes_str(with_key(ISSUE(.name = "a"), ISSUE(.name = "b")))));
    X509 *first = sk_X509_value(b.certificates, 0);

    IS(X509_set1_notAfter(sk_X509_value(b.certificates, 1), X509_get0_notAfter(first)), 1);
    OK(bundle_own(&b) == first);
    IS(ASN1_STRING_set(X509_getm_notAfter(first), "invalid", -1), 1);
    IS(certificate_expiry_s(first), 0);
    bundle_fini(&b);
}

int main(void)
{
    issuer_begin();
    TEST(each_damaged_block_is_named_with_its_position);
    TEST(a_file_is_read_up_to_16_mib_and_closed);
    TEST(a_server_needs_a_certificate_that_clients_and_peers_accept);
    TEST(a_client_certificate_may_come_from_a_ca_that_the_file_lacks);
    TEST(only_a_well_formed_role_names_a_cluster);
    TEST(the_certificate_and_issuer_that_are_valid_longest_are_used);
    TEST(each_certificate_is_described);
    TEST(trusting_a_ca_appends_it_once_on_a_line_of_its_own);
    TEST(trusting_only_a_ca_keeps_the_chain_up_to_it);
    TEST(only_a_generated_ca_issues_further_certificates);
    TEST(each_entry_of_tls_peers_has_one_kind);
    TEST(base64_has_exact_lengths_and_no_stray_characters);
    TEST(a_role_with_a_null_byte_or_in_a_dns_name_is_skipped);
    TEST(an_rsa_key_is_described_with_its_size_and_rejected_if_it_is_too_weak);
    TEST(a_chain_of_cas_that_issue_each_other_ends);
    TEST(of_two_certificates_with_the_same_dates_the_first_is_used);
    issuer_end();
    return tap_done();
}
