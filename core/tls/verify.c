/* verify.c -- verifies the other side's certificate: its chain, validity period and
 * role. */
#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <strings.h>

#include "core/base/escape.h"
#include "core/tls/inside.h"

/* --- names of a certificate --- */

static bool call_with_name(const GENERAL_NAME *name, certificate_name_fn fn, void *ctx)
{
    if (name->type != GEN_URI && name->type != GEN_DNS && name->type != GEN_IPADD) {
        return false;
    }
    const ASN1_STRING *value = name->type == GEN_IPADD ? name->d.iPAddress : name->d.ia5;
    const struct bytes raw =
        bytes_of(ASN1_STRING_get0_data(value), (size_t) ASN1_STRING_length(value));
    char address[INET6_ADDRSTRLEN];

    if (name->type == GEN_URI) return fn(ctx, TLS_NAME_URI, raw);
    if (name->type == GEN_DNS) return fn(ctx, TLS_NAME_DNS, raw);
    return (raw.len == 4 || raw.len == 16) &&
           inet_ntop(raw.len == 4 ? AF_INET : AF_INET6, raw.ptr, address, sizeof address) !=
               NULL &&
           fn(ctx, TLS_NAME_IP, bytes_str(address));
}

bool certificate_any_name(const X509 *x, certificate_name_fn fn, void *ctx)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    bool found = false;

    for (int i = 0; !found && i < sk_GENERAL_NAME_num(names); i++) {
        found = call_with_name(sk_GENERAL_NAME_value(names, i), fn, ctx);
    }
    GENERAL_NAMES_free(names);
    return found;
}

static bool is_any(void *ctx, enum tls_name_kind kind, struct bytes name)
{
    (void) ctx;
    (void) kind;
    (void) name;
    return true;
}

bool certificate_has_names(const X509 *x)
{
    return certificate_any_name(x, is_any, NULL);
}

bool certificate_has_host(X509 *x, const char *host)
{
    /* The result is negative if `host` is not an IP address. */
    const int as_address = X509_check_ip_asc(x, host, 0);
    const size_t len = strlen(host), dot = len > 1 && host[len - 1] == '.';

    if (as_address >= 0) return as_address == 1;
    return X509_check_host(x, host, len, 0, NULL) == 1 ||
           X509_check_host(x, host, len - dot, 0, NULL) == 1;
}

/* Matches a short wildcard such as `*.internal`. OpenSSL rejects it, because OpenSSL requires
 * two labels after the wildcard. */
static bool is_short_wildcard_for(void *host, enum tls_name_kind kind, struct bytes name)
{
    const char *label_end = strchr(host, '.');

    if (kind != TLS_NAME_DNS || name.len < 3 || name.ptr[0] != '*' || label_end == NULL ||
        label_end == host || memchr(name.ptr + 2, '.', name.len - 2) != NULL ||
        memchr(name.ptr, '\0', name.len) != NULL) {
        return false;
    }
    const size_t len = name.len - 1;

    return strncasecmp(label_end, (const char *) name.ptr + 1, len) == 0 &&
           (label_end[len] == '\0' || strcmp(label_end + len, ".") == 0);
}

/* Returns true if a client accepts the certificate for `host`. A client also accepts an IP
 * address that the certificate lists as a DNS name. Some older clients reject that form, so
 * servers warn about it. */
static bool is_valid_for(X509 *x, const char *host)
{
    return certificate_has_host(x, host) ||
           certificate_any_name(x, is_short_wildcard_for, (char *) host) ||
           X509_check_host(x, host, 0, X509_CHECK_FLAG_NO_WILDCARDS, NULL) == 1;
}

static bool take_cluster(void *ctx, enum tls_name_kind kind, struct bytes name)
{
    char *cluster = ctx;
    const size_t role = strlen(TLS_ROLE);

    if (kind != TLS_NAME_URI || name.len <= role || name.len > role + TLS_CLUSTER_MAX)
        return false;
    if (memcmp(name.ptr, TLS_ROLE, role) != 0) return false;
    if (memchr(name.ptr, '\0', name.len) != NULL) return false;
    memcpy(cluster, name.ptr + role, name.len - role);
    cluster[name.len - role] = '\0';
    return true;
}

void judge_cluster(X509 *certificate, char cluster[TLS_CLUSTER_MAX + 1])
{
    cluster[0] = '\0';
    (void) certificate_any_name(certificate, take_cluster, cluster);
}

static bool is_listed(void *list, enum tls_name_kind kind, struct bytes name)
{
    return tls_names_match(list, kind, name);
}

/* --- the role --- */

bool certificate_is_peer(const struct tls_keys *k, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1];

    judge_cluster(x, cluster);
    if (cluster[0] != '\0' && strcmp(cluster, k->cluster) == 0) return true;
    return k->peers != NULL && certificate_any_name(x, is_listed, k->peers);
}

static bool judge_peer(struct tls_conn *s, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1];

    if (s->is_server) return true;
    judge_cluster(x, cluster);
    if (cluster[0] != '\0' && s->keys->cluster[0] != '\0') {
        snprintf(s->why, TLS_WHY_MAX,
                 "the certificate of the other server belongs to cluster %.64s, not to "
                 "this server's cluster %s: give both servers the same certificate file",
                 escape_text(bytes_str(cluster)).text, s->keys->cluster);
    } else if (s->keys->peers != NULL) {
        snprintf(s->why, TLS_WHY_MAX,
                 "the certificate of the other server has none of the names listed in "
                 "tls-peers");
    } else {
        snprintf(s->why, TLS_WHY_MAX,
                 "the certificate of the other server does not identify a server of this "
                 "cluster: use a certificate from `tidelock cert new`. If you use your own "
                 "CA, list the names from the servers' certificates in tls-peers");
    }
    return false;
}

/* Returns true, and records the error, if the certificate names another cluster than the client
 * expects. */
static bool is_of_another(struct tls_conn *s, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1];

    judge_cluster(x, cluster);
    if (s->cluster[0] == '\0' || cluster[0] == '\0' || strcmp(cluster, s->cluster) == 0) {
        return false;
    }
    snprintf(s->why, TLS_WHY_MAX,
             "the certificate of %s belongs to cluster %.64s, but %s is for %s",
             words_of_other(s->kind), escape_text(bytes_str(cluster)).text, s->by,
             s->cluster);
    return true;
}

static bool judge_server(struct tls_conn *s, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1];

    if (is_of_another(s, x)) return false;
    judge_cluster(x, cluster);
    s->is_server = cluster[0] != '\0';
    if (!s->is_server && s->host != NULL) s->is_server = is_valid_for(x, s->host);
    if (s->is_server) return true;
    snprintf(s->why, TLS_WHY_MAX,
             "the certificate of the server is not valid for %.200s: connect with a name "
             "that the certificate lists",
             s->host != NULL ? s->host : "this address");
    return false;
}

static bool judge_role(struct tls_conn *s, X509 *x)
{
    switch (s->kind) {
    case TLS_CLIENT:
        return judge_server(s, x);
    case TLS_PEER_DIALS:
    case TLS_PEER_ACCEPTS:
        s->is_server = certificate_is_peer(s->keys, x);
        return judge_peer(s, x);
    case TLS_SERVICE:
        s->is_server = certificate_is_peer(s->keys, x);
        return true;
    }
    return false;
}

/* --- the chain --- */

static void date_of(const ASN1_TIME *time, char text[16])
{
    struct tm t = { 0 };

    if (ASN1_TIME_to_tm(time, &t) != 1 || strftime(text, 16, "%Y-%m-%d", &t) == 0) {
        strcpy(text, "an unknown date");
    }
}

void judge_explain(int error, X509 *certificate, const char *whose, char text[TEXT_MAX])
{
    char date[16] = "";

    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        if (certificate != NULL) date_of(X509_get0_notAfter(certificate), date);
        snprintf(text, TEXT_MAX, "%s expired on %s: renew it", whose, date);
        break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        if (certificate != NULL) date_of(X509_get0_notBefore(certificate), date);
        snprintf(text, TEXT_MAX, "%s is not valid until %s: check this machine's clock",
                 whose, date);
        break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        snprintf(text, TEXT_MAX,
                 "%s was issued by an untrusted CA: to trust the CA, add its certificate "
                 "on this machine. A server reads CAs from its `tls` file, and a client "
                 "from its access file",
                 whose);
        break;
    case X509_V_ERR_INVALID_PURPOSE:
        snprintf(text, TEXT_MAX,
                 "%s has the wrong extended key usage: reissue the certificate so that it "
                 "allows both serverAuth and clientAuth",
                 whose);
        break;
    default:
        snprintf(text, TEXT_MAX, "%s was rejected: %s", whose,
                 X509_verify_cert_error_string(error));
    }
}

static void explain_chain(struct tls_conn *s, X509_STORE_CTX *store)
{
    char whose[64], text[TEXT_MAX];
    X509 *other = X509_STORE_CTX_get0_cert(store);

    if (other != NULL && is_of_another(s, other)) return;
    const int error = X509_STORE_CTX_get_error(store);
    const bool is_ca_date =
        X509_STORE_CTX_get_error_depth(store) > 0 &&
        (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID);

    snprintf(whose, sizeof whose,
             is_ca_date ? "a CA certificate in the chain of %s" : "the certificate of %s",
             words_of_other(s->kind));
    judge_explain(error, X509_STORE_CTX_get_current_cert(store), whose, text);
    snprintf(s->why, TLS_WHY_MAX, "%s", text);
}

int judge_certificate(X509_STORE_CTX *store, void *unused)
{
    const SSL *ssl =
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_conn *s = SSL_get_app_data(ssl);

    (void) unused;
    if (chain_expands_too_much(store)) {
        snprintf(
            s->why, TLS_WHY_MAX,
            "the certificates of %s have too many CRL distribution points with relative "
            "names: reissue them with full names",
            words_of_other(s->kind));
    } else if (X509_verify_cert(store) != 1) {
        explain_chain(s, store);
        if (X509_STORE_CTX_get_error(store) != X509_V_OK) return 0;
    } else if (judge_role(s, X509_STORE_CTX_get0_cert(store))) {
        return 1;
    }
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
}

struct names_told {
    tls_name_fn fn;
    void *ctx;
};

static bool tell_name(void *ctx, enum tls_name_kind kind, struct bytes name)
{
    const struct names_told *to = ctx;

    (void) kind;
    return to->fn(to->ctx, name);
}

bool tls_any_name(const struct tls_conn *s, tls_name_fn fn, void *ctx)
{
    struct names_told to = { fn, ctx };
    const X509 *other = s->is_ready ? SSL_get0_peer_certificate(s->ssl) : NULL;

    return other != NULL && certificate_any_name(other, tell_name, &to);
}

bool tls_has_certificate(const struct tls_conn *s)
{
    return s->is_ready && SSL_get0_peer_certificate(s->ssl) != NULL;
}
