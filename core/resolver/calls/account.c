#include "core/resolver/calls/account.h"

#include "core/base/check.h"

/* --- waiting calls and held requests --- */

/* A few users can fill the cluster's limit, so it does not apply to an account within this size. */
enum { SMALL_ACCOUNT_BYTES = PENDING_BYTES_MAX / 1024 };

bool kept_admit(struct resolver *r, const struct user_usage *u, unsigned calls,
                size_t bytes, char why[SHARE_WHY_MAX])
{
    if (calls > 0 && !share_admit(r->shares, u, SHARE_WAITING_CALLS, calls, why))
        return false;
    if (bytes == 0) return true;
    if (!share_admit(r->shares, u, SHARE_WAITING_BYTES, bytes, why)) return false;
    if (r->calls->kept_bytes + bytes <= PENDING_BYTES_MAX) return true;
    if (u != NULL && u->used[SHARE_WAITING_BYTES] + bytes <= SMALL_ACCOUNT_BYTES)
        return true;
    if (why == NULL) return false;
    strcpy(why, "the total size of all waiting calls has reached the limit of 64 MiB: "
                "retry later");
    return false;
}

static uint64_t user_bytes_max(const struct resolver *r)
{
    const uint64_t max = r->shares == NULL ? 0 : r->shares->max[SHARE_WAITING_BYTES];

    return max == 0 || max > PENDING_BYTES_MAX ? PENDING_BYTES_MAX : max;
}

/* A call inherits the charge for a shared path without admission. True: the limit is far exceeded,
 * and not even the free bytes may be used, because they would supply further paths to inherit. */
static bool kept_is_overdrawn(const struct resolver *r, const struct user_usage *u)
{
    const uint64_t max = u == NULL ? PENDING_BYTES_MAX : user_bytes_max(r);

    return (u == NULL ? r->calls->kept_bytes : u->used[SHARE_WAITING_BYTES]) >
           max + max / 8;
}

/* U3. `more` wraps for bytes that are removed. */
static void kept_change(struct resolver *r, struct user_usage *u, uint64_t more)
{
    if (u != NULL) {
        const uint64_t max = user_bytes_max(r), before = u->kept_bytes;
        const uint64_t used = u->used[SHARE_WAITING_BYTES] += more;

        u->kept_bytes = used < max ? used : max;
        more = u->kept_bytes - before;
    }
    r->calls->kept_bytes += more;
}

void kept_add(struct resolver *r, struct user_usage *u, unsigned calls, size_t bytes)
{
    kept_change(r, u, bytes);
    if (u != NULL) u->used[SHARE_WAITING_CALLS] += calls;
}

void kept_remove(struct resolver *r, struct user_usage *u, unsigned calls, size_t bytes)
{
    kept_change(r, u, -(uint64_t) bytes);
    if (u == NULL) return;
    CHECK(u->used[SHARE_WAITING_CALLS] >= calls); /* U2 */
    u->used[SHARE_WAITING_CALLS] -= calls;
}

size_t call_kept_bytes(const struct parked_call *c, size_t more)
{
    const size_t bytes = more + c->watch_bytes + c->ref_bytes + c->until_gone.len +
                         c->sources.len + c->queue_notes.len +
                         c->copies_count * sizeof(struct call_copy);

    return c->request.len + (bytes > CALL_FREE_BYTES ? bytes - CALL_FREE_BYTES : 0);
}

bool call_admit(struct resolver *r, const struct parked_call *c, size_t more,
                char why[SHARE_WHY_MAX])
{
    const size_t bytes = call_kept_bytes(c, more);
    const size_t paid = kept_is_overdrawn(r, c->account) ? 0 : c->charged;

    if (!c->waits && c->account != c->usage &&
        !kept_admit(r, c->usage, 1, c->request.len, why))
        return false;
    return kept_admit(r, c->account, !c->waits, bytes > paid ? bytes - paid : 0, why);
}

/* A few users can reach the limits on all calls, which must not stop the locks of the others. */
static bool is_one_of_few(const struct user_usage *u, size_t request_len)
{
    enum { FEW_CALLS = 16, SMALL_BYTES = 1024 };

    return u != NULL && u->used[SHARE_WAITING_CALLS] < FEW_CALLS &&
           request_len <= SMALL_BYTES;
}

bool cluster_admit(uint64_t count, const struct user_usage *u, size_t request_len)
{
    const uint64_t reserve = is_one_of_few(u, request_len) ? WAITING_CALLS_MAX / 16 : 0;

    return count < WAITING_CALLS_MAX + reserve;
}

bool origin_admit(const struct resolver *r, const struct user_usage *u, uint32_t origin,
                  size_t request_len)
{
    const struct origin_calls *o = &r->calls->by_origin[origin];

    if (is_one_of_few(u, request_len)) return true;
    if (u == NULL) {
        return o->count < PENDING_COUNT_MAX - PENDING_COUNT_MAX / 128 &&
               o->request_bytes + request_len <= PENDING_BYTES_MAX - 2 * REQUEST_BYTES_MAX;
    }
    return o->count < PENDING_COUNT_MAX * ORIGIN_WAITING_PERCENT / 100 &&
           o->request_bytes + request_len <=
               PENDING_BYTES_MAX / 100 * ORIGIN_WAITING_PERCENT;
}

void origin_add(struct resolver *r, uint32_t origin, size_t request_len)
{
    r->calls->by_origin[origin].count++;
    r->calls->by_origin[origin].request_bytes += request_len;
}

void origin_remove(struct resolver *r, uint32_t origin, size_t request_len)
{
    r->calls->by_origin[origin].count--;
    r->calls->by_origin[origin].request_bytes -= request_len;
}

/* A part of what a server lets a user hold beyond its waiting calls. */
static uint64_t room_for_copies(const struct resolver *r, enum share_kind transit,
                                uint64_t max)
{
    const uint64_t share = r->shares == NULL ? 0 : (r->shares->max[transit] + 3) / 4;

    return share != 0 && share < max ? share : max;
}

bool calls_are_many(const struct resolver *r, size_t request_len)
{
    enum { PART = 4 * CALL_ASKERS_MAX };
    uint64_t count = 0, bytes = request_len;

    for (uint32_t origin = 0; origin <= NODES_MAX; origin++) {
        count += r->calls->by_origin[origin].count;
        bytes += r->calls->by_origin[origin].request_bytes;
    }
    return count >= room_for_copies(r, SHARE_REQUESTS, PENDING_COUNT_MAX / PART) ||
           bytes >= room_for_copies(r, SHARE_REQUEST_BYTES, PENDING_BYTES_MAX / PART);
}

void call_charge(struct resolver *r, struct parked_call *c)
{
    c->charged = call_kept_bytes(c, 0);
    kept_add(r, c->usage, 1, c->request.len);
    kept_add(r, c->account, 0, c->charged - c->request.len);
}

void call_uncharge(struct resolver *r, struct parked_call *c)
{
    kept_remove(r, c->usage, 1, c->request.len);
    kept_remove(r, c->account, 0, c->charged - c->request.len);
    c->charged = 0;
}

void call_recharge(struct resolver *r, struct parked_call *c)
{
    if (c->charged == 0 || c->charged == call_kept_bytes(c, 0)) return;
    call_uncharge(r, c);
    call_charge(r, c);
}
