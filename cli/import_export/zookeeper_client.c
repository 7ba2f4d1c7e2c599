#include "cli/import_export/zookeeper_client.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/sasl/sasl.h"

enum {
    SESSION_MS = 40000,
    SECRET_BYTES = 16,
    XID_EVENT = -1,
    CHANGED_BYTES_MAX = 256 << 20,
};

static bool fail(struct zookeeper_client *c, const char *why)
{
    snprintf(c->link.why, sizeof c->link.why, "%s", why);
    return false;
}

static bool reject(struct zookeeper_client *c, const char *why)
{
    c->rejected = true;
    return fail(c, why);
}

/* --- requests --- */

void zookeeper_client_send(struct zookeeper_client *c, int32_t op, struct bytes body)
{
    jute_put_int(&c->link.out, (int32_t) body.len + 8);
    /* All requests use the same ID, because responses arrive in order. */
    jute_put_int(&c->link.out, 1);
    jute_put_int(&c->link.out, op);
    buf_put_bytes_raw(&c->link.out, body);
}

void zookeeper_client_send_path(struct zookeeper_client *c, enum jute_op op,
                                struct bytes path)
{
    struct buf body = { 0 };

    jute_put_bytes(&body, path);
    jute_put_bool(&body, false); /* no watch */
    zookeeper_client_send(c, op, buf_bytes(&body));
    buf_fini(&body);
}

static bool take_event(struct zookeeper_client *c, struct reader *r)
{
    (void) read_raw(r, 8); /* type and state */
    const struct bytes path = jute_bytes(r);

    if (r->bad || path.len == 0 || memchr(path.ptr, '\0', path.len) != NULL) {
        return fail(c, "ZooKeeper sent a malformed event");
    }
    if (c->changed.len > CHANGED_BYTES_MAX) {
        return fail(c, "ZooKeeper's tree changes faster than it can be copied");
    }
    buf_put_bytes_raw(&c->changed, path);
    buf_put_u8(&c->changed, '\0');
    return true;
}

bool zookeeper_client_receive(struct zookeeper_client *c, int *error, struct reader *body)
{
    struct bytes message;

    while (zookeeper_link_receive(&c->link, &message)) {
        *body = reader_of(message);
        const int32_t xid = jute_int(body);
        const int64_t zxid = jute_long(body);

        *error = jute_int(body);
        if (body->bad) return fail(c, "the response is not a valid ZooKeeper message");
        if (xid == XID_EVENT) {
            if (!take_event(c, body)) return false;
            continue;
        }
        if (zxid > c->zxid) c->zxid = zxid;
        if (*error != JUTE_LOGIN_REQUIRED) return true;
        return reject(c,
                      "ZooKeeper requires a SASL login: set TIDELOCK_ZOOKEEPER_SASL to a "
                      "valid NAME:PASSWORD");
    }
    return false;
}

/* Sends a sync and then a read. ZooKeeper delivers all pending watch events before the
 * response to a read, but not necessarily before the response to a sync. */
bool zookeeper_client_sync(struct zookeeper_client *c)
{
    struct reader body;
    int error, ignored;

    zookeeper_client_send_path(c, JUTE_SYNC, BYTES_LIT("/"));
    zookeeper_client_send_path(c, JUTE_EXISTS, BYTES_LIT("/"));
    if (!zookeeper_client_receive(c, &error, &body)) return false;
    if (!zookeeper_client_receive(c, &ignored, &body)) return false;
    return error == JUTE_OK || fail(c, "ZooKeeper rejected a sync request");
}

/* --- logging in --- */

static bool open_session(struct zookeeper_client *c)
{
    static const uint8_t nothing[SECRET_BYTES];
    struct buf b = { 0 };
    struct bytes response;

    jute_put_int(&b, 0);
    jute_put_long(&b, c->zxid);
    jute_put_int(&b, SESSION_MS);
    jute_put_long(&b, 0);
    jute_put_bytes(&b, bytes_of(nothing, sizeof nothing));
    jute_put_bool(&b, false);
    jute_put_bytes(&c->link.out, buf_bytes(&b));
    buf_fini(&b);
    return zookeeper_link_receive(&c->link, &response);
}

static bool log_in_with_digest(struct zookeeper_client *c)
{
    const char *who = getenv("TIDELOCK_ZOOKEEPER_AUTH");
    struct buf body = { 0 };
    struct reader response;
    int error;

    if (who == NULL || *who == '\0') return true;
    jute_put_int(&body, 0);
    jute_put_bytes(&body, BYTES_LIT("digest"));
    jute_put_bytes(&body, bytes_str(who));
    zookeeper_client_send(c, JUTE_AUTH, buf_bytes(&body));
    buf_fini(&body);
    if (!zookeeper_client_receive(c, &error, &response)) return false;
    return error == JUTE_OK ||
           reject(c, "ZooKeeper rejected the credentials in TIDELOCK_ZOOKEEPER_AUTH");
}

static bool exchange_tokens(struct zookeeper_client *c, struct sasl *login)
{
    struct bytes in = BYTES_LIT("");

    for (;;) {
        struct buf token = { 0 }, body = { 0 };
        const enum sasl_status status = sasl_step(login, in, &token);
        struct reader response;
        int error;

        jute_put_bytes(&body, token.len > 0 ? buf_bytes(&token) : BYTES_LIT(""));
        if (status == SASL_CONTINUE) zookeeper_client_send(c, JUTE_SASL, buf_bytes(&body));
        buf_fini(&token);
        buf_fini(&body);
        if (status == SASL_DONE) return true;
        if (status == SASL_FAILED) break;
        if (!zookeeper_client_receive(c, &error, &response)) return false;
        in = jute_bytes(&response);
        if (error != JUTE_OK || in.len == 0) break;
    }
    return reject(c,
                  "the SASL login to ZooKeeper failed: check TIDELOCK_ZOOKEEPER_SASL, and "
                  "that the ensemble uses DIGEST-MD5");
}

static bool log_in_with_sasl(struct zookeeper_client *c)
{
    const char *who = getenv("TIDELOCK_ZOOKEEPER_SASL");

    if (who == NULL || *who == '\0') return true;
    const char *colon = strchr(who, ':');

    if (colon == NULL) return reject(c, "TIDELOCK_ZOOKEEPER_SASL must be NAME:PASSWORD");
    char *user = strndup(who, (size_t) (colon - who));
    struct sasl *login = sasl_client_new(user, colon + 1);
    const bool ok = login != NULL ? exchange_tokens(c, login)
                                  : reject(c, "the GNU SASL library lacks DIGEST-MD5");

    sasl_free(login);
    free(user);
    return ok;
}

/* --- connecting --- */

static bool try_server(struct zookeeper_client *c, const struct zookeeper_server *server,
                       struct tls_keys *keys)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    const int code = getaddrinfo(server->host, server->port, &hints, &found);
    bool ok = false;

    if (code != 0) {
        snprintf(c->link.why, sizeof c->link.why, "%s: %s", server->host,
                 gai_strerror(code));
        return false;
    }
    for (const struct addrinfo *at = found; at != NULL && !ok && !c->rejected;
         at = at->ai_next) {
        ok = zookeeper_link_open(&c->link, at, server->host, keys) && open_session(c) &&
             log_in_with_sasl(c) && log_in_with_digest(c) && zookeeper_client_sync(c);
        if (!ok) zookeeper_link_close(&c->link);
    }
    freeaddrinfo(found);
    return ok;
}

bool zookeeper_client_open(struct zookeeper_client *c,
                           const struct zookeeper_address *address, int64_t zxid)
{
    *c = (struct zookeeper_client){ .link.fd = -1, .zxid = zxid };
    for (size_t i = 0; i < address->count && !c->rejected; i++) {
        if (try_server(c, &address->servers[i], address->tls)) return true;
    }
    return false;
}

void zookeeper_client_close(struct zookeeper_client *c)
{
    zookeeper_client_send(c, JUTE_CLOSE_SESSION, (struct bytes){ 0 });
    zookeeper_link_close(&c->link);
    buf_fini(&c->changed);
}
