#include "core/server/clients/zookeeper/read_only.h"

#include "core/base/os_time.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/session/session.h"

enum {
    LEADERLESS_MS = 1000,
    /* The top byte of a local session's ID. The IDs of real sessions never get that high. */
    LOCAL_SESSION_TAG = 0x7e,
};

bool zk_is_leaderless(const struct service *s)
{
    return driver_age(s->driver).leaderless_ms > LEADERLESS_MS;
}

/* A server that has never applied anything would present an empty tree as the cluster's. */
bool zk_serves_read_only(const struct service *s)
{
    return s->config->zookeeper_read_only && zk_is_leaderless(s) &&
           !driver_is_new(s->driver) &&
           !driver_queries(s->driver)->machine->needs_migration;
}

static bool is_local(uint64_t session)
{
    return session >> 56 == LOCAL_SESSION_TAG;
}

/* A local session owns nothing, so its password protects nothing. */
static bool may_resume(const struct conn *c, uint64_t session, struct bytes password)
{
    struct session s;

    if (password.len != SESSION_SECRET_BYTES) return false;
    if (is_local(session)) return true;
    return session_read(driver_view(c->service->driver), session, &s) &&
           bytes_equal_secret(bytes_of(s.secret, sizeof s.secret), password) &&
           auth_owns(c, session);
}

bool zk_read_only_connect(struct job *j, uint64_t session, struct bytes password)
{
    struct zk_conn *own = zk_conn_of(j->conn);

    if (session == 0) {
        session = (uint64_t) LOCAL_SESSION_TAG << 56 | os_random() >> 8;
        memset(j->secret, 0, sizeof j->secret);
    } else if (may_resume(j->conn, session, password)) {
        memcpy(j->secret, password.ptr, sizeof j->secret);
    } else {
        return false;
    }
    own->read_only = true;
    own->session = session;
    j->class = JOB_LOCAL;
    return true;
}

bool zk_read_only_intercepts(struct job *j, int32_t type)
{
    switch (type) {
    case JUTE_CLOSE_SESSION:
        zk_refuse_ask(j, is_local(zk_conn_of(j->conn)->session) ? JUTE_OK : JUTE_READ_ONLY);
        j->ends = true;
        return true;
    case JUTE_CREATE:
    case JUTE_CREATE2:
    case JUTE_CREATE_CONTAINER:
    case JUTE_CREATE_TTL:
    case JUTE_DELETE:
    case JUTE_SET_DATA:
    case JUTE_SET_ACL:
    case JUTE_CHECK:
    case JUTE_MULTI:
    case JUTE_RECONFIG:
    case JUTE_SYNC:
        zk_refuse_ask(j, JUTE_READ_ONLY);
        return true;
    }
    return false;
}

void zk_read_only_sweep(struct conn *c)
{
    const uint64_t idle_ms = uv_now(c->service->loop) - c->heard_ms;

    if (!zk_is_leaderless(c->service) || idle_ms > zk_conn_of(c)->timeout_ms) conn_end(c);
}
