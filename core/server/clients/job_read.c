#include "core/server/clients/job_read.h"

#include "core/access/user_pace.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/job_finish.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/user_load.h"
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

/* Each read may be shorter than a tick of the CPU clock, and have a cost that no meter counts. Once
 * an iteration's reads have taken a slice, each tick therefore ends its user's turn. Returns the
 * user's time that has not yet counted as long work. */
static uint32_t add_up_cpu_time(struct conn *c, uint32_t cpu_ms)
{
    struct service *s = c->service;

    share_overdraw(&s->shares, &s->meter.answers_cpu, cpu_ms);
    if (s->meter.answers_cpu.spent >= METER_SLICE_CPU_MS)
        conn_spend(c, SHARE_TURN_COST * SHARE_UNIT_BYTES);
    if (c->load.user == NULL) return cpu_ms;
    struct share *own = &c->load.user->answers_cpu;

    if (own->spent >= PACE_LONG_MS) own->spent = 0;
    share_overdraw(&s->shares, own, cpu_ms);
    return own->spent;
}

static void charge(struct job *j, size_t response_bytes)
{
    const struct meter *m = &j->conn->service->meter;
    const uint64_t steps = meter_steps(j->conn->service);
    uint32_t cpu_ms = meter_cpu_ms(m) - m->began_cpu_ms;

    conn_spend(j->conn, response_bytes + steps);
    if (cpu_ms > 0 && !j->express) cpu_ms = add_up_cpu_time(j->conn, cpu_ms);
    load_charge_read(j, response_bytes, steps / SHARE_UNIT_BYTES * FUEL_OF_A_US, cpu_ms);
}

static bool read_unguarded(struct job *j)
{
    struct conn *c = j->conn;

    meter_begin(c->service);
    if (j->kind == JOB_WATCHES || j->kind == JOB_WATCHES_MANY) {
        const bool answered = watches_arm(j);

        charge(j, 0);
        return answered;
    }

    struct buf *out = reply_begin(j);
    const size_t before = out->len;
    int code = j->renew != 0 ? job_check_session(j) : 0;
    if (code != 0) c->wire->refuse(out, j, code, NULL);
    if (code == 0) code = c->wire->read(out, j);
    j->code = code;
    charge(j, out->len - before);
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

/* Answers from the applied state, now. False: a watch that has to catch up first, or
 * job.unfinished. All renewals look alike, so quarantining one would end every session. */
bool job_read_now(struct job *j)
{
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
