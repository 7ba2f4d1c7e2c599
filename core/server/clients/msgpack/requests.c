#include "core/server/clients/msgpack/requests.h"

#include <stdio.h>

#include "core/server/clients/mirror_leases.h"
#include "core/server/clients/msgpack/grants.h"
#include "core/server/clients/msgpack/history.h"
#include "core/server/clients/msgpack/mirrors.h"
#include "core/server/clients/msgpack/recipe_plan.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/clients/msgpack/rules.h"
#include "core/server/clients/msgpack/users.h"
#include "core/session/lease.h"
#include "core/session/session.h"

void requests_fini(struct requests *q)
{
    buf_fini(&q->wants);
    buf_fini(&q->args);
}

int requests_refuse(struct rpc_values *v, int code, const char *text)
{
    snprintf(v->why, sizeof v->why, "%s", text);
    return code;
}

/* --- sessions --- */

static int open_ask(struct rpc_values *v, struct job *j)
{
    const struct rpc_value *timeout = &v->SESSION_OPEN.timeout_ms, *lease = &v->SESSION_OPEN.lease_ms;
    const uint64_t ms = timeout->given ? timeout->number : SESSION_TIMEOUT_DEFAULT_MS;

    if (ms < SESSION_TIMEOUT_MIN_MS || ms > SESSION_TIMEOUT_MAX_MS) {
        snprintf(v->why, sizeof v->why, "timeout_ms must be %u to %u",
                 SESSION_TIMEOUT_MIN_MS, SESSION_TIMEOUT_MAX_MS);
        return ERR_BAD_OPTION;
    }
    if (lease->given && (lease->number < LEASE_TTL_MIN_MS || lease->number > LEASE_TTL_MAX_MS))
        return requests_refuse(v, ERR_BAD_OPTION, "a lease must last 1 second to 30 days");
    job_build_open(j, lease_bound_ms(lease->number) + ms);
    return 0;
}

static int session_attach(struct rpc_values *v, struct job *j)
{
    const struct bytes secret = v->SESSION_ATTACH.secret.bytes;

    if (secret.len != sizeof j->secret) {
        return requests_refuse(v, ERR_BAD_SECRET,
                               "`secret` must be the 16 bytes that session.open returned");
    }
    job_build_attach(j, v->SESSION_ATTACH.id.number, secret);
    j->auxiliary = v->SESSION_ATTACH.auxiliary.number != 0;
    return 0;
}

/* Builds the job for a method on an existing session. */
static int session_ask(struct rpc_values *v, struct job *j)
{
    /* The session ID is the first argument of every such method. */
    const uint64_t id = v->SESSION_RENEW.id.number;

    if (id == 0)
        return requests_refuse(v, ERR_BAD_PARAMS, "a session ID must be 1 or higher");
    if (j->method == METHOD_SESSION_ATTACH) return session_attach(v, j);
    if (j->method == METHOD_SESSION_RENEW) {
        job_build_renew(j, id);
    } else {
        job_build_close(j, id);
    }
    return 0;
}

static int session_ack_ask(struct requests *q, struct rpc_values *v, struct job *j)
{
    const msgpack_object_array *except = &v->SESSION_ACK.except.any->via.array;
    struct request r = { .kind = REQUEST_ACK,
                         .session = v->SESSION_ACK.id.number,
                         .target_seq = v->SESSION_ACK.through.number };

    if (r.session == 0)
        return requests_refuse(v, ERR_BAD_PARAMS, "a session ID must be 1 or higher");
    buf_clear(&q->args);
    for (uint32_t i = 0; i < except->size; i++)
        buf_put_u64(&q->args, except->ptr[i].via.u64);
    r.except = buf_bytes(&q->args);
    static_assert(SESSION_EXCEPT_MAX == 8192, "the message names it");
    if (!session_list_is_valid(r.except)) {
        return requests_refuse(v, ERR_BAD_PARAMS,
                               "the sequence numbers in `except` must be in ascending "
                               "order, and there can be at most 8192");
    }
    job_build_write(j, &r);
    return 0;
}

/* Forces a session to end; any connection may request this. The session's locks enter their
 * lock delay, which does not happen when a client closes its own session. */
static int session_end(struct rpc_values *v, struct job *j)
{
    job_build_write(j, &(struct request){ .kind = REQUEST_SESSION_CLOSE,
                                          .session = v->SESSION_END.id.number,
                                          .ack = REQUEST_CLOSE_FORCED });
    j->kind = JOB_PLAIN;
    j->express = true;
    j->session = 0;
    return 0;
}

int request_to_job(struct requests *q, struct rpc_values *v, struct job *j)
{
    switch ((enum method) j->method) {
    case METHOD_SESSION_OPEN:
        return open_ask(v, j);
    case METHOD_SESSION_ATTACH:
    case METHOD_SESSION_RENEW:
    case METHOD_SESSION_CLOSE:
        return session_ask(v, j);
    case METHOD_SESSION_ACK:
        return session_ack_ask(q, v, j);
    case METHOD_SESSION_END:
        return session_end(v, j);
    case METHOD_GRANT_WATCH:
        grants_build_read(v, j);
        return 0;
    case METHOD_CREATE:
        return requests_create(q, v, j);
    case METHOD_SET:
        return requests_set(q, v, j);
    case METHOD_PUT:
        return requests_put(q, v, j);
    case METHOD_DELETE:
        return requests_delete(q, v, j);
    case METHOD_TOUCH:
        return requests_touch(q, v, j);
    case METHOD_DELETE_TREE:
        return requests_delete_tree(q, v, j);
    case METHOD_COPY:
        return requests_copy(q, v, j);
    case METHOD_QUOTA_SET:
        return requests_quota_set(q, v, j);
    case METHOD_MULTI:
        return requests_multi(q, v, j);
    case METHOD_GET:
    case METHOD_STAT:
        return requests_get(v, j);
    case METHOD_CHILDREN:
        return requests_children(v, j);
    case METHOD_TREE:
        return requests_tree(v, j);
    case METHOD_QUOTA_LIST:
        return requests_level(v, &v->QUOTA_LIST.read, j);
    case METHOD_WATCH:
        return requests_watch(v, j);
    case METHOD_WATCH_MANY:
        return requests_watch_many(v, j);
    case METHOD_UNWATCH:
        return requests_unwatch(v, j);
    case METHOD_HISTORY:
    case METHOD_HISTORY_GET:
    case METHOD_HISTORY_ERASE:
        return history_request(q, v, j);
    case METHOD_MIRROR_ENABLE:
        return mirrors_enable(q, v, j);
    case METHOD_MIRROR_DISABLE:
        return mirrors_disable(q, v, j);
    case METHOD_MIRROR_LIST:
        return requests_level(v, &v->MIRROR_LIST.read, j);
    case METHOD_MIRROR_LEASE:
        job_build_lease(j, v->MIRROR_LEASE.watch.number);
        return 0;
    case METHOD_CALL:
        return requests_call(q, v, j);
    case METHOD_QUERY:
        return requests_query(q, v, j);
    case METHOD_CALL_CANCEL:
        return requests_cancel(v, j);
    case METHOD_RECIPE_PLAN:
        return recipe_plan_request(v, j);
    case METHOD_MEMBER_LIST:
        return requests_member_list(v, j);
    case METHOD_MEMBER_ADD:
    case METHOD_MEMBER_PROMOTE:
    case METHOD_MEMBER_DEMOTE:
    case METHOD_MEMBER_REMOVE:
    case METHOD_MEMBER_JOIN:
        return requests_member_change(v, j);
    case METHOD_UPGRADE:
        return requests_upgrade(v, j);
    case METHOD_TRANSFER:
        return requests_transfer(v, j);
    case METHOD_USER_ALLOW:
    case METHOD_USER_DENY:
        return rules_request(q, v, j);
    case METHOD_USER_CAN:
        return rules_ask(v, j);
    case METHOD_USER_ADD:
    case METHOD_USER_REMOVE:
        return users_request(v, j);
    case METHOD_USER_LIST:
        buf_put_bytes_raw(&j->body, v->USER_LIST.user.bytes);
        return requests_level(v, &v->USER_LIST.read, j);
    case METHOD_HELLO:
    case METHOD_PING:
    case METHOD_STATUS:
    case METHOD_CLIENT_NAME:
    case METHOD_MIRROR_RELEASE:
    case METHOD_CLIENT_LIST:
    case METHOD_SESSION_LIST:
    case METHOD_TOP:
    case METHOD_SLOW:
    case METHOD_RECIPE_STATS:
    case METHOD_RECIPE_WAITING:
    case METHOD_RECIPE_LOG:
    case METHOD_LOCK_LIST:
    case METHOD_USER_REFUSED:
    case METHOD_CERTIFICATES:
    case METHOD_CLUSTER_INIT:
    case METHOD_BACKUP_READ:
    case METHOD_NONE:
    case METHOD_COUNT:
        break;
    }
    return ERR_UNKNOWN_METHOD; /* protocol.c answers the others directly */
}
