/* errors.c -- explains a failed handshake to the operator who must fix it. */
#include <openssl/err.h>
#include <stdio.h>

#include "core/tls/inside.h"

const char *words_of_other(enum tls_kind kind)
{
    switch (kind) {
    case TLS_PEER_DIALS:
    case TLS_PEER_ACCEPTS:
        return "the other server";
    case TLS_CLIENT:
        return "the server";
    case TLS_SERVICE:
        return "the client";
    }
    return "the other side";
}

const char *words_of_this(enum tls_kind kind)
{
    return kind == TLS_CLIENT ? "this client" : "this server";
}

/* Explains an alert in which the other side rejects our certificate. Returns NULL for any other
 * alert. */
static const char *complaint_of(int reason)
{
    switch (reason) {
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return "the CA that issued the certificate is not trusted";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
        return "the certificate has expired, or the clock of one of the two machines is "
               "wrong";
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
        return "the certificate has the wrong key usage";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_TLSV1_ALERT_ACCESS_DENIED:
        return "see the other side's log for the reason";
    }
    return NULL;
}

/* Returns false if there is no specific explanation for `reason`. */
static bool explain_reason(const struct tls_conn *s, int reason, char why[TLS_WHY_MAX])
{
    const char *other = words_of_other(s->kind);

    switch (reason) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
    case SSL_R_BAD_RECORD_TYPE:
    case SSL_R_UNEXPECTED_MESSAGE:
    case SSL_R_RECORD_LENGTH_MISMATCH:
        snprintf(why, TLS_WHY_MAX,
                 "%s does not use TLS: check that the port is correct and that both sides "
                 "are configured for TLS",
                 other);
        return true;
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
    case SSL_R_VERSION_TOO_LOW:
    case SSL_R_NO_PROTOCOLS_AVAILABLE:
        snprintf(
            why, TLS_WHY_MAX,
            SSL_get_min_proto_version(s->ssl) == TLS1_2_VERSION
                ? "%s supports neither TLS 1.2 nor TLS 1.3: enable one of these versions"
                : "%s does not support TLS 1.3, which is required",
            other);
        return true;
    case SSL_R_NO_SHARED_CIPHER:
        snprintf(why, TLS_WHY_MAX,
                 "no TLS cipher in common: configure %s to use AES-GCM or ChaCha20 (with "
                 "ECDHE key exchange for TLS 1.2)",
                 other);
        return true;
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        snprintf(why, TLS_WHY_MAX,
                 "%s presented no certificate: only servers of this cluster may connect to "
                 "this port",
                 other);
        return true;
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
        snprintf(why, TLS_WHY_MAX,
                 "%s requires a client certificate, but none is configured on this side",
                 other);
        return true;
    case SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC:
        snprintf(why, TLS_WHY_MAX, "%s sent data that was altered in transit", other);
        return true;
    }
    return false;
}

void words_of_failure(const struct tls_conn *s, char why[TLS_WHY_MAX])
{
    const unsigned long error = ERR_peek_error();
    const int reason = ERR_GET_REASON(error);
    const char *other = words_of_other(s->kind), *complaint = complaint_of(reason);
    const char *raw = ERR_reason_error_string(error);

    if (complaint != NULL) {
        snprintf(why, TLS_WHY_MAX, "%s rejected the certificate of %s: %s", other,
                 words_of_this(s->kind), complaint);
    } else if (!explain_reason(s, reason, why)) {
        snprintf(why, TLS_WHY_MAX, "TLS with %s failed: %s", other,
                 raw != NULL ? raw : "the connection was closed");
    }
}
