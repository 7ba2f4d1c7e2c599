#include "core/server/clients/dispatch.h"

#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/utf8.h"
#include "core/server/clients/job_prefetch.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/query_queue.h"
#include "core/server/clients/early_error.h"
#include "core/server/clients/replies.h"
#include "core/server/net/address.h"
#include "core/server/net/counters.h"
#include "core/session/session.h"

enum { LARGE_ANSWER_BYTES = 1024 }; /* a smaller one costs no more than its request */

/* --- the end of a job --- */

static void uncount(struct job *j)
{
    if (j->class == JOB_READ) j->conn->reads--;
    if (j->class == JOB_WRITE) j->conn->writes--;
    if (j->class != JOB_CALL) return;
    j->conn->calls--;
    j->conn->call_bytes -= j->held;
}

static void job_over(struct job *j)
{
    struct conn *c = j->conn;

    if (j->number == c->last) conn_end(c);
    c->jobs--;
    c->job_bytes -= j->held;
    job_free(&c->service->jobs, j);
    load_update(c);
}

static enum counter_class class_of(const struct job *j)
{
    if (j->renew != 0 || j->kind == JOB_OPENS || j->kind == JOB_CLOSES)
        return COUNTER_SESSION;
    if (j->class == JOB_CALL) return COUNTER_CALL;
    return j->class == JOB_WRITE ? COUNTER_WRITE : COUNTER_READ;
}

static void count_answer(const struct job *j)
{
    struct conn *c = j->conn;

    if (j->method < c->wire->methods_count)
        *protocol_listener_responses(c->protocol_listener, j->method, j->code) += 1;
    counter_time(&counters.requests[class_of(j)], service_now_us(c->service) - j->came_us);
    slow_log_note(&c->service->slowest, j);
}

/* The server that crashed may not know who sent the request. */
static void log_quarantined(struct conn *c)
{
    enum { LOG_EVERY_MS = 1000 };
    struct service *s = c->service;
    char address[ADDRESS_TEXT_MAX];

    if (uv_now(s->loop) < s->quarantine_log_ms) return;
    s->quarantine_log_ms = uv_now(s->loop) + LOG_EVERY_MS;
    address_of_caller(&c->stream, address);
    log_line(LOG_WARN, "clients",
             "msg=\"a quarantined request was rejected\" address=%s user=%s client=%s",
             address, c->who.name, c->name);
}

/* It was answered. */
static void job_end(struct job *j)
{
    struct conn *c = j->conn;

    count_answer(j);
    if (j->code == ERR_QUARANTINED) log_quarantined(c);
    if (j->ends && (c->last == 0 || j->number < c->last)) c->last = j->number;
    if (!c->wire->in_order) {
        job_over(j);
    } else if (reply_end(j)) {
        job_over(j);
        while ((j = reply_next(c)) != NULL) job_over(j);
    }
    if (!c->reading || !list_empty(&c->queued)) conn_wake(c);
}

/* A client retries on another server, unless the error says that all would fail alike. */
static bool is_cluster_full(const struct job *j, int code)
{
    return code == ERR_DISK_FULL && driver_cluster_full(j->conn->service->driver);
}

/* For a job that is not counted as started. */
static void job_refuse(struct job *j, int code, const char *why)
{
    const struct early_error *refusal = early_error_answer(j, code);

    if (refusal != NULL) {
        code = refusal->code;
        why = refusal->why;
    }
    if (is_cluster_full(j, code)) why = ERROR_CLUSTER_FULL;
    j->code = code;
    j->conn->wire->refuse(reply_begin(j), j, code, why);
    job_end(j);
}

/* --- starting --- */

static bool job_is_logged(const struct job *j)
{
    return j->class == JOB_WRITE || j->class == JOB_CALL;
}

static bool job_may_start(struct job *j)
{
    if (job_waits_for_disk(j)) return false;
    if (!job_is_logged(j) && !reply_is_due(j)) return false;
    /* An unwatch undoes the watches before it, which are reads. */
    if (j->kind == JOB_UNWATCHES) return j->conn->reads == 0;
    if (j->class == JOB_LOCAL) return true;
    return j->class == JOB_READ ? j->conn->writes == 0 : j->conn->reads == 0;
}

/* Whoever had it has lost it, and the other servers hear of it in the next turn. */
static void attach(struct conn *c, uint64_t session)
{
    struct service *s = c->service;
    const uint64_t zxid = driver_zxid(s->driver);

    if (!attached_add(c, session, zxid)) return;
    buf_put_u64(&s->announced, session);
    buf_put_u64(&s->announced, zxid);
}

/* What this server has will do, as it is. */
static bool is_new_enough(const struct job *j)
{
    const struct driver *d = j->conn->service->driver;

    switch (j->level) {
    case JOB_LEVEL_STRONG:
        return false;
    case JOB_LEVEL_SESSION:
        return driver_zxid(d) >= j->at_least;
    case JOB_LEVEL_BOUNDED:
        return driver_age(d).lag_ms <= j->lag_ms_max;
    }
    return false;
}

/* Confirmed, it shows all that anybody was told of: a zxid that it does not show is none.
 */
static bool is_too_old(const struct job *j)
{
    return j->level == JOB_LEVEL_SESSION && !is_new_enough(j);
}

/* Why a read could not be confirmed, as its level says it. */
static int level_code(const struct job *j, int code)
{
    return j->level == JOB_LEVEL_BOUNDED && code == ERR_NO_QUORUM ? ERR_STALE : code;
}

/* What the job renews: if it is there, and its caller's. */
static int session_look(struct job *j)
{
    struct session s;

    if (!session_read(driver_view(j->conn->service->driver), j->renew, &s)) {
        return ERR_SESSION_EXPIRED;
    }
    if (j->kind == JOB_ATTACHES &&
        !bytes_equal_secret(bytes_of(s.secret, sizeof s.secret),
                            bytes_of(j->secret, sizeof j->secret))) {
        return ERR_BAD_SECRET;
    }
    if (j->kind == JOB_ATTACHES && !auth_owns(j->conn, j->renew)) return ERR_NOT_PERMITTED;
    j->timeout_ms = s.timeout_ms;
    j->last = s.last;
    return 0;
}

struct guarded_work dispatch_work(const struct job *j, const char *stage)
{
    const struct client_protocol *wire = j->conn->wire;
    const bool named = j->method < wire->methods_count;

    return (struct guarded_work){ .stage = stage,
                                  .operation = bytes_str(
                                      named ? wire->method_name(j->method) : wire->name),
                                  .content = buf_bytes(&j->body),
                                  .path = bytes_of(j->about, j->about_len),
                                  .by = j->conn->who.key };
}

static bool read_unguarded(struct job *j)
{
    struct conn *c = j->conn;

    if (j->kind == JOB_WATCHES || j->kind == JOB_WATCHES_MANY) return watches_arm(j);

    struct buf *out = reply_begin(j);
    const size_t before = out->len;
    int code = j->renew != 0 ? session_look(j) : 0;
    if (code != 0) c->wire->refuse(out, j, code, NULL);
    if (code == 0) code = c->wire->read(out, j);
    j->code = code;
    conn_spend(c, out->len - before);
    if (code == 0 && j->kind == JOB_ATTACHES) attach(c, j->renew);
    return true;
}

/* Answers from the applied state, now. False: a watch that has to catch up first. All renewals
 * look alike, so quarantining one would end every session. */
static bool read_now(struct job *j)
{
    struct quarantine *q = driver_quarantine(j->conn->service->driver);
    struct guarded_work work = dispatch_work(j, "read");

    if (j->renew != 0) return read_unguarded(j);
    if (!quarantine_enter(q, &work)) {
        j->code = ERR_QUARANTINED;
        j->conn->wire->refuse(reply_begin(j), j, j->code, QUARANTINE_WHY);
        return true;
    }
    const bool done = read_unguarded(j);

    quarantine_leave(q, &work);
    return done;
}

static int start_read(struct job *j)
{
    struct conn *c = j->conn;

    /* A wrong secret that shows already must not renew the session of somebody else. */
    if (j->kind == JOB_ATTACHES) {
        const int look = session_look(j);

        if (look == ERR_BAD_SECRET || look == ERR_NOT_PERMITTED) return look;
    }
    if (j->kind == JOB_ATTACHES && c->sessions_count == CONN_SESSIONS_MAX) {
        return ERR_TOO_LARGE;
    }
    int code = driver_read(c->service->driver, j->tag, j->renew);
    if (code == 0) c->reads++;
    return code;
}

/* Its seq must not be missing to what comes behind it. */
static void call_refuse(struct job *j)
{
    char why[sizeof j->refusal->why];

    snprintf(why, sizeof why,
             "this connection has reached its limit of %u waiting calls: cancel some, or "
             "retry when others have returned",
             j->conn->calls);
    early_error_make(j, ERR_BUSY, why);
}

/* A request that passes the seq of a waiting call would wait along with that call. */
static bool call_is_resent(const struct job *j)
{
    struct request q;
    struct session s;

    CHECK(request_decode(buf_bytes(&j->body), &q) == 0);
    return session_read(driver_view(j->conn->service->driver), q.session, &s) &&
           q.seq <= s.last;
}

/* The user's limit is reached only briefly: the leader rejects waiting calls beyond its
 * share. */
static int call_admit(struct job *j)
{
    const bool fits_conn = conn_has_call_room(j->conn, j->held);

    if (fits_conn && load_has_call_room(j)) return 0;
    if (call_is_resent(j)) return ERR_BUSY;
    if (fits_conn) {
        early_error_make(j, ERR_BUSY,
                         "this user has too many calls in flight (user-requests-max, "
                         "user-request-bytes-max): retry");
    } else {
        call_refuse(j);
    }
    return 0;
}

static int start_write(struct job *j)
{
    struct conn *c = j->conn;

    if (j->class == JOB_CALL && !j->abandons && call_admit(j) != 0) return ERR_BUSY;
    if (j->kind == JOB_OPENS && c->sessions_count == CONN_SESSIONS_MAX) {
        return ERR_TOO_LARGE;
    }
    int code = driver_submit(c->service->driver, j->tag, auth_flow(c), buf_bytes(&j->body));
    if (code != 0) return code;
    if (j->class == JOB_WRITE) c->writes++;
    if (j->class == JOB_CALL) {
        c->calls++;
        c->call_bytes += j->held;
        load_update(c);
    }
    job_drop_body(j); /* the replica has its own copy */
    return 0;
}

static bool is_local(const struct job *j)
{
    return j->class == JOB_LOCAL || j->class == JOB_LOCAL_LEVEL;
}

/* The job leaves the queue, if it stood there. */
static void job_start(struct job *j)
{
    struct conn *c = j->conn;
    int code = 0;

    list_remove(&j->member);
    load_started(j);
    if (c->service->installing) {
        job_refuse(j, ERR_STOPPING, "the server is installing a snapshot");
        return;
    }
    if (j->class == JOB_READ && is_new_enough(j)) j->class = JOB_LOCAL_LEVEL;
    if (j->class == JOB_LOCAL) j->age_ms = driver_age(c->service->driver).leaderless_ms;
    if (is_local(j) && j->kind == JOB_QUERIES) {
        query_queue_due(j);
        return;
    }
    if (j->kind == JOB_HANDS_OVER) {
        list_push(&c->started, &j->member);
        handover_begin(j);
        return;
    }
    if (is_local(j)) {
        CHECK(read_now(j)); /* no watch of this server's state alone catches up */
        job_end(j);
        return;
    }
    if (c->service->stopping) {
        code = ERR_STOPPING;
    } else if (j->session != 0 && !attached_has(c, j->session)) {
        code = ERR_NOT_ATTACHED;
    } else {
        j->started_us = service_now_us(c->service);
        code = j->class == JOB_READ ? start_read(j) : start_write(j);
    }
    if (code != 0) {
        job_refuse(j, level_code(j, code), NULL);
    } else {
        list_push(&c->started, &j->member);
    }
}

void dispatch_refuse(struct job *j, int code, const char *why)
{
    uncount(j);
    job_refuse(j, code, why);
}

void dispatch_done(struct job *j)
{
    uncount(j);
    job_end(j);
}

void dispatch_read(struct job *j)
{
    CHECK(read_now(j));
    dispatch_done(j);
}

/* The job is in no list. */
static void confirmed_end(struct job *j)
{
    if (is_too_old(j)) {
        dispatch_refuse(j, ERR_STALE, "no server has this zxid yet");
    } else if (j->kind == JOB_QUERIES) {
        query_queue_due(j);
    } else if (read_now(j)) {
        dispatch_done(j);
    } else {
        list_push(&j->conn->started, &j->member);
    }
}

/* True: not now, but in the next turn. */
static bool is_put_off(struct job *j)
{
    return !j->express &&
           (conn_is_tired(j->conn, j->class == JOB_LOCAL) || !load_may_answer(j));
}

void dispatch_resume(struct conn *c)
{
    while (!list_empty(&c->confirmed) && out_queued(&c->out) < CONN_OUT_AIM) {
        if (conn_is_tired(c, false)) return;
        struct job *j = LIST_FIRST(&c->confirmed, struct job, member);
        if (job_waits_for_disk(j) || !load_may_answer(j)) return;
        list_remove(&j->member);
        confirmed_end(j);
    }
    while (!list_empty(&c->queued) && out_queued(&c->out) < CONN_OUT_AIM) {
        struct job *j = LIST_FIRST(&c->queued, struct job, member);
        if (c->last != 0 && j->number > c->last) return; /* must not be done any more */
        if (!job_may_start(j) || is_put_off(j) || !load_may_start(j)) return;
        job_start(j);
    }
}

/* --- a request comes --- */

struct job *dispatch_job(struct conn *c)
{
    struct jobs *jobs = &c->service->jobs;
    struct job *j =
        jobs->bytes < PENDING_BYTES_MAX && load_has_slot(c) ? job_new(jobs, c) : NULL;

    if (j == NULL) return NULL;
    c->jobs++;
    j->number = ++c->asked_count;
    j->came_us = service_now_us(c->service);
    j->leaders = (uint32_t) counters.leader_changes;
    j->stalls = (uint32_t) counters.stalls;
    return j;
}

void dispatch_about(struct job *j, struct bytes about)
{
    about = utf8_head(about, sizeof j->about);
    j->about_len = (uint32_t) about.len;
    memcpy(j->about, about.ptr, j->about_len);
    hot_paths_note(&j->conn->service->busy, about, uv_now(j->conn->service->loop));
}

/* It shows nothing that another request changes, and must not wait for one that hangs. */
static bool passes_others(const struct job *j)
{
    return j->kind == JOB_RENEWS || j->kind == JOB_HANDS_OVER || j->abandons;
}

void dispatch_request(struct job *j, int code, const char *why)
{
    struct conn *c = j->conn;

    job_keep_body(&c->service->jobs, j);
    c->job_bytes += j->held;
    load_update(c);
    if (code == 0 && auth_is_unauthenticated(c)) {
        code = ERR_NOT_PERMITTED;
        why = AUTH_UNAUTHENTICATED;
    }
    if (code != 0) {
        job_refuse(j, code, why);
    } else if (passes_others(j) || (job_may_start(j) && list_empty(&c->queued) &&
                                    !is_put_off(j) && load_may_start(j))) {
        job_start(j);
    } else {
        list_push(&c->queued, &j->member);
    }
}

void dispatch_abandon(struct conn *c)
{
    struct jobs *jobs = &c->service->jobs;

    LIST_EACH(at, &c->started)
    {
        const struct job *j = CONTAINER_OF(at, struct job, member);

        if (job_is_logged(j)) load_orphan_add(j);
    }
    list_splice(&c->started, &c->queued);
    list_splice(&c->started, &c->confirmed);
    list_splice(&c->started, &c->answered);
    while (!list_empty(&c->started)) {
        job_free(jobs, LIST_FIRST(&c->started, struct job, member));
    }
    query_queue_forget(c);
}

/* --- answers --- */

/* What an answer means for the connection: sessions begin and end with it. */
static void session_follow(struct conn *c, const struct job *j, const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part;

    if (j->kind == JOB_CLOSES && (r->code == 0 || r->code == ERR_SESSION_EXPIRED)) {
        attached_drop(c, j->session);
    }
    if (j->kind != JOB_OPENS || r->code != 0) return;
    CHECK(result_part_next(&parts, &part) == 0);
    /* Several opens may have been under way at once: one too many is attached elsewhere. */
    (void) attached_add(c, part.id, r->zxid);
}

void dispatch_answer(struct service *s, uint64_t tag, int code, struct bytes bytes)
{
    struct job *j = job_find(&s->jobs, tag);
    struct result result;

    if (j == NULL) { /* its client has gone */
        load_orphan_answered(s, tag);
        return;
    }
    uncount(j);
    if (code != 0 || j->refusal != NULL) {
        job_refuse(j, code, NULL);
        return;
    }
    CHECK(result_decode(bytes, &result) == 0);
    if (is_cluster_full(j, result.code)) {
        job_refuse(j, result.code, NULL);
        return;
    }
    if (bytes.len > LARGE_ANSWER_BYTES) conn_spend(j->conn, bytes.len);
    session_follow(j->conn, j, &result);
    j->code = result.code;
    j->conn->wire->result(reply_begin(j), j, &result);
    job_end(j);
}

/* A confirmed read is not answered now: there is no room (out.c wakes us when there is),
 * its connection has had its share, or the disk has to be asked. Answers keep their order.
 */
static bool must_wait(struct job *j)
{
    const struct conn *c = j->conn;

    if (out_queued(&c->out) >= CONN_OUT_AIM || job_waits_for_disk(j)) return true;
    return is_put_off(j) || (!j->express && !list_empty(&c->confirmed));
}

void dispatch_ready(struct service *s, uint64_t tag, int code)
{
    struct job *j = job_find(&s->jobs, tag);

    if (j == NULL) return;
    struct conn *c = j->conn;
    if (code == 0 && must_wait(j)) {
        list_remove(&j->member);
        list_push(&c->confirmed, &j->member);
        return;
    }
    if (code != 0) {
        dispatch_refuse(j, level_code(j, code), NULL);
    } else {
        list_remove(&j->member);
        confirmed_end(j);
    }
}
