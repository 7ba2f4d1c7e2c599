#include "core/client/built_in_grants.h"

#include "core/client/asking.h"

/* --- locks and elections --- */

const struct grant_function LOCK_RELEASE = { .name = "lock.release",
                                             .role = GRANT_RELEASE,
                                             .outcome = "released" };
const struct grant_function LOCK_ACQUIRE = { .name = "lock.acquire",
                                             .role = GRANT_ACQUIRE,
                                             .release = &LOCK_RELEASE,
                                             .remaining = "lock.remaining" };
const struct grant_function LOCK_ACQUIRE_ALL = { .name = "lock.acquire_all",
                                                 .role = GRANT_ACQUIRE,
                                                 .release = &LOCK_RELEASE,
                                                 .remaining = "lock.remaining" };

const struct grant_function RWLOCK_RELEASE = { .name = "rwlock.release",
                                               .role = GRANT_RELEASE,
                                               .outcome = "released" };
const struct grant_function RWLOCK_READ = {
    .name = "rwlock.read",
    .role = GRANT_ACQUIRE,
    .release = &RWLOCK_RELEASE,
    .failure = "a writer holds the lock or is waiting for it"
};
const struct grant_function RWLOCK_WRITE = { .name = "rwlock.write",
                                             .role = GRANT_ACQUIRE,
                                             .release = &RWLOCK_RELEASE };

const struct grant_function SEMAPHORE_RELEASE = { .name = "semaphore.release",
                                                  .role = GRANT_RELEASE,
                                                  .outcome = "released" };
const struct grant_function SEMAPHORE_ACQUIRE = {
    .name = "semaphore.acquire",
    .role = GRANT_ACQUIRE,
    .release = &SEMAPHORE_RELEASE,
    .failure = "the semaphore has too few free permits"
};

const struct grant_function ELECTION_RESIGN = { .name = "election.resign",
                                                .role = GRANT_RELEASE,
                                                .outcome = "resigned" };
const struct grant_function ELECTION_CAMPAIGN = { .name = "election.campaign",
                                                  .role = GRANT_ACQUIRE,
                                                  .release = &ELECTION_RESIGN,
                                                  .failure =
                                                      "another candidate is the leader",
                                                  .reports_opening = true };

static const struct grant_function ID_RELEASE = { .name = "id.release",
                                                  .role = GRANT_RELEASE,
                                                  .outcome = "released" };
static const struct grant_function ID_LEASE = { .name = "id.lease",
                                                .role = GRANT_ACQUIRE,
                                                .release = &ID_RELEASE,
                                                .failure = "no number is free" };

/* --- claims --- */

/* A claim that has waited was granted just before its response arrived. */
static void start_lease(tl_client *c, const struct call_params *p,
                        const msgpack_object *value, uint64_t sent_ms)
{
    struct hold *h = hold_find(c, rpc_uint(rpc_member(value, "token"), 0));
    const uint64_t now_ms = client_now_ms(),
                   lease_ms = rpc_uint(call_argument(p, "lease"), 0);
    const bool has_waited = now_ms - sent_ms > lease_ms / HOLD_REFRESH_SHARE;

    if (h == NULL || lease_ms == 0) return;
    h->lease_ms = lease_ms;
    h->deadline_ms = (has_waited ? now_ms : sent_ms) + lease_ms;
}

static void update_claim(tl_client *c, const struct call_params *p,
                         const msgpack_object *value, uint64_t sent_ms)
{
    struct hold *h = hold_find(c, rpc_uint(call_argument(p, "token"), 0));

    if (h == NULL) return;
    if (h->lease_ms != 0 && rpc_is_true(rpc_member(value, "extended")))
        h->deadline_ms = sent_ms + h->lease_ms;
    if (rpc_is_true(rpc_member(value, "returned"))) hold_forget(c, h->token);
}

const struct grant_function QUEUE_GIVE_BACK = { .name = "queue.give_back",
                                                .role = GRANT_RELEASE,
                                                .outcome = "returned",
                                                .late_flag = "unused",
                                                .returns_item = true,
                                                .holder_directory = "/claims" };
const struct grant_function QUEUE_DONE = {
    .name = "queue.done",
    .role = GRANT_RELEASE,
    .outcome = "done",
    .must_hold = true,
    .failure = "the claim on this queue item has ended, so the item may be delivered again"
};
const struct grant_function QUEUE_CLAIM = { .name = "queue.claim",
                                            .role = GRANT_ACQUIRE,
                                            .release = &QUEUE_GIVE_BACK,
                                            .failure = "the queue is empty",
                                            .has_lease = true,
                                            .note_result = start_lease };
const struct grant_function QUEUE_EXTEND = { .name = "queue.extend",
                                             .role = GRANT_EXTEND,
                                             .note_result = update_claim };
const struct grant_function QUEUE_RETRY = { .name = "queue.retry",
                                            .role = GRANT_END,
                                            .note_result = update_claim };

/* --- memberships --- */

static bool is_same_member(const struct call_params *p, const struct asking *other)
{
    struct call_params q;

    call_params_read(&q, METHOD_CALL, buf_bytes(&other->params));
    const bool same =
        bytes_equal(p->path, q.path) &&
        bytes_equal(rpc_bytes(call_argument(p, "id")), rpc_bytes(call_argument(&q, "id")));

    call_params_fini(&q);
    return same;
}

static struct asking *find_later_join(tl_client *c, const struct call_params *p)
{
    LIST_EACH(at, &c->joins)
    {
        struct asking *later = CONTAINER_OF(at, struct asking, shared_link);

        if (is_same_member(p, later)) return later;
    }
    return NULL;
}

static void undo_join(tl_client *c, const struct call_params *p, uint64_t token)
{
    struct client_call call;
    struct buf node = { 0 };

    buf_put_bytes_raw(&node, p->path);
    buf_put_bytes_raw(&node, BYTES_LIT("/members/"));
    buf_put_bytes_raw(&node, rpc_bytes(call_argument(p, "id")));
    call_function(&call, c, METHOD_CALL, REGISTRY_LEAVE.name);
    call_grant(&call, &REGISTRY_LEAVE);
    pack_map(call_arg(&call), 2);
    pack_str(call_member(&call, "path"), buf_bytes(&node));
    pack_uint(call_member(&call, "token"), token);
    call.persists = true;
    (void) call_ask(&call, NULL, NULL);
    buf_fini(&node);
}

/* Joins of one session with the same ID share a member, so an abandoned join is undone only if no
 * later join succeeds. The decision passes to the next join that has no response yet. */
static void settle_join(struct asking *a, int code, const msgpack_object *value)
{
    const uint64_t token = rpc_uint(rpc_member(value, "token"), 0);
    const bool is_new = code == 0 && token == rpc_uint(rpc_member(value, "version"), token);
    const uint64_t orphan = is_new ? token : a->orphan;
    struct call_params p;

    list_remove(&a->shared_link);
    if ((code == 0 && a->done != NULL) || code == ERR_SESSION_EXPIRED || orphan == 0)
        return;
    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    struct asking *later = find_later_join(a->client, &p);

    if (later != NULL) later->orphan = orphan;
    else undo_join(a->client, &p, orphan);
    call_params_fini(&p);
}

const struct grant_function REGISTRY_LEAVE = { .name = "registry.leave",
                                               .role = GRANT_RELEASE,
                                               .outcome = "left",
                                               .holder_directory = "/members" };
const struct grant_function REGISTRY_JOIN = { .name = "registry.join",
                                              .role = GRANT_ACQUIRE,
                                              .release = &REGISTRY_LEAVE,
                                              .reports_opening = true,
                                              .settle_shared = settle_join };

/* --- by name --- */

const struct grant_function *built_in_grant_function(const char *name)
{
    static const struct grant_function *const all[] = {
        &LOCK_ACQUIRE,      &LOCK_ACQUIRE_ALL, &LOCK_RELEASE,      &RWLOCK_READ,
        &RWLOCK_WRITE,      &RWLOCK_RELEASE,   &SEMAPHORE_ACQUIRE, &SEMAPHORE_RELEASE,
        &ELECTION_CAMPAIGN, &ELECTION_RESIGN,  &ID_LEASE,          &ID_RELEASE,
        &QUEUE_CLAIM,       &QUEUE_DONE,       &QUEUE_GIVE_BACK,   &QUEUE_EXTEND,
        &QUEUE_RETRY,       &REGISTRY_JOIN,    &REGISTRY_LEAVE,
    };

    for (size_t i = 0; name != NULL && i < sizeof all / sizeof all[0]; i++) {
        if (strcmp(all[i]->name, name) == 0) return all[i];
    }
    return NULL;
}
