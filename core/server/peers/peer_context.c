#include "core/server/peers/peer_context.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>

#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/log.h"
#include "core/server/net/counters.h"
#include "core/server/setup/markers.h"

enum { COMPLAIN_EVERY_MS = 10000, UNANSWERED_MS = 1000, LASTING_GAP_MS = 1000 };

void peer_read_buffer(struct peer_context *c, uv_buf_t *buf)
{
    counter_note_input();
    *buf = uv_buf_init((char *) c->read_buffer, PEER_READ_BYTES);
}

void peer_tcp_tune(uv_tcp_t *tcp)
{
    unsigned unanswered_ms = UNANSWERED_MS;
    uv_os_fd_t fd;

    /* None of these can fail on a connected socket in a way that harms more than delay. */
    (void) uv_tcp_nodelay(tcp, 1);
    (void) uv_tcp_keepalive(tcp, 1, 1);
    if (uv_fileno((const uv_handle_t *) tcp, &fd) != 0) return;
    (void) setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unanswered_ms,
                      sizeof unanswered_ms);
}

void peer_hello_put(const struct peer_context *c, uint32_t to, struct buf *out)
{
    /* Without this server's cluster ID, the other initial members cannot bootstrap either. */
    const uint64_t proposed = c->identity->emptied ? 0 : identity_founding(c->identity);
    const bool is_reserved = to >= 1 && to <= NODES_MAX && (c->reserved & node_bit(to)) != 0;
    const struct wire_hello hello = { .cluster = c->cluster,
                                      .incarnation = c->identity->incarnation,
                                      .founding = c->identity->joined
                                                      ? c->identity->founding
                                                      : proposed,
                                      .number = is_reserved ? 0 : c->number,
                                      .joined = c->identity->joined,
                                      .level_newest = LEVEL_NEWEST,
                                      .from = c->self,
                                      .to = to,
                                      .claim = c->claim,
                                      .client = bytes_str(c->client) };

    wire_hello_put(out, &hello);
}

static bool is_time(const struct peer_context *c, uint64_t *last_ms)
{
    uint64_t now_ms = uv_now(c->loop);

    if (*last_ms != 0 && now_ms - *last_ms < COMPLAIN_EVERY_MS) return false;
    *last_ms = now_ms;
    return true;
}

void peer_complain(struct peer_context *c, const char *who, int code)
{
    if (code == ERR_BUSY) return; /* it asks again, and nothing is wrong */
    if (!is_time(c, &c->complained_ms)) return;
    if (code == ERR_WRONG_CLUSTER) { /* the handshake has only a hash of the peer's settings */
        log_line(LOG_WARN, "peers",
                 "msg=\"peer refused\" peer=%s why=%s text=\"this server and the peer belong "
                 "to different clusters. This server's cluster name is %s. At the first "
                 "start, `cluster` and `members` must be identical on all servers\"",
                 who, error_name(code), c->identity->config->cluster);
        return;
    }
    log_line(LOG_WARN, "peers", "msg=\"peer refused\" peer=%s why=%s text=\"%s\"", who,
             error_name(code), error_text(code));
}

void peer_complain_stranger(struct peer_context *c, uint32_t node, int code)
{
    bool removed = code == ERR_NO_MEMBER;

    if (!is_time(c, &c->forgetful_ms)) return;
    log_line(LOG_ERROR, "peers",
             removed ? "msg=\"peer refused\" node=%u why=%s text=\"server %u tried to "
                       "connect, but is not a member of this cluster. If that server is no "
                       "longer needed, stop it. " PEER_COMES_BACK "\""
                     : "msg=\"peer refused\" node=%u why=%s text=\"server %u cannot safely "
                       "vote, because it restarted with a different data directory, or "
                       "with an old copy of its own. " PEER_STRANGER_ADVICE "\"",
             (unsigned) node, error_name(code), (unsigned) node);
}

void peer_complain_level(struct peer_context *c, const struct wire_hello *theirs)
{
    if (!is_time(c, &c->older_ms)) return;
    log_line(
        LOG_ERROR, "peers",
        "msg=\"peer refused\" node=%u why=%s text=\"server %u runs a version that is too "
        "old to work with this server (its newest format level is %u): upgrade it to the "
        "same Tidelock version as this server\"",
        (unsigned) theirs->from, error_name(ERR_OTHER_LEVEL), (unsigned) theirs->from,
        (unsigned) theirs->level_newest);
}

void peer_complain_tls(struct peer_context *c, const char *who, const char *why)
{
    if (!is_time(c, &c->tls_ms)) return;
    log_line(LOG_ERROR, "peers",
             "msg=\"TLS with another server failed\" peer=%s text=\"%s\"", who, why);
}

bool peer_takes_plain(const struct peer_context *c)
{
    return c->keyring == NULL || c->keyring->config.takes_plain;
}

uint64_t peer_lasts_ms(struct peer_lasting *l, uint64_t now_ms)
{
    if (l->last_ms == 0 || now_ms - l->last_ms > LASTING_GAP_MS) l->since_ms = now_ms;
    l->last_ms = now_ms;
    return now_ms - l->since_ms;
}

void peer_complain_twin(struct peer_context *c, uint32_t node)
{
    if (peer_lasts_ms(&c->twin, uv_now(c->loop)) < LASTING_GAP_MS) return;
    if (!is_time(c, &c->twin_ms)) return;
    log_line(LOG_ERROR, "peers",
             "msg=\"peer refused\" node=%u why=%s text=\"two processes are running as "
             "server %u, because its data directory was copied: stop one of them\"",
             (unsigned) node, error_name(ERR_IN_USE), (unsigned) node);
}

void peer_complain_founded(struct peer_context *c, uint32_t node)
{
    if (!is_time(c, &c->forgetful_ms)) return;
    log_line(LOG_ERROR, "peers",
             "msg=\"cannot bootstrap the cluster\" node=%u text=\"this server is trying to "
             "create a new cluster, but server %u already belongs to an existing one. To "
             "join the existing cluster, start this server with --bootstrap auto or --join "
             "HOST:PORT. To create the new cluster anyway, empty the other server's data "
             "directory\"",
             (unsigned) node, (unsigned) node);
}

void peer_complain_claimed(struct peer_context *c, const struct wire_hello *theirs)
{
    if (!is_time(c, &c->forgetful_ms)) return;
    log_line(LOG_ERROR, "peers",
             "msg=\"cannot bootstrap the cluster\" node=%u text=\"this server is trying to "
             "create a new cluster, but its address belongs to the cluster of server %u. To "
             "join that cluster, start this server with --bootstrap auto or --join %.*s. To "
             "create the new cluster anyway, stop that server or pass --force-new-cluster\"",
             (unsigned) theirs->from, (unsigned) theirs->from, (int) theirs->client.len,
             theirs->client.len > 0 ? (const char *) theirs->client.ptr : "");
}

/* A survivor of its cluster went on without it (recover.h). Who joined since knows only the
 * first founding, by the state. */
static bool is_superseded(const struct peer_context *c, uint64_t founding)
{
    if (c->identity->unconfirmed) return false; /* the old cluster may be the one to keep */
    return identity_outlives(c->identity, founding) ||
           (founding == c->lineage && founding != c->identity->founding);
}

static void complain_superseded(struct peer_context *c, uint32_t node)
{
    if (!is_time(c, &c->superseded_ms)) return;
    log_line(LOG_ERROR, "peers",
             "msg=\"peer refused\" node=%u why=%s text=\"server %u has obsolete data, "
             "because the cluster was restored or recovered without it. Stop that "
             "server. " MARKER_OBSOLETE_ADVICE "\"",
             (unsigned) node, error_name(ERR_WRONG_CLUSTER), (unsigned) node);
}

static void peer_complain_plain(struct peer_context *c, uint32_t node)
{
    char who[32];

    snprintf(who, sizeof who, "node-%u", (unsigned) node);
    peer_complain_tls(
        c, who,
        "the other server connected without TLS, but this server requires TLS: configure "
        "`tls` on the other server too. Unencrypted connections are accepted only with "
        "`access = permissive`");
}

int peer_refusal(struct peer_context *c, const struct wire_hello *theirs, int code,
                 uint32_t *number)
{
    *number = c->number;
    switch (code) {
    case ERR_OTHER_LEVEL:
        peer_complain_level(c, theirs);
        *number = c->identity->level;
        return ERR_OTHER_VERSION;
    case ERR_IN_USE:
        peer_complain_twin(c, theirs->from);
        return code;
    case ERR_TLS_REQUIRED:
        *number = 0;
        peer_complain_plain(c, theirs->from);
        return code;
    case ERR_OTHER_DATA:
    case ERR_NO_MEMBER:
        peer_complain_stranger(c, theirs->from, code);
        return code;
    }
    if (code == ERR_WRONG_CLUSTER && theirs->joined && is_superseded(c, theirs->founding)) {
        complain_superseded(c, theirs->from);
        *number = (uint32_t) theirs->founding; /* so that it knows itself to be meant */
        return code;
    }
    peer_complain(c, "unknown", code);
    return code == ERR_WRONG_CLUSTER && !theirs->joined ? code : 0;
}
