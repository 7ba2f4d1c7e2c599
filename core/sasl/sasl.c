#include "core/sasl/sasl.h"

#include <gsasl.h>
#include <stdlib.h>

#define MECHANISM "DIGEST-MD5"
#define SERVICE   "zookeeper"
#define REALM     "zk-sasl-md5" /* ZooKeeper also uses it as the host name */
#define MALFORMED "the other side sent a token that is not valid DIGEST-MD5"

struct sasl {
    Gsasl *library;
    Gsasl_session *session;
    const struct sasl_users *users;     /* NULL on a client */
    unsigned steps;                     /* on a server */
    char user[SASL_USER_BYTES_MAX + 1]; /* if the token was rewritten; otherwise empty */
    enum sasl_status status;
    const char *error;
};

/* --- start and end --- */

static const char *user_of(const struct sasl *s, Gsasl_session *session)
{
    return s->user[0] != '\0' ? s->user : gsasl_property_fast(session, GSASL_AUTHID);
}

static int on_property(Gsasl *library, Gsasl_session *session, Gsasl_property property)
{
    const struct sasl *s = gsasl_callback_hook_get(library);
    const char *user = user_of(s, session);

    if (property != GSASL_PASSWORD || s->users == NULL || user == NULL) {
        return GSASL_NO_CALLBACK;
    }
    const char *password = sasl_users_password(s->users, user);

    return password == NULL ? GSASL_NO_CALLBACK
                            : gsasl_property_set(session, GSASL_PASSWORD, password);
}

static bool set(struct sasl *s, Gsasl_property property, const char *value)
{
    return gsasl_property_set(s->session, property, value) == GSASL_OK;
}

static bool start(struct sasl *s)
{
    Gsasl *library;

    if (gsasl_init(&library) != GSASL_OK) return false;
    s->library = library;
    s->status = SASL_CONTINUE;
    gsasl_callback_hook_set(library, s);
    gsasl_callback_set(library, on_property);
    const int code = s->users != NULL ? gsasl_server_start(library, MECHANISM, &s->session)
                                      : gsasl_client_start(library, MECHANISM, &s->session);

    return code == GSASL_OK && set(s, GSASL_SERVICE, SERVICE) &&
           set(s, GSASL_HOSTNAME, REALM) && set(s, GSASL_REALM, REALM);
}

struct sasl *sasl_server_new(const struct sasl_users *users)
{
    struct sasl *s = mem_zalloc(sizeof *s);

    s->users = users;
    if (start(s) && set(s, GSASL_QOPS, "qop-auth")) return s;
    sasl_free(s);
    return NULL;
}

struct sasl *sasl_client_new(const char *user, const char *password)
{
    struct sasl *s = mem_zalloc(sizeof *s);

    if (start(s) && set(s, GSASL_QOP, "qop-auth") && set(s, GSASL_AUTHID, user) &&
        set(s, GSASL_PASSWORD, password)) {
        return s;
    }
    sasl_free(s);
    return NULL;
}

void sasl_free(struct sasl *s)
{
    if (s == NULL) return;
    if (s->session != NULL) gsasl_finish(s->session);
    if (s->library != NULL) gsasl_done(s->library);
    free(s);
}

/* --- steps --- */

/* Returns the end of the NAME=VALUE or NAME="VALUE" that begins at `at`, or NULL. */
static const char *directive_end(const char *at)
{
    const size_t name_len = strspn(at, "abcdefghijklmnopqrstuvwxyz-");

    if (name_len == 0 || at[name_len] != '=') return NULL;
    at += name_len + 1;
    if (*at != '"') return at + strcspn(at, "\",");
    at = strchr(at + 1, '"');
    return at == NULL ? NULL : at + 1;
}

/* GNU SASL 2.2 crashes on a response without a realm and, unless patched, on a directive
 * without a value. It therefore gets only tokens that it splits exactly as this function does. */
static bool is_well_formed(const char *at, bool needs_realm)
{
    while (*at != '\0') {
        if (strncmp(at, "realm=", strlen("realm=")) == 0) needs_realm = false;
        at = directive_end(at);
        if (at == NULL || (*at != ',' && *at != '\0')) return false;
        if (*at == ',') at += 1 + strspn(at + 1, " ");
    }
    return !needs_realm;
}

static void unescape_backslashes(char *text)
{
    for (char *to = text; (*to++ = *text) != '\0'; text++)
        text += text[0] == '\\' && text[1] == '\\';
}

static bool is_latin1_pair(const char *at)
{
    return ((uint8_t) at[0] & 0xfe) == 0xc2 && ((uint8_t) at[1] & 0xc0) == 0x80;
}

/* Converts the first `len` bytes of `text` from UTF-8, if ISO 8859-1 has all their characters. */
static void convert_to_latin1(char *text, size_t len)
{
    char *to = text, *const end = text + len;

    for (const char *at = text; at < end; at++) {
        if (is_latin1_pair(at)) at++;
        else if ((uint8_t) *at >= 0x80) return;
    }
    for (const char *at = text; at < end; at++) {
        if (!is_latin1_pair(at)) {
            *to++ = *at;
            continue;
        }
        *to++ = (char) ((at[0] & 0x03) << 6 | (at[1] & 0x3f));
        at++;
    }
    memmove(to, end, strlen(end) + 1);
}

/* Java follows RFC 2831: it escapes backslashes, and hashes the user name in ISO 8859-1 if it can.
 * GNU SASL and several clients use the name's bytes as they are sent. So only a response in Java's
 * layout is rewritten, to contain the bytes that were hashed. */
static void adapt_java_response(struct sasl *s, char *text)
{
    static const char start[] = "charset=utf-8,username=\"";

    if (strncmp(text, start, strlen(start)) != 0) return;
    char *name = text + strlen(start);

    unescape_backslashes(name);
    const size_t len = strcspn(name, "\"");

    if (len >= sizeof s->user) return;
    memcpy(s->user, name, len);
    convert_to_latin1(name, len);
}

/* gsasl_strerror() is not used, because it binds a process-wide message catalog. */
static const char *error_of(const struct sasl *s, int code)
{
    if (code == GSASL_NO_PASSWORD) return "the user is unknown";
    if (code == GSASL_MECHANISM_PARSE_ERROR) return MALFORMED;
    if (code != GSASL_AUTHENTICATION_ERROR) return gsasl_strerror_name(code);
    return s->users != NULL ? "the password is wrong"
                            : "the server failed SASL mutual authentication: it did not "
                              "prove that it knows the user's password";
}

static enum sasl_status fail(struct sasl *s, const char *error)
{
    s->error = error;
    return s->status = SASL_FAILED;
}

enum sasl_status sasl_step(struct sasl *s, struct bytes in, struct buf *out)
{
    char text[SASL_TOKEN_BYTES_MAX + 1], *token = NULL;
    size_t len = 0;

    if (s->status != SASL_CONTINUE)
        return fail(s, "a SASL token arrived after the login had already ended");
    if (in.len > SASL_TOKEN_BYTES_MAX) return fail(s, MALFORMED);
    if (in.len > 0) memcpy(text, in.ptr, in.len);
    text[in.len] = '\0';
    const bool is_response = s->users != NULL && s->steps++ > 0;

    if (strlen(text) != in.len) return fail(s, MALFORMED);
    if (is_response) adapt_java_response(s, text);
    if (!is_well_formed(text, is_response)) return fail(s, MALFORMED);
    const int code = gsasl_step(s->session, text, strlen(text), &token, &len);

    if (code != GSASL_OK && code != GSASL_NEEDS_MORE) return fail(s, error_of(s, code));
    buf_put(out, token, len);
    gsasl_free(token);
    return s->status = code == GSASL_OK ? SASL_DONE : SASL_CONTINUE;
}

const char *sasl_user(const struct sasl *s)
{
    return s->status == SASL_DONE ? user_of(s, s->session) : NULL;
}

const char *sasl_error(const struct sasl *s)
{
    return s->error;
}
