#include "core/server/clients/dispatch.h"

#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/utf8.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/handover.h"
#include "core/server/clients/job_finish.h"
#include "core/server/clients/job_prefetch.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/job_read.h"
#include "core/server/clients/mirror_leases.h"
#include "core/server/clients/early_error.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/request_slots.h"
#include "core/server/clients/user_load.h"
#include "core/server/clients/watches.h"
#include "core/server/net/counters.h"
#include "core/session/session.h"

/* --- starting --- */

static bool job_is_logged(const struct job *j)
{
    return j->class == JOB_WRITE || j->class == JOB_CALL;
}

/* Watches resume together. Any other read could reveal a change before their replay has sent its event. */
static bool awaits_replay(const struct job *j)
{
    return j->conn->resuming > 0 && !j->resumes && !j->express && !load_is_for_session(j);
}

static bool job_may_start(struct job *j)
{
    if (awaits_replay(j)) return false;
    if (job_waits_for_disk(j)) return false;
    if (!job_is_logged(j) && !reply_is_due(j)) return false;
    /* An unwatch undoes the watches before it, which are reads. */
    if (j->kind == JOB_UNWATCHES) return j->conn->reads == 0;
    if (j->class == JOB_LOCAL) return true;
    return j->class == JOB_READ ? j->conn->writes == 0 : j->conn->reads == 0;
}

/* What this server has will do, as it is. */
static bool is_new_enough(const struct job *j)
{
    const struct driver *d = j->conn->service->driver;

    if (driver_queries(j->conn->service->driver)->machine->needs_migration) return false;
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

static int start_read(struct job *j)
{
    struct conn *c = j->conn;

    /* A wrong secret that shows already must not renew the session of somebody else. */
    if (j->kind == JOB_ATTACHES) {
        const int look = job_check_session(j);

        if (look == ERR_BAD_SECRET || look == ERR_NOT_PERMITTED) return look;
    }
    if (j->kind == JOB_ATTACHES && !attached_make_room(c, j->auxiliary)) return ERR_TOO_LARGE;
    if (j->kind == JOB_LEASES) leases_ask(j);
    int code = driver_read(c->service->driver, j->tag, j->renew);
    if (code == 0) c->reads++;
    if (code == 0) c->resuming += j->resumes;
    j->awaits_confirmation = code == 0;
    return code;
}

/* Its seq must not be missing to what comes behind it. */
static void call_refuse(struct job *j)
{
    char why[sizeof j->refusal->why];

    snprintf(why, sizeof why,
             "this connection has reached its limit of %u waiting calls: cancel some "
             "calls, or retry after some have returned",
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

    if (fits_conn && slots_have_call_room(j)) return 0;
    if (call_is_resent(j)) return ERR_BUSY;
    if (fits_conn) {
        early_error_make(j, ERR_BUSY,
                         "this user has too many unfinished recipe calls: retry after some "
                         "have returned. The server settings user-requests-max and "
                         "user-request-bytes-max set the limits, unless the server is full");
    } else {
        call_refuse(j);
    }
    return 0;
}

static int start_write(struct job *j)
{
    struct conn *c = j->conn;

    if (job_counts_as_call(j) && call_admit(j) != 0) return ERR_BUSY;
    if (j->kind == JOB_OPENS && !attached_make_room(c, false)) return ERR_TOO_LARGE;
    int code = driver_submit(c->service->driver, j->tag, j->flow, buf_bytes(&j->body));
    if (code != 0) return code;
    if (j->class == JOB_WRITE) c->writes++;
    if (job_counts_as_call(j)) {
        c->calls++;
        c->call_bytes += j->held;
        load_update(c);
    }
    job_pass_body(&c->service->jobs, j); /* the replica has its own copy */
    return 0;
}

static bool is_local(const struct job *j)
{
    return j->class == JOB_LOCAL || j->class == JOB_LOCAL_LEVEL;
}

static void continue_later(struct job *j, struct list *queue)
{
    CHECK(j->unfinished); /* no watch of this server's state alone catches up */
    list_push(queue->next, &j->member); /* at the front */
    j->conn->service->slice.is_over = true;
    conn_wake(j->conn);
}

static bool may_use_session(const struct job *j)
{
    if (j->session == 0) return true;
    if (j->conn->has_changed_key && auth_session_is_revoked(j->conn, j->session)) return false;
    if (attached_has(j->conn, j->session)) return true;
    return j->kind == JOB_RENEWS && attached_is_auxiliary(j->conn, j->session);
}

/* The job leaves the queue, if it stood there. */
static void job_start(struct job *j)
{
    struct conn *c = j->conn;
    int code = 0;

    list_remove(&j->member);
    load_started(j);
    if (c->service->installing) {
        job_refuse(j, ERR_STOPPING, "the server is installing a snapshot from another "
                                    "server: retry later, or use another server");
        return;
    }
    if (j->class == JOB_READ && is_new_enough(j)) j->class = JOB_LOCAL_LEVEL;
    if (j->class == JOB_LOCAL) j->age_ms = driver_age(c->service->driver).leaderless_ms;
    if (j->kind == JOB_HANDS_OVER) {
        list_push(&c->started, &j->member);
        handover_begin(j);
        return;
    }
    if (is_local(j)) {
        if (job_read_now(j)) job_end(j);
        else continue_later(j, &c->queued);
        return;
    }
    if (c->service->stopping) {
        code = ERR_STOPPING;
    } else if (!may_use_session(j)) {
        code = ERR_NOT_ATTACHED;
    } else {
        j->started_us = service_now_us(c->service);
        code = j->class == JOB_READ ? start_read(j) : start_write(j);
    }
    if (code != 0) {
        job_refuse(j, level_code(j, code), NULL);
    } else {
        list_push(&c->started, &j->member);
        if (j->kind == JOB_CLOSES) attached_count_close(c, j->session, true);
    }
}

/* The job is in no list. */
static void confirmed_end(struct job *j)
{
    if (is_too_old(j)) {
        job_fail(j, ERR_STALE, "the requested zxid is newer than the cluster's latest "
                               "transaction");
    } else if (job_read_now(j)) {
        job_finish(j);
    } else if (j->unfinished) {
        continue_later(j, &j->conn->confirmed);
    } else {
        list_push(&j->conn->started, &j->member);
    }
}

/* A read waits until the connection's events have caught up, because it may arm a watch. It is woken
 * then, or when there is room for its response. */
static bool may_answer(const struct job *j)
{
    if (job_is_logged(j) || j->express || j->kind == JOB_UNWATCHES || load_is_for_session(j))
        return true;
    return !j->conn->is_behind && load_may_output(j->conn, 0);
}

static bool may_continue(struct conn *c)
{
    if (conn_output_bytes(c) >= CONN_OUT_AIM || conn_slice_is_over(c)) return false;
    conn_note_work(c, REQUEST_WORK_BYTES);
    return true;
}

void dispatch_resume(struct conn *c)
{
    while (!list_empty(&c->confirmed) && may_continue(c)) {
        struct job *j = LIST_FIRST(&c->confirmed, struct job, member);
        if (job_waits_for_disk(j) || !may_answer(j)) return;
        list_remove(&j->member);
        confirmed_end(j);
    }
    while (!list_empty(&c->queued) && may_continue(c)) {
        struct job *j = LIST_FIRST(&c->queued, struct job, member);
        if (c->last != 0 && j->number > c->last) return; /* must not be done any more */
        if (!job_may_start(j) || !may_answer(j) || !load_may_start(j)) return;
        job_start(j);
    }
}

/* --- a request comes --- */

struct job *dispatch_job(struct conn *c)
{
    struct jobs *jobs = &c->service->jobs;
    struct job *j =
        jobs->bytes < PENDING_BYTES_MAX && slots_are_free(c) ? job_new(jobs, c) : NULL;

    if (j == NULL) return NULL;
    c->jobs++;
    c->protocol_listener->jobs += !c->closing;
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
    c->renewals += j->kind == JOB_RENEWS;
    c->renewed_last = j->kind == JOB_RENEWS || j->is_heartbeat;
    load_update(c);
    if (code == 0 && auth_is_unauthenticated(c)) {
        code = ERR_NOT_PERMITTED;
        why = auth_why_unauthenticated(c);
    }
    if (code == 0 && !slots_may_keep(j)) {
        code = ERR_BUSY;
        why = NULL;
    }
    if (code != 0) {
        job_refuse(j, code, why);
    } else if (passes_others(j) || (job_may_start(j) && list_empty(&c->queued) &&
                                    may_answer(j) && load_may_start(j))) {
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

        if (job_is_logged(j) || j->awaits_confirmation) load_orphan_add(j);
    }
    list_splice(&c->started, &c->queued);
    list_splice(&c->started, &c->confirmed);
    list_splice(&c->started, &c->answered);
    while (!list_empty(&c->started)) {
        job_free(jobs, LIST_FIRST(&c->started, struct job, member));
    }
}

/* --- answers --- */

/* What an answer means for the connection: sessions begin and end with it. */
static void session_follow(struct conn *c, const struct job *j, const struct result *r)
{
    if (j->kind == JOB_CLOSES && (r->code == 0 || r->code == ERR_SESSION_EXPIRED)) {
        attached_drop(c, j->session);
    }
    if (j->kind != JOB_OPENS || r->code != 0) return;
    CHECK(r->parts_count > 0);
    /* Several opens may have been under way at once: one too many is attached elsewhere. */
    (void) attached_add(c, r->first.id, r->zxid);
}

/* A repetition takes no room in the log, so a server can apply thousands of them at once. The result
 * stays stored, and the client's retry gets it. */
static bool repeat_is_rejected(const struct job *j, size_t bytes)
{
    enum { REPEATED_BYTES_MAX = 4 << 20 }; /* in one iteration */
    struct service *s = j->conn->service;

    if (bytes <= LOAD_SMALL_BYTES || !s->is_repeating) return false;
    if (j->conn->wire->in_order) return false; /* ZooKeeper clients do not resend */
    if (s->repeated_bytes >= REPEATED_BYTES_MAX) return true;
    s->repeated_bytes += bytes;
    return false;
}

void dispatch_answer(struct service *s, uint64_t tag, int code, struct bytes bytes)
{
    struct job *j = job_find(&s->jobs, tag);
    struct result result;

    if (j == NULL) { /* its client has gone */
        load_orphan_answered(s, tag);
        return;
    }
    job_uncount(j);
    if (j->conn->who.key > PRINCIPAL_ADMIN) watches_postpone_review(j->conn);
    if (j->kind == JOB_CLOSES) attached_count_close(j->conn, j->session, false);
    if (code != 0 || j->refusal != NULL) {
        job_refuse(j, code, NULL);
        return;
    }
    CHECK(result_decode(bytes, &result) == 0);
    if (job_met_full_cluster(j, result.code)) {
        job_refuse(j, result.code, NULL);
        return;
    }
    if (repeat_is_rejected(j, bytes.len)) {
        job_refuse(j, ERR_BUSY,
                   "the server is sending too many stored results at once: send this request "
                   "again with the same seq");
        return;
    }
    session_follow(j->conn, j, &result);
    j->code = result.code;
    j->conn->wire->result(reply_begin(j), j, &result);
    job_end(j);
}

/* A confirmed read is answered in its connection's turn, unless it is small and urgent. */
static bool must_wait(struct job *j)
{
    if (j->kind == JOB_RENEWS) return false; /* it may hold one of the server's last slots */
    return !j->express || conn_output_bytes(j->conn) >= CONN_OUT_AIM || job_waits_for_disk(j);
}

void dispatch_ready(struct service *s, uint64_t tag, int code)
{
    struct job *j = job_find(&s->jobs, tag);

    if (j == NULL) {
        load_orphan_answered(s, tag);
        return;
    }
    struct conn *c = j->conn;

    j->awaits_confirmation = false;
    if (code == 0 && must_wait(j)) {
        list_remove(&j->member);
        if (list_empty(&c->confirmed)) conn_wake(c);
        list_push(&c->confirmed, &j->member);
        return;
    }
    if (code != 0) {
        job_fail(j, level_code(j, code), NULL);
    } else {
        list_remove(&j->member);
        confirmed_end(j);
    }
}
