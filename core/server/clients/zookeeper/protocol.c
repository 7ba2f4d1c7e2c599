#include "core/server/clients/zookeeper/protocol.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/os_time.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/zookeeper/connect.h"
#include "core/server/clients/zookeeper/ensemble.h"
#include "core/server/clients/zookeeper/descendant_count.h"
#include "core/server/clients/zookeeper/large_listing.h"
#include "core/server/clients/zookeeper/watches.h"
#include "core/server/clients/zookeeper/reply_context.h"
#include "core/server/clients/zookeeper/read_only.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/server/clients/zookeeper/sasl_login.h"
#include "core/server/clients/zookeeper/four_letter.h"
#include "core/server/clients/zookeeper/writes.h"

enum { CONNECT_BYTES_MAX = 4096 }; /* of the first message, which normally has 45 bytes */

/* --- setup and cleanup --- */

static void open_all(struct service *s, void *own)
{
    struct zk_all *all = own;

    zk_sasl_reload(s, &all->sasl);
    all->seed = os_random();
    list_init(&all->listings);
    list_init(&all->counts);
}

static void close_all(void *own)
{
    zk_listings_clear(own);
    buf_fini(&((struct zk_all *) own)->identities);
    sasl_users_fini(&((struct zk_all *) own)->sasl.users);
    buf_fini(&((struct zk_all *) own)->config_node.data);
    buf_fini(&((struct zk_all *) own)->scratch);
    for (int i = 0; i < ZK_WORDS; i++) buf_fini(&((struct zk_all *) own)->replies[i].text);
}

static void close_conn(struct conn *c)
{
    zk_listings_forget(c);
    sasl_free(zk_conn_of(c)->login);
    zk_count_forget(c);
    buf_fini(&zk_conn_of(c)->logins);
    buf_fini(&zk_conn_of(c)->notes);
}

/* --- input --- */

static enum frame_result cut(struct conn *c, struct bytes in, size_t *len)
{
    struct reader r = reader_of(in);

    if (in.len < 4) return FRAME_INCOMPLETE;
    if (!c->greeted && !conn_must_encrypt(c) && zk_four_letter(c, in)) return FRAME_INVALID;
    const int32_t size = jute_int(&r);
    if (c->greeted && size > ZK_MESSAGE_BYTES_MAX)
        zk_log_limit(c, "the client's request is too large: split it into smaller requests",
                     ZK_MESSAGE_BYTES_MAX);
    if (size < ZK_HEAD_BYTES ||
        size > (c->greeted ? ZK_MESSAGE_BYTES_MAX : CONNECT_BYTES_MAX))
        return FRAME_INVALID;
    *len = 4 + (size_t) size;
    return in.len < *len ? FRAME_INCOMPLETE : FRAME_COMPLETE;
}

/* A ping is a header without a body. */
static bool is_renewal(struct bytes in)
{
    return bytes_begin_with(in, BYTES_LIT("\0\0\0\x08"));
}

static bool must_wait(struct conn *c, struct bytes frame)
{
    const struct bytes message = bytes_of(frame.ptr + 4, frame.len - 4);

    return c->greeted && (zk_listing_waits(c, message) || zk_count_waits(c, message));
}

static void ask(struct job *j, int32_t type, struct bytes body)
{
    if (!zk_sasl_admits(j->conn, type)) {
        zk_refuse_ask(j, JUTE_LOGIN_REQUIRED);
        return;
    }
    if (zk_conn_of(j->conn)->read_only && zk_read_only_intercepts(j, type)) return;
    switch (type) {
    case JUTE_CREATE:
    case JUTE_CREATE2:
    case JUTE_CREATE_CONTAINER:
    case JUTE_CREATE_TTL:
    case JUTE_DELETE:
    case JUTE_SET_DATA:
    case JUTE_SET_ACL:
    case JUTE_CHECK:
        zk_write_ask(j, type, body);
        break;
    case JUTE_MULTI:
        zk_multi_ask(j, body);
        break;
    case JUTE_CLOSE_SESSION:
        j->method = (uint32_t) type;
        job_build_close(j, zk_conn_of(j->conn)->session);
        break;
    default:
        if (jute_knows(type)) {
            zk_read_ask(j, type, body);
        } else {
            zk_refuse_ask(j, JUTE_UNIMPLEMENTED);
        }
    }
}

static void ask_guarded(struct job *j, int32_t type, struct bytes body)
{
    struct quarantine *q = driver_quarantine(j->conn->service->driver);
    struct guarded_work work = { .stage = "message",
                                 .operation = bytes_of(&type, sizeof type),
                                 .content = body,
                                 .by = j->conn->who.key };

    if (!quarantine_enter(q, &work)) {
        zk_refuse_ask(j, JUTE_SYSTEM_ERROR);
        return;
    }
    ask(j, type, body);
    quarantine_leave(q, &work);
}

static bool take(struct conn *c, struct bytes message)
{
    struct zk_conn *own = zk_conn_of(c);
    struct reader r = reader_of(bytes_of(message.ptr + 4, message.len - 4));

    own->received++;
    ((struct zk_all *) c->all)->received++;
    if (!c->greeted) return zk_connect_request(c, bytes_of(r.at, reader_left(&r)));
    zk_note_message(c);
    struct job *j = dispatch_job(c);
    if (j == NULL) return false;
    j->id = (uint32_t) jute_int(&r);
    const int32_t type = jute_int(&r);
    /* Hold back later requests until a login finishes, because writes carry the client's
     * identities. */
    c->one_by_one = type == JUTE_AUTH || type == JUTE_SASL;
    zk_received(j, type);
    j->is_heartbeat = type == JUTE_PING;
    ask_guarded(j, type, bytes_of(r.at, reader_left(&r)));
    dispatch_request(j, 0, NULL);
    return true;
}

/* --- output --- */

static void refuse(struct buf *out, struct job *j, int code, const char *why)
{
    struct zk_reply_context note;
    struct reader items;

    (void) why;
    if (j->method == ZK_CONNECT) {
        zk_connect_rejected(out, j, code);
        return;
    }
    (void) zk_reply_context_take(j->conn, j->number, &note, &items);
    j->ends = zk_error_of(code) == 0;
    if (!j->ends) zk_reply(out, j, 0, zk_error_of(code));
}

static bool waits_for_migration(const struct result *r)
{
    static const char text[] = "is being migrated";

    return r->code == ERR_BUSY && r->message.len > 0 &&
           memmem(r->message.ptr, r->message.len, text, strlen(text)) != NULL;
}

/* Closing the connection would not help. Curator takes OperationTimeout for a lost connection,
 * and then gives up its session and its locks. */
static void fail_for_migration(struct buf *out, struct job *j)
{
    struct zk_reply_context note;
    struct reader items;

    (void) zk_reply_context_take(j->conn, j->number, &note, &items);
    zk_reply(out, j, 0, JUTE_SYSTEM_ERROR);
}

static void result(struct buf *out, struct job *j, const struct result *r)
{
    if (j->method == ZK_CONNECT) {
        zk_connect_opened(out, j, r);
    } else if (r->code == ERR_BUSY &&
               bytes_begin_with(r->message, BYTES_LIT("busy: limit "))) {
        /* Send an error and keep the connection, because reconnecting does not lift the
         * limit. */
        refuse(out, j, ERR_OVER_QUOTA, NULL);
    } else if (waits_for_migration(r)) {
        fail_for_migration(out, j);
    } else if (zk_write_has_no_reply(r)) {
        j->ends = true;
    } else if (j->method == JUTE_MULTI) {
        zk_multi_written(out, j, r);
    } else if (j->method == (uint32_t) JUTE_CLOSE_SESSION) {
        zk_reply(out, j, r->zxid, JUTE_OK);
        j->ends = true;
    } else {
        zk_written(out, j, r);
    }
}

static void follow_txn(struct service *s, void *all, const struct txn *t)
{
    (void) s;
    zk_counts_follow(all, t->ops);
    zk_listings_follow(all, t->ops);
}

static void lagged(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count)
{
    (void) zxid;
    (void) ids;
    (void) count;
    conn_end(c); /* the client reconnects and sets its watches again */
}

static void moved(struct conn *c, uint64_t session)
{
    (void) session;
    conn_end(c);
}

static void turn(struct service *s, void *all)
{
    zk_config_node_refresh(s, all);
    zk_listings_turn(s, all);
}

/* Before each message, kazoo waits for its socket to be readable, even if it has decrypted that message
 * already. A last record keeps the socket readable until the last message. The text of a four-letter
 * command reads as one long message, and stays whole. */
static bool has_several_messages(struct bytes output)
{
    struct reader r = reader_of(output);

    return (uint32_t) jute_int(&r) + sizeof(int32_t) < output.len;
}

const struct client_protocol ZOOKEEPER_PROTOCOL = {
    .name = "zookeeper",
    .in_order = true,
    .allows_tls_1_2 = true, /* Java clients up to 3.8 use TLS 1.2 by default. */
    .greet_first = "no connect request was received",
    .conn_bytes = sizeof(struct zk_conn),
    .service_bytes = sizeof(struct zk_all),
    .open = open_all,
    .close = close_all,
    .conn_close = close_conn,
    .turn = turn,
    .sweep = zk_look_after,
    .txn = follow_txn,
    .needs_last_record = has_several_messages,
    .cut = cut,
    .must_wait = must_wait,
    .is_renewal = is_renewal,
    .take = take,
    .refuse = refuse,
    .result = result,
    .read = zk_read,
    .reads = zk_will_read,
    .events = zk_events,
    .lagged = lagged,
    .moved = moved,
    .ended = moved, /* the client reconnects and learns that its session has expired */
};
