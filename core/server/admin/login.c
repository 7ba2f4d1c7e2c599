#include "core/server/admin/login.h"

#include "core/access/suspension.h"
#include "core/machine/query.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/authenticate.h"
#include "core/tree/acl_access.h"

enum { BAD_KEY_AUDIT_MS = 1000 };

static struct login reject(int status, const char *why)
{
    return (struct login){ .status = status, .why = why };
}

static struct login authenticate(const struct http_conn *v, const struct http_request *r)
{
    struct kv_view *view = driver_view(v->admin->driver);
    struct login l = { .status = 200 };
    uint8_t decoded[HTTP_SECRET_BYTES_MAX];
    const struct bytes key = http_secret(r, decoded);
    const uint64_t number = auth_identify(view, &v->stream, &v->tls, key);

    explicit_bzero(decoded, sizeof decoded);
    if (suspension_covers(view, number))
        return reject(401, SUSPENSION_TEXT ": " SUSPENSION_ADVICE);
    if (number != PRINCIPAL_ANYBODY && principal_find(view, number, &l.who)) return l;
    return reject(401, key.ptr != NULL
                           ? "the access key is unknown, has expired or was deleted"
                           : "this server requires authentication: send the key from your "
                             "access file as `Authorization: Bearer KEY`");
}

static struct login identify(const struct http_conn *v, const struct http_request *r)
{
    if (v->admin->config->access != ACCESS_CLOSED) {
        return (struct login){ .status = 200,
                               .who = { .key = PRINCIPAL_UNCHECKED, .admin = true } };
    }
    if (!v->near && tls_accept_is_plain(&v->tls)) {
        return reject(403,
                      "signing in over plain HTTP would expose your access key: use "
                      "https:// on this port, or connect through an SSH tunnel (ssh -L)");
    }
    return authenticate(v, r);
}

struct login login_check(const struct http_conn *v, const struct http_request *r)
{
    if (v->near || v->admin->config->admin_inside_all) return identify(v, r);
    return reject(403, "this page is available only from the server's own machine: "
                       "connect through an SSH tunnel (ssh -L), or set admin-ui = all");
}

struct login login_check_optional(const struct http_conn *v, const struct http_request *r)
{
    const struct login l = identify(v, r);

    if (l.status == 200 || r->authorization.ptr != NULL) return l;
    return (struct login){ .status = 200, .who = { .key = PRINCIPAL_ANYBODY } };
}

/* If only one of the two servers were closed, the other would show its users everything. */
struct login login_of_peer(const struct admin *a, uint64_t key)
{
    struct login l = { .status = 200,
                       .who = { .key = PRINCIPAL_UNCHECKED, .admin = true } };

    if ((a->config->access == ACCESS_CLOSED) == (key == PRINCIPAL_UNCHECKED)) {
        return reject(503,
                      "only the leader has this data, and its `access` setting differs "
                      "from this server's");
    }
    if (key == PRINCIPAL_UNCHECKED || principal_find(driver_view(a->driver), key, &l.who))
        return l;
    return reject(401, "the access key is unknown, has expired or was deleted");
}

void login_audit(struct http_conn *v, const struct http_request *r, const struct login *l)
{
    struct admin *a = v->admin;

    if (l->status == 200 && l->who.key != v->audited_key) {
        v->audited_key = l->who.key;
        audit_log_page_login(a->service, l->who.key, &v->stream);
    } else if (l->status == 401 && r->authorization.ptr != NULL &&
               uv_now(a->loop) - a->bad_key_ms >= BAD_KEY_AUDIT_MS) {
        a->bad_key_ms = uv_now(a->loop);
        audit_log_page_login(a->service, PRINCIPAL_ANYBODY, &v->stream);
    }
}

/* NULL: everything is allowed. */
static const struct permission_request *rules_of(const struct admin *a,
                                                 const struct login *l)
{
    if (l->who.admin) return NULL;
    return queries_ask(driver_queries(a->driver), l->who.key, (struct bytes){ 0 });
}

bool login_may_monitor(const struct admin *a, const struct login *l)
{
    if (l->who.admin) return true;
    struct queries *q = driver_queries(a->driver);

    return permissions_grant(&q->permissions, q->machine->tally.access_zxid, l->who.key,
                             CLUSTER_MONITOR);
}

bool login_may_read(const struct admin *a, const struct login *l, struct bytes path)
{
    const struct permission_request *who = rules_of(a, l);

    return who == NULL || who->may(who, PERMISSION_READ, path);
}

bool login_passes_acl(const struct admin *a, const struct login *l, struct bytes path,
                      struct bytes acl)
{
    const struct acl_subject subject = { rules_of(a, l),
                                         l->who.key == PRINCIPAL_UNCHECKED };
    uint64_t steps = 0;

    return acl_admits(subject, path, acl, ACL_READ, &steps);
}

struct recipe_viewer login_viewer(const struct admin *a, const struct login *l)
{
    struct queries *q = driver_queries(a->driver);

    return viewer_of(&q->permissions, q->machine->tally.access_zxid, l->who.key);
}
