#include "core/server/clients/job_read.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/job_finish.h"
#include "core/server/clients/job_query.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/watches.h"
#include "core/session/session.h"

/* Whoever had it has lost it, and the other servers hear of it in the next turn. */
static void attach(struct conn *c, uint64_t session)
{
    struct service *s = c->service;
    const uint64_t zxid = driver_zxid(s->driver);

    if (!attached_add(c, session, zxid)) return;
    buf_put_u64(&s->announced, session);
    buf_put_u64(&s->announced, zxid);
}

/* What the job renews: if it is there, and its caller's. */
int job_check_session(struct job *j)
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

static bool read_unguarded(struct job *j)
{
    struct conn *c = j->conn;

    meter_begin(c->service);
    if (j->kind == JOB_WATCHES || j->kind == JOB_WATCHES_MANY) {
        const bool answered = watches_arm(j);

        conn_note_work(c, meter_steps(c->service));
        return answered;
    }

    struct buf *out = reply_begin(j);
    const size_t before = out->len;
    int code = j->renew != 0 ? job_check_session(j) : 0;
    if (code != 0) c->wire->refuse(out, j, code, NULL);
    if (code == 0) code = c->wire->read(out, j);
    j->code = code;
    conn_note_work(c, out->len - before + meter_steps(c->service));
    j->tries += j->unfinished;
    if (j->unfinished) return false;
    if (code == 0 && j->kind == JOB_RENEWS)
        attached_end_silent_main(c, j->renew, j->timeout_ms);
    if (code != 0 || j->kind != JOB_ATTACHES) return true;
    if (j->auxiliary) attached_add_auxiliary(c, j->renew);
    else attach(c, j->renew);
    return true;
}

struct kv_view *job_seek_view(struct job *j, struct kv_pausable *pausable)
{
    return kv_pausable_init(pausable, driver_view(j->conn->service->driver), j->tries,
                            &j->unfinished);
}

static bool query_now(struct job *j)
{
    j->unfinished = !job_query_now(j);
    j->tries += j->unfinished;
    conn_note_work(j->conn, CLOCK_EVERY_BYTES);
    return !j->unfinished;
}

/* Answers from the applied state, now. False: a watch that has to catch up first, or
 * job.unfinished. All renewals look alike, so quarantining one would end every session. */
bool job_read_now(struct job *j)
{
    if (j->kind == JOB_QUERIES) return query_now(j);
    struct quarantine *q = driver_quarantine(j->conn->service->driver);
    struct guarded_work work = job_guarded_work(j, "read");

    j->unfinished = false;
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

void job_read_and_finish(struct job *j)
{
    CHECK(job_read_now(j));
    job_finish(j);
}
