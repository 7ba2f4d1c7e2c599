#include "core/server/clients/zookeeper/connect.h"

#include <time.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/zookeeper/large_listing.h"
#include "core/server/clients/zookeeper/read_only.h"
#include "core/server/setup/lineage.h"
#include "core/session/session.h"

enum {
    CONNECT_BYTES_MIN = 28,  /* the size of a connect request with a null password */
    REFUSED_LINE_MS = 10000, /* the minimum time between log lines about rejected clients */
};

/* --- the request --- */

static uint64_t timeout_of(const struct config *config, int64_t asked)
{
    if (asked < config->zookeeper_timeout_min_ms) return config->zookeeper_timeout_min_ms;
    if (asked > config->zookeeper_timeout_max_ms) return config->zookeeper_timeout_max_ms;
    return (uint64_t) asked;
}

/* Returns true if the client must use TLS but does not. The protocol has no error for this,
 * so the server logs a warning. */
static bool is_too_plain(const struct conn *c)
{
    struct zk_all *all = c->all;
    const uint64_t now_ms = uv_now(c->service->loop);

    if (!conn_must_encrypt(c)) return false;
    if (all->refused_ms == 0 || now_ms - all->refused_ms >= REFUSED_LINE_MS) {
        all->refused_ms = now_ms;
        log_line(LOG_WARN, "clients",
                 "msg=\"a ZooKeeper client without TLS was refused: enable TLS in the "
                 "client, or set access = permissive\"");
    }
    return true;
}

/* Returns true if the client has seen a higher zxid than this server, and would therefore
 * read older data here. The protocol has no error for this, so the server logs a
 * warning. */
static bool is_ahead(const struct conn *c, uint64_t seen)
{
    struct zk_all *all = c->all;
    const uint64_t now_ms = uv_now(c->service->loop),
                   zxid = driver_zxid(c->service->driver);

    if ((int64_t) seen <= 0 || seen <= zxid) return false;
    if (all->ahead_ms == 0 || now_ms - all->ahead_ms >= REFUSED_LINE_MS) {
        all->ahead_ms = now_ms;
        log_line(LOG_WARN, "clients",
                 "msg=\"rejected a ZooKeeper client that has seen a higher zxid than this "
                 "server\" text=\"the client may have used another cluster before, or this "
                 "cluster may have been restored from a backup. In either case, restart "
                 "the client\" client_zxid=0x%llx server_zxid=0x%llx",
                 (unsigned long long) seen, (unsigned long long) zxid);
    }
    return true;
}

static uint64_t lineage_of(const struct conn *c)
{
    return driver_queries(c->service->driver)->machine->level.founding;
}

/* Reporting such a session as expired would make its client open a new one here. */
static bool is_foreign(const struct conn *c, struct bytes password)
{
    struct zk_all *all = c->all;
    const uint64_t now_ms = uv_now(c->service->loop);

    if (password.len != SESSION_SECRET_BYTES) return false;
    if (!lineage_is_foreign_password(lineage_of(c), password.ptr)) return false;
    if (all->ahead_ms == 0 || now_ms - all->ahead_ms >= REFUSED_LINE_MS) {
        all->ahead_ms = now_ms;
        log_line(
            LOG_WARN, "clients",
            "msg=\"rejected a ZooKeeper client whose session is from another cluster\" "
            "text=\"if the cluster was replaced on purpose, restart the client\"");
    }
    return true;
}

/* An unauthenticated client gets no session. The protocol has no error that explains why,
 * so the server logs a warning. */
static void log_if_unauthenticated(const struct conn *c)
{
    struct zk_all *all = c->all;
    const uint64_t now_ms = uv_now(c->service->loop);

    if (!auth_is_unauthenticated(c)) return;
    if (all->anonymous_ms != 0 && now_ms - all->anonymous_ms < REFUSED_LINE_MS) return;
    all->anonymous_ms = now_ms;
    log_line(LOG_WARN, "clients",
             "msg=\"rejected an unauthenticated ZooKeeper client\" text=\"the client's "
             "certificate is missing or matches no user. Give the client a valid "
             "certificate. To admit clients without one, run `tidelock user allow anybody "
             "PERMISSIONS PATH`\"");
}

bool zk_connect_request(struct conn *c, struct bytes message)
{
    struct zk_conn *own = zk_conn_of(c);
    struct reader r = reader_of(message);

    if (message.len < CONNECT_BYTES_MIN || is_too_plain(c)) return false;
    (void) jute_int(&r); /* the protocol version, which is ignored */
    const uint64_t seen = (uint64_t) jute_long(&r);
    const int32_t timeout = jute_int(&r);
    const uint64_t session = (uint64_t) jute_long(&r);
    const struct bytes password = jute_bytes(&r);
    if (r.bad) return false;
    own->timeout_ms = timeout_of(c->service->config, timeout);
    /* Older clients do not send the read-only flag, and must not get it in the response. */
    own->tells_read_only = reader_left(&r) > 0;
    const bool read_only = read_u8(&r) != 0 && zk_serves_read_only(c->service);
    if ((session != 0 && is_foreign(c, password)) || is_ahead(c, seen)) return false;
    const char *why;
    if (auth_hello(c, (struct bytes){ 0 }, &why) != 0) return false;
    log_if_unauthenticated(c);
    struct job *j = dispatch_job(c);
    if (j == NULL) return false;
    j->method = ZK_CONNECT;
    c->one_by_one = true; /* later requests wait for the session */
    if (read_only) {
        dispatch_request(j, zk_read_only_connect(j, session, password) ? 0 : ERR_NO_QUORUM,
                         NULL);
        return true;
    }
    if (session == 0) {
        job_build_marked_open(j, own->timeout_ms, lineage_of(c));
    } else if (password.len == SESSION_SECRET_BYTES) {
        job_build_attach(j, session, password);
    }
    dispatch_request(j, j->kind == JOB_PLAIN ? ERR_BAD_SECRET : 0, NULL);
    return true;
}

/* --- fencing a session's earlier connections --- */

/* A connection's epoch is the session's sequence number plus 1. */
void zk_fence_request(struct conn *c, struct request *r)
{
    const struct zk_conn *own = zk_conn_of(c);

    r->fence = (struct request_fence){ .session = own->session, .epoch = own->seq + 1 };
}

/* Creates the job that starts a new epoch for a resumed session. The new job runs after
 * `attach`, and takes over the sending of the connect response. */
static void start_epoch(struct job *attach)
{
    const struct request_fence resume = { .session = attach->renew, .epoch = FENCE_RESUME };
    struct job *j = dispatch_job(attach->conn);

    if (j == NULL) {
        attach->ends = true;
        return;
    }
    job_build_write(j, &(struct request){ .kind = REQUEST_WRITE, .fence = resume });
    j->method = ZK_CONNECT;
    j->session = resume.session;
    j->express = j->is_heartbeat = true;
    memcpy(j->secret, attach->secret, sizeof j->secret);
    dispatch_request(j, 0, NULL);
}

/* --- the response --- */

static void answer(struct buf *out, const struct job *j, uint64_t timeout_ms,
                   uint64_t session)
{
    static const uint8_t nothing[SESSION_SECRET_BYTES];
    const struct zk_conn *own = zk_conn_of(j->conn);
    const uint8_t *secret = session == 0 ? nothing : j->secret;
    const size_t begun = out->len;

    jute_put_int(out, 0);
    jute_put_int(out, 0); /* the protocol's version */
    jute_put_int(out, (int32_t) timeout_ms);
    jute_put_long(out, (int64_t) session);
    jute_put_bytes(out, bytes_of(secret, sizeof j->secret));
    if (own->tells_read_only) jute_put_bool(out, own->read_only);
    jute_set_int(out, begun, (int32_t) (out->len - begun - 4));
}

static void begin(struct buf *out, struct job *j, uint64_t session)
{
    struct zk_conn *own = zk_conn_of(j->conn);

    own->session = session;
    own->since_ms = (uint64_t) time(NULL) * 1000;
    j->conn->one_by_one = false;
    answer(out, j, own->timeout_ms, session);
}

void zk_connect_opened(struct buf *out, struct job *j, const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part;

    if (r->code != 0 || result_part_next(&parts, &part) != 0) {
        zk_connect_rejected(out, j, r->code);
    } else if (j->kind == JOB_OPENS) {
        begin(out, j, part.id);
    } else {
        zk_conn_of(j->conn)->seq = part.id - 1;
        begin(out, j, j->session);
    }
}

void zk_connect_rejected(struct buf *out, struct job *j, int code)
{
    if (code == ERR_BAD_SECRET || code == ERR_SESSION_EXPIRED) answer(out, j, 0, 0);
    j->ends = true;
}

int zk_connect_attached(struct buf *out, struct job *j)
{
    struct zk_conn *own = zk_conn_of(j->conn);
    struct session s;
    int code = 0;

    if (own->read_only) {
        begin(out, j, own->session);
        return 0;
    }
    if (!session_read(driver_view(j->conn->service->driver), j->renew, &s)) {
        code = ERR_SESSION_EXPIRED;
    } else if (!bytes_equal_secret(bytes_of(s.secret, sizeof s.secret),
                                   bytes_of(j->secret, sizeof j->secret))) {
        code = ERR_BAD_SECRET;
    }
    if (code != 0) {
        zk_connect_rejected(out, j, code);
        return code;
    }
    own->seq = s.last;
    /* Report at most the session's original timeout, because resuming does not extend it. */
    if (s.timeout_ms < own->timeout_ms) own->timeout_ms = s.timeout_ms;
    start_epoch(j);
    return 0;
}

/* --- renewals --- */

/* Removes the pings from the connection's input, and answers them. Clients match these replies by
 * their xid, and not by their order. */
static void answer_pings(struct conn *c)
{
    struct reader r = reader_of(buf_bytes(&c->in));
    size_t kept = 0, used = 0;

    for (struct bytes m = jute_bytes(&r); !r.bad && m.len >= ZK_HEAD_BYTES;
         m = jute_bytes(&r)) {
        struct reader type = reader_of(bytes_of(m.ptr + 4, 4));
        const size_t len = 4 + m.len;

        if (m.len == ZK_HEAD_BYTES && jute_int(&type) == JUTE_PING) {
            zk_conn_of(c)->received++;
            ((struct zk_all *) c->all)->received++;
            zk_reply_to_ping(c);
        } else {
            if (kept < used) memmove(c->in.ptr + kept, c->in.ptr + used, len);
            kept += len;
        }
        used += len;
    }
    if (kept < used) memmove(c->in.ptr + kept, c->in.ptr + used, c->in.len - used);
    c->in.len -= used - kept;
}

/* A listing or a count can take longer than a session's timeout. Only new input shows that the client
 * is alive. Replies keep their order for the first second. */
static void look_behind_held_request(struct conn *c)
{
    struct zk_conn *own = zk_conn_of(c);

    own->spoke |= c->in.len != own->held_len;
    if (own->held_len > 0 && c->jobs == 0 && c->in.len <= CONN_HELD_BYTES_MAX)
        answer_pings(c);
    own->held_len = c->in.len;
}

/* Requests that wait for events can fill the connection's limits, and its pings then stay unread. The
 * client shows that it is alive by reading its events. */
static bool is_catching_up_unheard(const struct conn *c)
{
    return c->is_behind && !c->reading && c->moved_ms == uv_now(c->service->loop);
}

/* Does not wait for the result of a renewal. If the session has expired, a later call finds
 * it missing from the applied state and closes the connection. */
void zk_look_after(struct conn *c)
{
    struct zk_conn *own = zk_conn_of(c);
    struct driver *d = c->service->driver;
    struct session s;

    if (own->session == 0) return;
    own->looked_ms = uv_now(c->service->loop);
    if (c->is_held) look_behind_held_request(c);
    own->spoke |= is_catching_up_unheard(c);
    if (own->read_only) {
        zk_read_only_sweep(c);
    } else if (zk_is_leaderless(c->service)) {
        conn_end(c);
    } else if (!session_read(driver_view(d), own->session, &s)) {
        /* If the client is closing the session, keep the connection for the response, which
         * is sent only after the last ephemeral node is deleted. */
        if (!attached_is_closing(c, own->session)) conn_end(c);
    } else if (own->spoke) {
        own->spoke = driver_read(d, 0, own->session) != 0;
    }
}

/* The sweep normally renews the sessions together. It is late if a busy server has many connections. */
void zk_note_message(struct conn *c)
{
    enum { SWEEP_LATE_MS = 1250 };
    struct zk_conn *own = zk_conn_of(c);
    const uint64_t now_ms = uv_now(c->service->loop);

    own->spoke = true;
    own->held_len = 0;
    if (now_ms - own->looked_ms < SWEEP_LATE_MS || own->session == 0 || own->read_only)
        return;
    own->looked_ms = now_ms;
    own->spoke = driver_read(c->service->driver, 0, own->session) != 0;
}
