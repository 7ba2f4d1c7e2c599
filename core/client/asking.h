/* asking.h -- a call in progress, from call_ask() to its callback. All of it is under the lock.
 *
 *     asking.c       starting and finishing it
 *     asking_stop.c  deadlines and cancellation
 *     backlog.c      acquisitions that wait in the client
 *     call_wait.c    blocking until it has ended
 *     commit.c       a transaction together with a release
 *
 * No call ends within call_ask(). One that cannot be sent waits in the client's list `refused` for
 * the next turn. */
#ifndef CORE_CLIENT_ASKING_H
#define CORE_CLIENT_ASKING_H

#include "core/client/grants.h"

struct asking {
    struct list link; /* of the client's `refused` or `limited`; else alone */
    tl_client *client;
    uint64_t handle;
    uint64_t core_handle; /* of its current request, if it needs several */
    struct client_request request;
    struct buf params,
        options; /* params are decoded only after a failure, and for a grant */
    struct page_reader *listing; /* NULL: the call has one page */
    bool whole, is_pause, creates_ephemeral;
    tl_done_fn done; /* NULL: nobody wants to know */
    void *ctx;
    uint64_t began_ms;
    uint64_t scope;   /* its ID; 0: none */
    uint64_t stop_ms; /* it then ends with stop_code; NEVER_MS */
    int stop_code;
    bool in_core; /* else it ends with what follows */
    int code;
    const char *why;
    struct buf why_text; /* as in struct client_call */
    bool maybe_done;

    enum grant_role role;
    struct call_grant grant; /* it owns `release_name` */
    bool abandoned;          /* cancelled: a grant that still arrives is given back */
    bool had_hold,
        was_held; /* of a release; the latter unless the application knows of a loss */
    uint64_t deadline_ms;    /* of the new grant; NEVER_MS: none */
    struct buf granted;      /* the response, while its time limit is being refreshed */
    struct list shared_link; /* of the client's `joins`; else alone */
    uint64_t
        orphan; /* the token of a shared grant from an earlier, abandoned call; 0: none */
    struct backlog_group *group; /* NULL: it cannot wait */
    struct list backlog_link;    /* of that group, while it is held back; else alone */
    struct commit *commit;       /* of a transaction with a release; else NULL */
};

/* --- asking.c --- */

struct asking *asking_new(tl_client *c, tl_done_fn done, void *ctx);
void asking_free(struct asking *a);
void asking_send(struct asking *a);
/* Fills in the answer that its callback gets. */
void asking_answer(struct asking *a, struct answer *answer, int code, const char *message,
                   const msgpack_object *result);
/* Calls its callback, and frees it. */
void asking_finish(struct asking *a, int code, const char *message,
                   const msgpack_object *result);
/* Sends a further request for a call whose previous one has ended. */
void asking_continue(struct asking *a, struct client_request *request);
struct asking *asking_find(struct list *list, uint64_t handle);
struct asking *asking_find_pending(tl_client *c, uint64_t handle); /* NULL: it has ended */

/* --- asking_stop.c --- */

void asking_stop(struct asking *a, int code); /* the caller gets `code` in the next turn */
bool asking_may_take_effect(const struct asking *a);

/* --- backlog.c --- */

/* False: it is held back, and backlog_advance() will send it. */
bool backlog_admit(struct asking *a);
void backlog_leave(struct asking *a);

/* --- commit.c --- */

/* Before the transaction starts: fails it unless the client holds the grant. */
void commit_check(struct client_call *call);
void commit_begin(const struct client_call *call, struct asking *a); /* after its start */
/* In place of asking_finish(), because the callback must wait for the release. */
void commit_decide(struct asking *a, int code, const char *message,
                   const msgpack_object *result);
void commit_leave(struct asking *a);

#endif
