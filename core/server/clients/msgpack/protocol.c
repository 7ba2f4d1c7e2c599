#include "core/server/clients/msgpack/protocol.h"

#include <stdio.h>
#include <sys/mman.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/msgpack/answers.h"
#include "core/server/clients/msgpack/certificates.h"
#include "core/server/clients/msgpack/clients.h"
#include "core/server/clients/msgpack/cluster_init.h"
#include "core/server/clients/msgpack/grants.h"
#include "core/server/clients/msgpack/hello.h"
#include "core/server/clients/msgpack/inspect.h"
#include "core/server/clients/msgpack/locks.h"
#include "core/server/clients/msgpack/mirrors.h"
#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/clients/msgpack/notifications.h"
#include "core/server/clients/msgpack/oversized.h"
#include "core/server/clients/msgpack/users.h"
#include "core/server/clients/msgpack/traffic.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/early_error.h"
#include "core/server/clients/watches.h"
#include "core/server/clients/user_load.h"

enum {
    ZONE_BYTES = 16 << 10,
    HUGE_PAGE_BYTES = 2 << 20,
};

/* --- setup and cleanup --- */

static void open_all(struct service *s, void *own)
{
    struct msgpack_all *all = own;

    (void) s;
    CHECK(msgpack_zone_init(&all->zone, ZONE_BYTES));
}

static void close_all(void *own)
{
    struct msgpack_all *all = own;

    requests_fini(&all->requests);
    msgpack_zone_destroy(&all->zone);
    buf_fini(&all->scratch);
    backups_fini(&all->backups);
}

static void turn(struct service *s, void *own)
{
    struct msgpack_all *all = own;

    greet_turn(s, all);
    backups_turn(s, &all->backups);
}

static void open_conn(struct conn *c)
{
    rpc_scan_init(&msgpack_conn_of(c)->scan);
}

/* --- framing --- */

/* Reads the msgid from the start of an incomplete request. */
static bool msgid_peek(struct bytes in, uint32_t *msgid)
{
    /* A request starts as an array of four elements whose first element is 0. */
    static const uint8_t request[] = { 0x94, 0x00 };
    msgpack_unpacked id;
    size_t at = 0;

    if (in.len < 8 || memcmp(in.ptr, request, sizeof request) != 0) return false;
    struct bytes rest = bytes_of(in.ptr + sizeof request, in.len - sizeof request);
    if (rest.ptr[0] > 0x7f && (rest.ptr[0] < 0xcc || rest.ptr[0] > 0xce)) return false;
    msgpack_unpacked_init(&id);
    bool found = msgpack_unpack_next(&id, (const char *) rest.ptr, rest.len, &at) ==
                 MSGPACK_UNPACK_SUCCESS;
    if (found) *msgid = (uint32_t) id.data.via.u64;
    msgpack_unpacked_destroy(&id);
    return found;
}

static const char *why_malformed(struct bytes in)
{
    struct rpc_scan scan;
    size_t len;

    rpc_scan_init(&scan);
    return rpc_scan(&scan, in, SIZE_MAX, &len) == RPC_SCAN_BAD ? scan.why : NULL;
}

/* Sends the reason for closing the connection. If `in` starts with a readable msgid, the
 * reason is the response to that request. Otherwise it is a notification. */
static void say_last(struct conn *c, struct bytes in, int code, const char *why)
{
    uint32_t msgid = 0;

    log_line(LOG_DEBUG, "clients", "msg=\"connection closed\" why=\"%s\"", why);
    if (msgid_peek(in, &msgid)) {
        rpc_error(conn_out(c), msgid, code, why);
    } else {
        notify_closing(c, why);
    }
}

/* A malformed message or an oversized request closes the connection. */
static enum frame_result refuse_bytes(struct conn *c, struct bytes in)
{
    const char *why = why_malformed(in);

    if (why != NULL) {
        say_last(c, in, ERR_BAD_MESSAGE, why);
    } else if (c->greeted) {
        say_last(c, in, ERR_TOO_LARGE, error_text(ERR_TOO_LARGE));
    } else {
        say_last(c, in, ERR_NO_HELLO, HELLO_FIRST);
    }
    return FRAME_INVALID;
}

/* On a connection with a session, an oversized message is scanned to its end (oversized.h). */
static enum rpc_scan_verdict scan(struct conn *c, struct bytes in, size_t *len)
{
    const bool trusted = c->greeted && !auth_is_unauthenticated(c);
    const size_t max = trusted ? RPC_BYTES_MAX : RPC_HELLO_BYTES_MAX;
    struct msgpack_conn *own = msgpack_conn_of(c);
    struct msgpack_all *all = c->all;

    *len = own->oversized ? 0 : rpc_small_decode(&own->scan, in, max, &all->small);
    all->is_small = *len > 0;
    if (all->is_small) return RPC_SCAN_WHOLE;
    if (!own->oversized) {
        const enum rpc_scan_verdict verdict = rpc_scan(&own->scan, in, max, len);
        if (verdict != RPC_SCAN_BAD || c->sessions_count == 0 ||
            why_malformed(in) != NULL) {
            return verdict;
        }
        own->oversized = true;
    }
    if (in.len > max) return RPC_SCAN_BAD;
    return rpc_scan(&own->scan, in, SIZE_MAX, len);
}

static enum frame_result cut(struct conn *c, struct bytes in, size_t *len)
{
    switch (scan(c, in, len)) {
    case RPC_SCAN_WHOLE:
        return FRAME_COMPLETE;
    case RPC_SCAN_MORE:
        return FRAME_INCOMPLETE;
    case RPC_SCAN_BAD:
        break;
    }
    return refuse_bytes(c, in);
}

/* It must be small too, because decoding is part of the cost that waits. */
static bool is_renewal(struct bytes in)
{
    enum { HEAD_BYTES_MAX = 2 + 9, RENEWALS_BYTES_MAX = 256 };
    const struct bytes name = BYTES_LIT("\xadsession.renew");
    const size_t len =
        in.len < HEAD_BYTES_MAX + name.len ? in.len : HEAD_BYTES_MAX + name.len;

    return in.len <= RENEWALS_BYTES_MAX && memmem(in.ptr, len, name.ptr, name.len) != NULL;
}

static void keep(struct conn *c, struct buf *in)
{
    struct msgpack_conn *own = msgpack_conn_of(c);

    if (own->oversized) c->skips = oversized_shorten(&own->scan, in);
}

/* --- handling a message --- */

/* These responses can be large, and cannot wait for room as reads do. */
static bool is_listing(enum method method)
{
    return method == METHOD_CLIENT_LIST || method == METHOD_SESSION_LIST ||
           method == METHOD_RECIPE_STATS || method == METHOD_RECIPE_WAITING ||
           method == METHOD_RECIPE_LOG || method == METHOD_LOCK_LIST;
}

/* Answers the methods that touch no state. They are not ordered with other requests. */
static bool answered_at_once(struct conn *c, const struct rpc_message *m)
{
    const struct msgpack_all *all = c->all;
    struct buf *out = conn_out(c);

    if (m->method == METHOD_HELLO) {
        greet_hello(c, m->msgid, &all->values, out);
    } else if (!c->greeted) {
        rpc_error(out, m->msgid, ERR_NO_HELLO, HELLO_FIRST);
    } else if (m->method == METHOD_PING) {
        rpc_response_begin(out, m->msgid);
        pack_nil(out);
    } else if (m->method == METHOD_STATUS) {
        watches_review(c);
        greet_status(c, m->msgid, out);
    } else if (m->method == METHOD_CLIENT_NAME) {
        clients_name(c, m->msgid, &all->values, out);
    } else if (m->method == METHOD_GRANT_WATCH) {
        return grants_watch(c, m->msgid, &all->values, out);
    } else if (m->method == METHOD_MIRROR_RELEASE) {
        mirrors_release(c, m->msgid, &all->values, out);
    } else if (is_listing(m->method) && load_output_is_full(c)) {
        rpc_error(out, m->msgid, ERR_BUSY,
                  "busy: this user has too much unread output: read the earlier responses, "
                  "then retry");
    } else if (m->method == METHOD_CLIENT_LIST) {
        clients_list(c, m->msgid, &all->values, out);
    } else if (m->method == METHOD_SESSION_LIST) {
        clients_sessions(c, m->msgid, &all->values, out);
    } else if (m->method == METHOD_TOP) {
        traffic_top(c, m->msgid, out);
    } else if (m->method == METHOD_SLOW) {
        traffic_slow(c, m->msgid, out);
    } else if (m->method == METHOD_RECIPE_STATS) {
        greet_recipe_stats(c, m->msgid, out);
    } else if (m->method == METHOD_RECIPE_WAITING) {
        inspect_waiting(c, m->msgid, out);
    } else if (m->method == METHOD_LOCK_LIST) {
        locks_answer(c, m->msgid, &all->values, out);
    } else if (m->method == METHOD_RECIPE_LOG) {
        inspect_log(c, m->msgid, out);
    } else if (m->method == METHOD_USER_REFUSED) {
        users_refused(c, m->msgid, &all->values, out);
    } else if (m->method == METHOD_CERTIFICATES) {
        certificates_answer(c->service, m->msgid, out);
    } else if (m->method == METHOD_CLUSTER_INIT) {
        cluster_init_answer(c->service, m->msgid, out);
    } else if (m->method == METHOD_BACKUP_READ) {
        backups_ask(c, m->msgid, &all->values);
    } else {
        return false;
    }
    return true;
}

/* A short response may have taken long, for example to compile rules, so the clock is read after it. */
static bool answered_and_counted(struct conn *c, const struct rpc_message *m)
{
    if (c->greeted && rpc_method_needs(m->method) == NEEDS_NODES) return false;
    if (!c->service->installing) meter_begin(c->service);
    if (!answered_at_once(c, m)) return false;
    if (m->method == METHOD_PING) return true;
    conn_note_work(c, CLOCK_EVERY_BYTES);
    conn_count_output(c);
    return true;
}

/* Finds the session and seq of a rejected request, and returns false if it has none. The
 * options are taken from the last argument, because the number of arguments may be wrong. */
static bool seq_of(const struct rpc_message *m, struct request *r)
{
    const msgpack_object_array *params = &m->params->via.array;
    const msgpack_object *options =
        params->size == 0 ? NULL : &params->ptr[params->size - 1];

    r->session = rpc_uint(rpc_member(options, "session"), 0);
    r->seq = rpc_uint(rpc_member(options, "seq"), 0);
    r->ack = rpc_uint(rpc_member(options, "ack"), 0);
    return r->session != 0 && r->seq != 0;
}

/* A recipe call counts for the `path` in its arguments, or for the first of its `paths`. */
static void note_path(struct service *s, const msgpack_object *params, struct bytes about)
{
    if (hot_paths_samples_next(&s->busy) && about.ptr[0] != '/' &&
        params->via.array.size > 1) {
        const msgpack_object *args = &params->via.array.ptr[1],
                             *list = rpc_member(args, "paths");
        const bool has_list =
            list != NULL && list->type == MSGPACK_OBJECT_ARRAY && list->via.array.size > 0;

        about = rpc_bytes(has_list ? list->via.array.ptr : rpc_member(args, "path"));
    }
    hot_paths_note(&s->busy, about, uv_now(s->loop));
}

/* Records the request's target for diagnostics: the path or function name in its first
 * argument. For a multi, the target is the path of the first operation. */
static void tell_about(struct job *j, const msgpack_object *params)
{
    const msgpack_object *at = params;

    if (at->via.array.size > 0) at = &at->via.array.ptr[0];
    for (int depth = 0; at->type == MSGPACK_OBJECT_ARRAY && at->via.array.size > 0; depth++)
        at = &at->via.array.ptr[depth == 0 || at->via.array.size == 1 ? 0 : 1];
    const struct bytes about = rpc_bytes(at);
    if (about.len == 0) return;
    dispatch_about(j, about);
    note_path(j->conn->service, params, about);
}

/* Creates and dispatches the job for a request. `code` is nonzero if the request has already
 * been rejected. */
static void job_come(struct conn *c, const struct rpc_message *m, int code)
{
    struct msgpack_all *all = c->all;
    struct job *j = dispatch_job(c);
    struct request r;

    if (j == NULL) {
        rpc_error(conn_out(c), m->msgid, ERR_BUSY, NULL);
        return;
    }
    j->id = m->msgid;
    j->method = m->method;
    tell_about(j, m->params);
    if (code == 0) code = request_to_job(&all->requests, &all->values, j);
    if (code != 0 && seq_of(m, &r)) {
        early_error_take(j, &r, code, all->values.why);
        code = 0;
    }
    dispatch_request(j, code, all->values.why);
}

/* Rejects an oversized request. Its data has already been discarded (oversized.h). */
static int too_large(struct rpc_values *v)
{
    snprintf(v->why, sizeof v->why, "%s", REQUEST_BYTES_TOLD);
    return ERR_TOO_LARGE;
}

/* True if the client marked the request `optional`, meaning that it can work without the
 * result. Denials of such requests are not recorded, because they need no action. */
static bool is_optional(const struct rpc_message *m)
{
    const msgpack_object_array *params = &m->params->via.array;

    return params->size > 0 &&
           rpc_is_true(rpc_member(&params->ptr[params->size - 1], "optional"));
}

static bool may_monitor(const struct conn *c, const struct rpc_message *m)
{
    if (!is_optional(m)) return conn_require(c, CLUSTER_MONITOR);
    return c->service->config->access != ACCESS_CLOSED ||
           conn_is_granted(c, CLUSTER_MONITOR);
}

/* Checks the permission that the method itself requires. Node permissions are checked
 * later. */
static bool has_needs(const struct conn *c, const struct rpc_message *m)
{
    switch (rpc_method_needs(m->method)) {
    case NEEDS_NONE_SAID:
    case NEEDS_ADMIN:
        return conn_require(c, CLUSTER_ADMIN);
    case NEEDS_BACKUP:
        return conn_require(c, CLUSTER_BACKUP);
    case NEEDS_MONITOR:
        return may_monitor(c, m);
    case NEEDS_OWNER:
        return conn_deploys(c) || may_monitor(c, m);
    case NEEDS_SERVER:
        /* The leader checks again, but only after it has paused its other work. */
        return (c->service->config->access == ACCESS_CLOSED
                    ? tls_accept_is_server(&c->tls_accept)
                    : conn_is_server(c)) ||
               conn_require(c, CLUSTER_ADMIN);
    case NEEDS_NAME:
        return conn_is_known(c);
    case NEEDS_NOTHING:
    case NEEDS_NODES: /* each node is checked where it is accessed */
        break;
    }
    return true;
}

static int check_needs(const struct conn *c, const struct rpc_message *m,
                       struct rpc_values *v)
{
    if (has_needs(c, m)) return 0;
    if (auth_is_unauthenticated(c) || !conn_is_known(c)) {
        snprintf(v->why, sizeof v->why, "%s", auth_why_unauthenticated(c));
    } else {
        snprintf(v->why, sizeof v->why, "%s requires %s", rpc_method_name(m->method),
                 rpc_needs_text(rpc_method_needs(m->method)));
    }
    return ERR_NOT_PERMITTED;
}

static bool is_audited(const struct rpc_message *m, const struct rpc_values *v)
{
    const enum method_needs needs = rpc_method_needs(m->method);

    /* Only the first request of a backup is written to the audit log. */
    if (m->method == METHOD_BACKUP_READ) return v->BACKUP_READ.slot.number == 0;
    return needs == NEEDS_ADMIN || needs == NEEDS_MONITOR || needs == NEEDS_SERVER;
}

static void audit(const struct conn *c, const struct rpc_message *m)
{
    const msgpack_object_array *params = &m->params->via.array;
    const msgpack_object *first = params->size > 0 ? &params->ptr[0] : NULL;
    struct bytes target = rpc_bytes(first);
    char number[24];

    if (m->method == METHOD_TRANSFER) first = rpc_member(first, "node");
    if (rpc_uint(first, 0) != 0) {
        snprintf(number, sizeof number, "%llu", (unsigned long long) rpc_uint(first, 0));
        target = bytes_str(number);
    }
    audit_log_request(c, rpc_method_name(m->method), target);
}

static void request_come(struct conn *c, struct rpc_message *m)
{
    const struct msgpack_conn *own = msgpack_conn_of(c);
    struct rpc_values *values = &((struct msgpack_all *) c->all)->values;
    const bool is_greeting = c->greeted || m->method == METHOD_HELLO;

    if (own->proto != 1) rpc_settle_integers(m);
    int code = is_greeting ? rpc_check(m, values) : 0;
    if (code == 0 && c->greeted) code = check_needs(c, m, values);
    if (own->oversized) code = too_large(values);
    if (code == 0 && c->greeted && is_audited(m, values)) audit(c, m);
    if (code != 0 && !c->greeted) {
        rpc_error(conn_out(c), m->msgid, code, values->why);
    } else if (code != 0 || !answered_and_counted(c, m)) {
        job_come(c, m, code);
    }
}

/* Handles a request unless it is quarantined. The quarantine identifies a request by its
 * bytes after the msgid, which stay the same on a retry. The hello is exempt: every client
 * sends the same hello, so quarantining it would lock out all clients. */
static void request_guarded(struct conn *c, struct rpc_message *m, struct bytes message)
{
    struct quarantine *q = driver_quarantine(c->service->driver);
    /* An empty name does not point into the message. */
    const uint8_t *from = m->method_name.len > 0 ? m->method_name.ptr : message.ptr;
    const uint8_t *end = message.ptr + message.len;
    struct guarded_work work = { .stage = "message",
                                 .operation = m->method_name,
                                 .content = bytes_of(from, (size_t) (end - from)),
                                 .by = c->who.key };

    if (!c->greeted) {
        request_come(c, m);
    } else if (quarantine_enter(q, &work)) {
        request_come(c, m);
        quarantine_leave(q, &work);
    } else {
        struct rpc_values *values = &((struct msgpack_all *) c->all)->values;

        snprintf(values->why, sizeof values->why, "%s", QUARANTINE_WHY);
        job_come(c, m, ERR_QUARANTINED);
    }
}

/* A million values take 24 MB, and page faults would be most of the time to decode them. */
static void reserve_values(msgpack_zone *zone, size_t count)
{
    const size_t bytes = count * sizeof(msgpack_object);

    if (bytes < HUGE_PAGE_BYTES) return;
    msgpack_zone_destroy(zone);
    CHECK(msgpack_zone_init(zone, bytes + ZONE_BYTES));
    char *start = zone->chunk_list.ptr;
    const size_t skipped = -(uintptr_t) start % HUGE_PAGE_BYTES;

    (void) madvise(start + skipped, bytes - skipped, MADV_HUGEPAGE); /* only a hint */
}

static void release_values(msgpack_zone *zone)
{
    if (zone->chunk_size == ZONE_BYTES) {
        msgpack_zone_clear(zone);
        return;
    }
    msgpack_zone_destroy(zone);
    CHECK(msgpack_zone_init(zone, ZONE_BYTES));
}

static bool take(struct conn *c, struct bytes message)
{
    struct msgpack_conn *own = msgpack_conn_of(c);
    struct msgpack_all *all = c->all;
    struct rpc_message *m = &all->small.message;

    if (!all->is_small) reserve_values(&all->zone, own->scan.values_of_whole);
    /* Type 1 is a response, and the server sends no requests. */
    const bool sound =
        (all->is_small || rpc_decode(message, &all->zone, m) == 0) && m->type != 1;

    if (sound && m->type == 0)
        request_guarded(c, m, message); /* notifications are ignored */
    own->oversized = false;
    if (!all->is_small) release_values(&all->zone);
    if (!sound) {
        say_last(
            c, message, ERR_BAD_MESSAGE,
            "the message is not a request of the form [0, msgid, method, [parameters]]");
    }
    return sound;
}

static void refuse(struct buf *out, struct job *j, int code, const char *why)
{
    rpc_error(out, j->id, code, why);
}

static const char *method_name(uint32_t method)
{
    return rpc_method_name((enum method) method);
}

const struct client_protocol MSGPACK_PROTOCOL = {
    .name = "msgpack",
    .method_name = method_name,
    .methods_count = METHOD_COUNT,
    .greet_first = HELLO_FIRST,
    .conn_bytes = sizeof(struct msgpack_conn),
    .service_bytes = sizeof(struct msgpack_all),
    .open = open_all,
    .close = close_all,
    .conn_open = open_conn,
    .conn_close = backups_leave,
    .turn = turn,
    .cut = cut,
    .take = take,
    .keep = keep,
    .is_renewal = is_renewal,
    .refuse = refuse,
    .result = answer_result,
    .read = answer_read,
    .explain = inspect_explain,
    .reads = requests_will_read,
    .touch = answer_tree_touch,
    .events = notify_events,
    .lagged = notify_lagged,
    .page = notify_page,
    .progress = notify_progress,
    .moved = notify_moved,
    .ended = notify_session_ended,
    .deleted = grants_notify,
    .stopping = grants_notify_stopping,
    .recall = mirrors_notify_recall,
    .send_close_reason = notify_closing,
};
