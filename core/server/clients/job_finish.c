#include "core/server/clients/job_finish.h"

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/clients/early_error.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/slow_log.h"
#include "core/server/clients/slow_watchers.h"
#include "core/server/clients/user_load.h"
#include "core/server/net/address.h"
#include "core/server/net/counters.h"

void job_uncount(struct job *j)
{
    if (j->class == JOB_READ) j->conn->reads--;
    if (j->class == JOB_READ) j->conn->resuming -= j->resumes;
    if (j->class == JOB_WRITE) j->conn->writes--;
    if (!job_counts_as_call(j)) return;
    j->conn->calls--;
    j->conn->call_bytes -= j->held;
}

static void job_over(struct job *j)
{
    struct conn *c = j->conn;

    if (j->number == c->last) conn_end(c);
    c->jobs--;
    c->protocol_listener->jobs -= !c->closing;
    c->job_bytes -= j->held;
    c->renewals -= j->kind == JOB_RENEWS;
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
             "msg=\"rejected a request because an identical one recently crashed a server "
             "(quarantined)\" address=%s user=%s client=%s",
             address, c->who.name, c->name);
}

/* The newest request ends its connection without a response. It need not wait for its turn, and
 * must not: on a full server, it may have been rejected to free its slot. */
static bool ends_silently(const struct job *j)
{
    return j->ends && !reply_is_due(j) && j->number == j->conn->asked_count &&
           j->conn->service->early.len == 0;
}

void job_end(struct job *j)
{
    struct conn *c = j->conn;
    const bool is_silent = ends_silently(j);
    const uint64_t last = j->number - is_silent;

    count_answer(j);
    slow_watcher_note_response(j);
    if (j->code == ERR_QUARANTINED) log_quarantined(c);
    if (j->ends && (c->last == 0 || last < c->last)) c->last = last;
    if (!c->wire->in_order || is_silent) {
        job_over(j);
    } else if (reply_end(j)) {
        job_over(j);
        while ((j = reply_next(c)) != NULL) job_over(j);
    }
    if (c->out.pending.len + c->relayed.len + c->held.bytes.len > LOAD_SMALL_OUTPUT_BYTES)
        conn_count_output(c); /* its flush may be late */
    if (!c->reading || !list_empty(&c->queued)) conn_wake(c);
}

/* A client retries on another server, unless the error says that all would fail alike. */
bool job_met_full_cluster(const struct job *j, int code)
{
    return code == ERR_DISK_FULL && driver_cluster_full(j->conn->service->driver);
}

void job_refuse(struct job *j, int code, const char *why)
{
    const struct early_error *refusal = early_error_answer(j, code);

    if (refusal != NULL) {
        code = refusal->code;
        why = refusal->why;
    }
    if (job_met_full_cluster(j, code)) why = ERROR_CLUSTER_FULL;
    j->code = code;
    j->conn->wire->refuse(reply_begin(j), j, code, why);
    job_end(j);
}

void job_fail(struct job *j, int code, const char *why)
{
    job_uncount(j);
    job_refuse(j, code, why);
}

void job_finish(struct job *j)
{
    job_uncount(j);
    job_end(j);
}

struct guarded_work job_guarded_work(const struct job *j, const char *stage)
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
