/* grants.h -- the one path of all acquisitions and releases. It knows no recipe.
 *
 * A recipe declares that a function gives a grant, and the server then names the release function in
 * the result. What is particular to a built-in recipe is in a `struct grant_function` that its
 * wrapper passes (built_in_grants.h).
 *
 * G1  A grant either reaches its caller and gets a `struct hold`, or is given back.
 * G2  A hold's deadline is never later than the time at which the servers end the grant.
 * G3  A release that has started is not stopped by a timeout or a cancellation. */
#ifndef CORE_CLIENT_GRANTS_H
#define CORE_CLIENT_GRANTS_H

#include "core/client/call.h"

struct asking;

enum grant_role {
    GRANT_NONE = 0,
    GRANT_ACQUIRE,
    GRANT_RELEASE,
    GRANT_EXTEND,
    GRANT_END, /* unlike a release it can be rejected, and the grant is then still held */
};

struct grant_function {
    const char *name;
    enum grant_role role;
    /* Why there is no grant: after a try, or at a release. NULL: the usual text. */
    const char *failure;
    /* Under the lock, after a success. `value` is the function's result. May be NULL. */
    void (*note_result)(tl_client *c, const struct call_params *p,
                        const msgpack_object *value, uint64_t sent_ms);

    /* Of an acquisition: */
    const struct grant_function *release; /* NULL: the result names it */
    const char *remaining;                /* NULL: FUNCTION._remaining */
    bool has_lease; /* note_result() sets the deadline, which can be extended */
    bool
        reports_opening; /* as in struct client_request, for loops that report each failure */
    /* Set if repeated calls share one grant and never wait. It replaces the return of a late grant. */
    void (*settle_shared)(struct asking *a, int code, const msgpack_object *value);

    /* Of a release: */
    const char *outcome; /* the field of the result that is false after a loss */
    const char
        *late_flag; /* an argument that is true for a grant that nobody has seen; or NULL */
    /* Set if it needs disk space. If that is refused, a holder node in a directory of this name is
     * deleted instead. */
    const char *holder_directory;
    bool must_hold;    /* it also fails if this client knows that the grant has ended */
    bool returns_item; /* it undoes the work, so it cannot follow a transaction */
};

extern const struct grant_function DECLARED_ACQUIRE, DECLARED_RELEASE;

/* A time limit counts from the sending of the call. If more than this fraction of it has passed
 * when the grant arrives, the call has probably waited. */
enum { HOLD_REFRESH_SHARE = 20 };

enum grant_role call_role(const struct client_call *call);

/* --- acquire.c --- */

void call_grant(struct client_call *call, const struct grant_function *f); /* NULL: none */
/* As call_recipe(), for an acquisition. `flags` are TL_TRY, TL_REENTRANT and TL_NESTED. */
void call_acquire(struct client_call *call, tl_client *c, const struct grant_function *f,
                  const char *path, uint32_t more, unsigned flags);
/* Builds the request of tl_acquire(). It is in recipes.c. */
void call_declared(struct client_call *call, tl_client *c, const char *function,
                   struct bytes args, const tl_acquire_options *options);
/* The second half of call_acquire(). The caller has counted call_flags_count() members for it. */
void call_expect_grant(struct client_call *call, const struct grant_function *f,
                       unsigned flags);
uint32_t call_flags_count(unsigned flags);

/* The rest is under the lock. `result` is a whole response. */

/* Notes a new grant's time limit. True: it has asked for a current one, and will finish `a`. */
bool grant_refresh(struct asking *a, const msgpack_object *result);
/* G1. It may turn the answer into a failure. */
void grant_settle(struct asking *a, struct answer *answer, const msgpack_object *result);
/* A client_late_fn: gives back a declared grant that an ordinary call no longer waits for. */
void grant_arrived_late(void *client, const msgpack_object *result);

/* --- release.c --- */

/* As call_recipe() with the grant's path and token. The call fails if the grant had been lost. */
void call_give_back(struct client_call *call, tl_client *c, const struct grant_function *f,
                    const tl_lock *grant, uint32_t more);
int grant_release(tl_client *c, const struct grant_function *f, const tl_lock *grant);
uint64_t grant_release_async(tl_client *c, const struct grant_function *f,
                             const tl_lock *grant, tl_done_fn done, void *ctx);
/* Builds the request of tl_release(). */
void call_release(struct client_call *call, tl_client *c, const tl_lock *grant);
/* Whether the grant is still held after a release whose caller got this code. */
bool release_was_rejected(int code);
void grant_mark_releasing(tl_client *c, const tl_lock *grant);
/* If this ordinary call releases one of the client's grants, returns how. Otherwise NULL. */
const struct grant_function *release_of_held(tl_client *c, const char *function,
                                             struct bytes args);
/* Packs the map {path, token, paths} of a grant. The caller packs `more` further members. */
void grant_pack(struct buf *out, const msgpack_object *grant, uint32_t more);

/* The rest is under the lock. */

void release_begin(struct asking *a); /* it is about to be sent */
void release_end(struct asking *a, struct answer *answer, const msgpack_object *result);
/* True: the release was refused disk space, so it has begun a delete that will finish `a`. */
bool release_fall_back(struct asking *a, int code);
/* Gives back a grant that has no hold. */
void grant_return_late(tl_client *c, const struct grant_function *f, struct bytes function,
                       const msgpack_object *grant);

#endif
