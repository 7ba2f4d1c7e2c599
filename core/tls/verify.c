/* verify.c -- verifies the other side's certificate: its chain, validity period and
 * role. */
#include <openssl/x509v3.h>
#include <stdio.h>
#include <strings.h>

#include "core/base/escape.h"
#include "core/tls/inside.h"

/* --- names of a certificate --- */

typedef bool (*name_fn)(const void *ctx, int type, struct bytes name);

/* True as soon as `each` says so. */
static bool any_name(const X509 *x, name_fn each, const void *ctx)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    bool found = false;

    for (int i = 0; !found && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type != GEN_URI && name->type != GEN_DNS) continue;
        const ASN1_STRING *text = name->d.ia5;
        found =
            each(ctx, name->type,
                 bytes_of(ASN1_STRING_get0_data(text), (size_t) ASN1_STRING_length(text)));
    }
    GENERAL_NAMES_free(names);
    return found;
}

struct cluster_name {
    char *out;
};

static bool take_cluster(const void *ctx, int type, struct bytes name)
{
    const struct cluster_name *to = ctx;
    const size_t role = strlen(TLS_ROLE);

    if (type != GEN_URI || name.len <= role || name.len > role + TLS_CLUSTER_MAX)
        return false;
    if (memcmp(name.ptr, TLS_ROLE, role) != 0) return false;
    if (memchr(name.ptr, '\0', name.len) != NULL) return false;
    memcpy(to->out, name.ptr + role, name.len - role);
    to->out[name.len - role] = '\0';
    return true;
}

void judge_cluster(X509 *certificate, char cluster[TLS_CLUSTER_MAX + 1])
{
    const struct cluster_name to = { cluster };

    cluster[0] = '\0';
    (void) any_name(certificate, take_cluster, &to);
}

/* "*.a.b" stands for one more part in front of ".a.b", and for a certificate that says the
 * same. */
static bool fits(struct bytes pattern, int type, struct bytes name)
{
    if (type == GEN_URI) return bytes_equal(pattern, name);
    if (pattern.len > 2 && memcmp(pattern.ptr, "*.", 2) == 0) {
        const uint8_t *dot = memchr(name.ptr, '.', name.len);

        if (dot == NULL || dot == name.ptr) return false;
        pattern = bytes_of(pattern.ptr + 1, pattern.len - 1);
        name = bytes_of(dot, name.len - (size_t) (dot - name.ptr));
    }
    return pattern.len == name.len && pattern.len > 0 &&
           strncasecmp((const char *) pattern.ptr, (const char *) name.ptr, name.len) == 0;
}

static bool fits_any(const void *patterns, int type, struct bytes name)
{
    const char *at = patterns;

    while (*(at += strspn(at, ", \t")) != '\0') {
        const size_t len = strcspn(at, ", \t");

        if (fits(bytes_of(at, len), type, name)) return true;
        at += len;
    }
    return false;
}

/* --- the role --- */

static void refuse(struct tls_conn *s, const char *text)
{
    snprintf(s->why, TLS_WHY_MAX, "the certificate of %s %s", words_of_other(s->kind),
             text);
}

static bool is_server(const struct tls_keys *k, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1];

    judge_cluster(x, cluster);
    if (cluster[0] != '\0' && strcmp(cluster, k->cluster) == 0) return true;
    return k->peers != NULL && any_name(x, fits_any, k->peers);
}

static bool judge_peer(struct tls_conn *s, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1], text[TEXT_MAX];

    if (s->is_server) return true;
    judge_cluster(x, cluster);
    if (cluster[0] != '\0' && s->keys->cluster[0] != '\0') {
        snprintf(text, sizeof text,
                 "belongs to cluster %.64s, but this server's belongs to cluster %s: give "
                 "both servers the same file",
                 escape_text(bytes_str(cluster)).text, s->keys->cluster);
        refuse(s, text);
    } else {
        refuse(s, s->keys->peers != NULL
                      ? "has none of the names listed in tls-peers"
                      : "does not identify a server of this cluster: create one with "
                        "`tidelock cert new`, or list the server names in tls-peers");
    }
    return false;
}

/* True: it names another cluster than this client wants, and that was told. */
static bool is_of_another(struct tls_conn *s, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1], text[TEXT_MAX];

    judge_cluster(x, cluster);
    if (s->cluster[0] == '\0' || cluster[0] == '\0' || strcmp(cluster, s->cluster) == 0) {
        return false;
    }
    snprintf(text, sizeof text, "belongs to cluster %.64s, but %s is for %s",
             escape_text(bytes_str(cluster)).text, s->by, s->cluster);
    refuse(s, text);
    return true;
}

static bool judge_server(struct tls_conn *s, X509 *x)
{
    char cluster[TLS_CLUSTER_MAX + 1], text[TEXT_MAX];

    if (is_of_another(s, x)) return false;
    judge_cluster(x, cluster);
    s->is_server = cluster[0] != '\0';
    if (!s->is_server && s->host != NULL) {
        s->is_server = X509_check_host(x, s->host, 0, 0, NULL) == 1 ||
                       X509_check_ip_asc(x, s->host, 0) == 1;
    }
    if (s->is_server) return true;
    snprintf(text, sizeof text,
             "is not valid for %.200s: connect with a name that the certificate lists",
             s->host != NULL ? s->host : "this address");
    refuse(s, text);
    return false;
}

static bool judge_role(struct tls_conn *s, X509 *x)
{
    switch (s->kind) {
    case TLS_CLIENT:
        return judge_server(s, x);
    case TLS_PEER_DIALS:
    case TLS_PEER_ACCEPTS:
        s->is_server = is_server(s->keys, x);
        return judge_peer(s, x);
    case TLS_SERVICE:
        s->is_server = is_server(s->keys, x);
        return true;
    }
    return false;
}

/* --- the chain --- */

static void date_of(const ASN1_TIME *time, char text[16])
{
    struct tm t = { 0 };

    if (ASN1_TIME_to_tm(time, &t) != 1 || strftime(text, 16, "%Y-%m-%d", &t) == 0) {
        strcpy(text, "another day");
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
                 "%s was issued by an untrusted CA: add the CA certificate to the file",
                 whose);
        break;
    case X509_V_ERR_INVALID_PURPOSE:
        snprintf(text, TEXT_MAX,
                 "%s has the wrong extended key usage: it needs both serverAuth and "
                 "clientAuth, or no such extension",
                 whose);
        break;
    default:
        snprintf(text, TEXT_MAX, "%s is refused: %s", whose,
                 X509_verify_cert_error_string(error));
    }
}

static void explain_chain(struct tls_conn *s, X509_STORE_CTX *store)
{
    char whose[64], text[TEXT_MAX];
    X509 *other = X509_STORE_CTX_get0_cert(store);

    if (other != NULL && is_of_another(s, other)) return;
    snprintf(whose, sizeof whose, "the certificate of %s", words_of_other(s->kind));
    judge_explain(X509_STORE_CTX_get_error(store), X509_STORE_CTX_get_current_cert(store),
                  whose, text);
    snprintf(s->why, TLS_WHY_MAX, "%s", text);
}

int judge_certificate(X509_STORE_CTX *store, void *unused)
{
    const SSL *ssl =
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_conn *s = SSL_get_app_data(ssl);

    (void) unused;
    if (X509_verify_cert(store) != 1) {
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

static bool tell_name(const void *ctx, int type, struct bytes name)
{
    const struct names_told *to = ctx;

    (void) type;
    return to->fn(to->ctx, name);
}

bool tls_any_name(const struct tls_conn *s, tls_name_fn fn, void *ctx)
{
    const struct names_told to = { fn, ctx };
    const X509 *other = s->is_ready ? SSL_get0_peer_certificate(s->ssl) : NULL;

    return other != NULL && any_name(other, tell_name, &to);
}
