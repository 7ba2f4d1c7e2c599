#include "core/server/clients/job_builders.h"

#include <sys/random.h>

#include "core/base/check.h"
#include "core/server/setup/lineage.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/authenticate.h"
#include "core/session/lease.h"

/* --- sessions --- */

void job_build_open(struct job *j, uint64_t timeout_ms)
{
    job_build_marked_open(j, timeout_ms, 0);
}

void job_build_marked_open(struct job *j, uint64_t timeout_ms, uint64_t lineage)
{
    _Static_assert(sizeof j->secret == LINEAGE_PASSWORD_BYTES, "a secret is a password");
    CHECK(timeout_ms >= SESSION_TIMEOUT_MIN_MS);
    CHECK(timeout_ms % LEASE_BOUND_UNIT_MS <= SESSION_TIMEOUT_MAX_MS);
    CHECK(getrandom(j->secret, sizeof j->secret, 0) == (ssize_t) sizeof j->secret);
    lineage_mark_password(lineage, j->secret);
    j->timeout_ms = timeout_ms % LEASE_BOUND_UNIT_MS;
    job_build_write(j,
                    &(struct request){ .kind = REQUEST_SESSION_OPEN,
                                       .timeout_ms = timeout_ms,
                                       .secret = bytes_of(j->secret, sizeof j->secret) });
    j->kind = JOB_OPENS;
    j->express = true;
}

static void renewal(struct job *j, enum job_kind kind, uint64_t session)
{
    j->class = JOB_READ;
    j->kind = kind;
    j->renew = session;
    j->express = true;
}

void job_build_attach(struct job *j, uint64_t session, struct bytes secret)
{
    CHECK(secret.len == sizeof j->secret);
    memcpy(j->secret, secret.ptr, secret.len);
    renewal(j, JOB_ATTACHES, session);
}

void job_build_renew(struct job *j, uint64_t session)
{
    j->session = session;
    renewal(j, JOB_RENEWS, session);
}

void job_build_close(struct job *j, uint64_t session)
{
    job_build_write(j,
                    &(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = session });
    j->kind = JOB_CLOSES;
    j->express = true;
}

/* --- requests that go through the log --- */

void job_build_write(struct job *j, const struct request *r)
{
    j->class = r->kind == REQUEST_CALL ? JOB_CALL : JOB_WRITE;
    j->session = r->session;
    struct request named = *r;

    named.by = auth_principal(j->conn);
    j->flow = auth_flow(j->conn);
    request_encode(&j->body, &named);
}

/* --- queries --- */

void job_build_query(struct job *j, const struct query *q)
{
    j->kind = JOB_QUERIES;
    buf_put_bytes(&j->body, q->recipe);
    buf_put_bytes(&j->body, q->function);
    buf_put_bytes(&j->body, q->args);
}

struct query query_of(const struct job *j)
{
    struct reader r = reader_of(buf_bytes(&j->body));
    struct query query = { .recipe = read_bytes(&r, SIZE_MAX) };

    query.function = read_bytes(&r, SIZE_MAX);
    query.args = read_bytes(&r, SIZE_MAX);
    query.by = j->conn->who.key;
    query.tries = j->tries;
    return query;
}

/* --- watches --- */

/* The job's body is a raw copy of `args`, followed by the path. */
void job_build_watch(struct job *j, enum job_kind kind, const struct watch_args *args)
{
    j->kind = kind;
    j->resumes |= args->resumes;
    buf_put(&j->body, args, sizeof *args);
    buf_put_bytes_raw(&j->body, args->path);
}

struct watch_list watch_list_of(const struct job *j)
{
    return (struct watch_list){ reader_of(buf_bytes(&j->body)) };
}

bool watch_list_next(struct watch_list *list, struct watch_args *args)
{
    if (reader_left(&list->r) == 0) return false;
    memcpy(args, read_raw(&list->r, sizeof *args).ptr, sizeof *args);
    args->path = read_raw(&list->r, args->path.len);
    return true;
}
