#include "core/server/clients/request_slots.h"

#include "core/server/clients/user_load.h"

enum {
    ADMIN_PART =
        16, /* of the request slots and their bytes, users cannot take one such part */
    LAST_PART = 32, /* new calls do not wait in it: ORIGIN_WAITING_PERCENT */
    RENEWALS_FRACTION = 2,
    REQUESTS_FRACTION = 4,
    CALLS_FRACTION = 16, /* calls may keep their slots for hours */
};

/* The shares of several users can exceed the server's `total`. Of its last part, each user
 * therefore gets only a fraction of what is still free. */
static bool leaves_room(uint64_t total, uint64_t used, uint64_t own, uint64_t fraction)
{
    const uint64_t usable = total - total / ADMIN_PART;

    if (used >= usable) return false;
    return usable - used > total / LAST_PART || own <= (usable - used) / fraction;
}

static bool server_has_room(const struct service *s, uint64_t own_count, uint64_t own_bytes,
                            uint64_t fraction)
{
    return leaves_room(PENDING_COUNT_MAX, s->jobs.count + s->loads.orphans.count, own_count,
                       fraction) &&
           leaves_room(PENDING_BYTES_MAX, s->jobs.bytes + s->loads.orphan_bytes, own_bytes,
                       fraction);
}

bool slots_are_free(const struct conn *c)
{
    return c->load.user == NULL || server_has_room(c->service, 0, 0, 1);
}

bool slots_may_keep(const struct job *j)
{
    const struct conn *c = j->conn;

    if (c->load.user == NULL) return true;
    const uint64_t *used = c->load.user->usage.used;

    /* The connection's renewals count twice, which leaves room for the user's other connections. */
    if (j->kind == JOB_RENEWS && j->held <= LOAD_SMALL_BYTES)
        return server_has_room(c->service, c->load.user->renewals + c->renewals, 0,
                               RENEWALS_FRACTION);
    /* These can wait behind other requests for seconds, so they leave half of the last part. */
    if (load_is_for_session(j) &&
        server_has_room(c->service, PENDING_COUNT_MAX / LAST_PART / 2,
                        PENDING_BYTES_MAX / LAST_PART / 2, 1))
        return true;
    return server_has_room(c->service, used[SHARE_REQUESTS], used[SHARE_REQUEST_BYTES],
                           REQUESTS_FRACTION);
}

static bool calls_fit(const struct conn *c, enum share_kind waiting,
                      enum share_kind transit, uint64_t margin)
{
    struct user_shares *shares = &c->service->user_shares;
    const struct user_usage *usage = &c->load.user->usage;

    if (shares->max[waiting] == 0 || shares->max[transit] == 0) return true;
    if (usage->used[waiting] < shares->max[waiting] + shares->max[transit] + margin)
        return true;
    share_hit(shares, usage, transit, NULL);
    return false;
}

bool slots_have_call_room(const struct job *j)
{
    const struct conn *c = j->conn;

    if (c->load.user == NULL) return true;
    const uint64_t *used = c->load.user->usage.used;
    /* The last large call may exceed the limit by its size, and a small one may be a release. */
    const uint64_t margin = j->held <= LOAD_SMALL_BYTES ? 2 * REQUEST_BYTES_MAX : 0;

    return calls_fit(c, SHARE_WAITING_CALLS, SHARE_REQUESTS, 0) &&
           calls_fit(c, SHARE_WAITING_BYTES, SHARE_REQUEST_BYTES, margin) &&
           server_has_room(c->service, used[SHARE_WAITING_CALLS],
                           used[SHARE_WAITING_BYTES] + j->held, CALLS_FRACTION);
}

bool slots_allow_move(const struct conn *c, const struct user_load *to)
{
    if (to == NULL || !c->admission.admitted) return true;
    const struct load_charge *held = &c->load.charged;
    const uint64_t *used = to->usage.used;

    if (held->calls > 0 &&
        !server_has_room(c->service, used[SHARE_WAITING_CALLS] + held->calls,
                         used[SHARE_WAITING_BYTES] + held->call_bytes, CALLS_FRACTION))
        return false;
    return held->requests == 0 ||
           server_has_room(c->service, used[SHARE_REQUESTS] + held->requests,
                           used[SHARE_REQUEST_BYTES] + held->request_bytes,
                           REQUESTS_FRACTION);
}
