#include "core/server/clients/authenticate.h"

#include <stdio.h>

#include "core/access/suspension.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/base/log.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/audit_log.h"
#include "core/tls/digest.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/read_auth.h"
#include "core/server/net/counters.h"
#include "core/server/net/local_peer.h"
#include "core/session/session.h"
#include "core/tree/node.h"

/* --- the four kinds of credentials --- */

static uint64_t by_key(struct kv_view *v, struct bytes line)
{
    uint8_t hash[TLS_DIGEST_BYTES];
    struct key_record r;
    struct access_key key;

    if (!key_read(line, &key)) return PRINCIPAL_ANYBODY;
    tls_digest(bytes_of(key.secret, sizeof key.secret), hash);
    explicit_bzero(key.secret, sizeof key.secret);
    if (!principal_key_read(v, key.number, &r) || !bytes_equal(r.user, key.name))
        return PRINCIPAL_ANYBODY;
    return key_record_fits(&r, bytes_of(hash, sizeof hash)) ? key.number
                                                            : PRINCIPAL_ANYBODY;
}

struct looked {
    struct kv_view *view;
    uint64_t key;
};

static bool look_for(void *ctx, struct bytes name)
{
    struct looked *l = ctx;

    l->key = principal_cert_find(l->view, name);
    return l->key != 0;
}

static uint64_t by_certificate(const struct tls_accept *tls, struct kv_view *v)
{
    struct looked l = { .view = v };

    if (tls_accept_is_server(tls)) return PRINCIPAL_ADMIN;
    return tls_accept_names(tls, look_for, &l) ? l.key : PRINCIPAL_ANYBODY;
}

static uint64_t by_socket(const uv_stream_t *stream)
{
    uv_os_fd_t fd;

    if (uv_fileno((const uv_handle_t *) stream, &fd) != 0) return PRINCIPAL_ANYBODY;
    return local_peer_is_trusted(fd) ? PRINCIPAL_ADMIN : PRINCIPAL_ANYBODY;
}

uint64_t auth_identify(struct kv_view *v, const uv_stream_t *stream,
                       const struct tls_accept *tls, struct bytes key)
{
    if (key.ptr != NULL) return by_key(v, key);
    return stream->type != UV_TCP ? by_socket(stream) : by_certificate(tls, v);
}

/* Returns the principal for a connection without credentials. With `access = open`, its
 * permissions are not checked. */
static uint64_t nameless(const struct conn *c)
{
    return c->service->config->access == ACCESS_OPEN ? PRINCIPAL_UNCHECKED
                                                     : PRINCIPAL_ANYBODY;
}

void auth_init(struct conn *c)
{
    (void) principal_find(driver_view(c->service->driver), nameless(c), &c->who);
}

/* --- the handshake --- */

static int end(struct conn *c, int code)
{
    conn_end(c);
    return code;
}

/* Closes a connection that exceeds a connection limit, and sends the reason. For the
 * per-user limit, returns ERR_BUSY, which fails the handshake. For other limits, returns
 * ERR_PENDING, so that the client gets no handshake error and tries another server. */
static int reject(struct conn *c, int code, const char *why)
{
    if (c->wire->send_close_reason != NULL) c->wire->send_close_reason(c, why);
    return end(c, code == ERR_BUSY ? code : ERR_PENDING);
}

static int doubt(struct conn *c, const char **why)
{
    if (c->was_doubted) {
        *why = "the key is unknown or was deleted: ask an administrator for a new one "
               "(`tidelock user add`)";
        log_line(LOG_WARN, "clients", "msg=\"a client's key was refused\" connection=%llu",
                 (unsigned long long) c->number);
        audit_log_login(c, "bad_key");
        counters.keys_refused++;
        return end(c, ERR_BAD_KEY);
    }
    c->was_doubted = true;
    c->doubted_ms = uv_now(c->service->loop);
    return ERR_PENDING;
}

int auth_hello(struct conn *c, struct bytes key, const char **why)
{
    struct kv_view *view = driver_view(c->service->driver);
    const bool is_socket = c->stream.type != UV_TCP;

    *why = NULL;
    if (conn_must_encrypt(c)) return ERR_TLS_REQUIRED;
    if (key.ptr != NULL && !is_socket && tls_accept_is_plain(&c->tls_accept)) {
        *why = "your access key was sent unencrypted and may have been exposed: revoke it. "
               "Connect over TLS or a Unix socket with a new key";
        return end(c, ERR_TLS_REQUIRED);
    }
    uint64_t number = auth_identify(view, &c->stream, &c->tls_accept, key);

    if (key.ptr != NULL && number == PRINCIPAL_ANYBODY) return doubt(c, why);
    if (c->service->config->access == ACCESS_CLOSED && suspension_covers(view, number)) {
        *why = SUSPENSION_TEXT ": " SUSPENSION_ADVICE;
        return reject(c, ERR_BUSY, *why); /* clients retry after this error */
    }
    if (number == PRINCIPAL_ANYBODY) number = nameless(c);
    const bool is_repeated = c->greeted && number == c->who.key;

    c->has_changed_key |= c->greeted && !is_repeated;
    c->checked_access_zxid = 0;
    if (!principal_find(view, number, &c->who))
        (void) principal_find(view, nameless(c), &c->who);
    const int code = auth_is_unauthenticated(c) ? 0 : admission_decide(c, why);

    if (code != 0) return reject(c, code, *why);
    c->protocol_listener->clients += !c->greeted && !c->closing;
    c->greeted = true;
    if (!is_repeated) audit_log_login(c, "ok");
    return 0;
}

/* `anybody` may have been removed, and a former administrator must connect again to get a user's
 * limits. The rules of other users are not looked at, because compiling all of them takes long. */
static void check_admission(struct conn *c)
{
    const uint64_t zxid = driver_tally(c->service->driver)->access_zxid;

    if (c->checked_access_zxid == zxid + 1) return;
    c->checked_access_zxid = zxid + 1;
    if (auth_is_unauthenticated(c)) conn_send_close_reason(c, auth_why_unauthenticated(c));
    else if (c->load.user == NULL && conn_limited_user(c).len > 0)
        conn_send_close_reason(c, "the user is no longer an administrator: connect again");
}

void auth_sweep(struct conn *c, uint64_t now_ms)
{
    const struct service *s = c->service;

    if (s->config->access == ACCESS_CLOSED && s->driver != NULL && c->admission.admitted &&
        conn_hears(c))
        check_admission(c);
    if (c->doubted_ms == 0 || now_ms - c->doubted_ms < AUTH_RECHECK_MS) return;
    c->doubted_ms = 0;
    conn_wake(c);
}

/* --- after the handshake --- */

uint64_t auth_principal(const struct conn *c)
{
    return c->who.key;
}

uint64_t auth_flow(const struct conn *c)
{
    return flow_of(c->load.user == NULL ? 0 : c->load.user->account_id, c->number);
}

bool auth_owns(const struct conn *c, uint64_t session)
{
    if (c->who.key == PRINCIPAL_UNCHECKED) return true;
    const struct bytes user = session_user(driver_view(c->service->driver), session);

    return user.len == 0 || bytes_equal(user, bytes_str(c->who.name));
}

bool auth_session_is_revoked(const struct conn *c, uint64_t session)
{
    struct kv_view *view = driver_view(c->service->driver);
    struct access_principal who;

    return !auth_owns(c, session) &&
           !principal_find(view, session_key(view, session), &who);
}

bool auth_is_unauthenticated(const struct conn *c)
{
    struct node n;

    if (c->service->config->access != ACCESS_CLOSED || c->who.admin) return false;
    if (c->who.key != PRINCIPAL_ANYBODY) return false;
    return !node_read(driver_view(c->service->driver),
                      BYTES_LIT(ACCESS_USERS "/" PRINCIPAL_ANYBODY_NAME), &n);
}

const char *auth_why_unauthenticated(const struct conn *c)
{
    if (tls_accept_has_certificate(&c->tls_accept)) {
        return "the certificate matches no user: run `tidelock user add --cert` with a "
               "subject alternative name (SAN) from the certificate, not its common name "
               "(CN)";
    }
    return "authentication required: pass an access file (--access FILE or "
           "TIDELOCK_ACCESS); `tidelock user add` creates such a file";
}

static void end_deleted(struct service *s)
{
    struct access_principal who;

    LIST_EACH_SAFE(at, after, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (!conn_hears(c) || c->who.key < PRINCIPAL_KEYS_FIRST) continue;
        if (principal_find(driver_view(s->driver), c->who.key, &who)) continue;
        log_line(LOG_INFO, "clients",
                 "msg=\"closing a connection because its key was deleted\" user=%s",
                 c->who.name);
        conn_send_close_reason(
            c, "the key that this connection authenticated with was deleted");
    }
}

void auth_turn(struct service *s)
{
    struct node keys;

    const uint64_t changed =
        node_find(driver_view(s->driver), BYTES_LIT(ACCESS_KEYS), &keys) ? keys.pzxid : 0;

    if (changed == s->keys_changed) return;
    s->keys_changed = changed;
    end_deleted(s);
}
