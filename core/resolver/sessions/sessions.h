/* sessions.h -- opens sessions, keeps their deadlines, and ends them. */
#ifndef CORE_RESOLVER_SESSIONS_SESSIONS_H
#define CORE_RESOLVER_SESSIONS_SESSIONS_H

#include "core/resolver/calls/calls.h"
#include "core/session/expiry.h"

struct renewals {
    uint64_t at;                 /* a new leader knows the sessions up to this one */
    bool loaded;                 /* ... and all of them */
    struct idle_sessions before; /* until then: the marks of the reign before */
    struct buf to_mark, to_lift;
    struct work_item work; /* loads sessions and writes marks */
    uint64_t lifted_zxid;  /* the newest transaction that lifts a mark */
};

struct sessions {
    struct expiry *expiry;
    struct renewals renewals;
    struct work_item dispatch; /* moves due sessions to the queues of their users */
    struct list due;           /* of leases.c: the sessions in those queues */
    struct list endings; /* of endings.c: sessions that are over and have nodes left */
    struct table endings_by_session;
    uint64_t expiries;
};

/* leases.c */
struct sessions *sessions_new(void);
void sessions_free(struct sessions *s); /* after leases_clear() */
void lease_open(struct resolver *r, const struct asker *a, const struct request *q);
void lease_close(struct resolver *r, const struct asker *a);
/* Whether the asker may have one more session. False: the request was rejected, or is put off until the
 * new leader has counted all sessions. */
bool session_is_admitted(struct resolver *r, const struct asker *a);
void leases_clear(struct resolver *r);
void leases_poll(struct resolver *r); /* in each tick */

/* lease_calls.c */
/* False: the call is for a recipe. */
bool lease_takes_call(struct resolver *r, const struct asker *a, const struct request *q);
uint64_t lease_left_ms(struct resolver *r, uint64_t session); /* 0: it is no lease */
/* The lease whose record this node is, or 0. */
uint64_t lease_of_record(struct resolver *r, struct bytes path, const struct node *n);
/* For a new request in a session. True: the session has become a lease, and the request was rejected. */
bool lease_rejects(struct resolver *r, const struct asker *a, const struct request *q);

/* endings.c */
/* Ends the asker's session, which lives, unless is_put_off() is true afterwards. False: that is
 * quarantined, and it lives on. */
bool ending_begin(struct resolver *r, const struct asker *a, bool expired);
/* Lets the asker hear when a session that is over has lost its last node. False: there is no such
 * session, or somebody else waits for it. */
bool ending_join(struct resolver *r, const struct asker *a);
void ending_found(struct resolver *r, uint64_t id); /* by a new leader */
/* After a transaction has marked a lease as ended. A lease has no waiting calls. */
void ending_of_lease(struct resolver *r, uint64_t id);
void endings_clear(struct resolver *r);

/* session_renewals.c */
void renewals_start(struct resolver *r);
void renewals_init(struct renewals *n);
void renewals_poll(struct resolver *r); /* in each tick */
void renewals_clear(struct resolver *r);
void renewal_by_request(struct resolver *r, uint64_t session); /* before it is resolved */
void renewals_load_some(struct resolver *r); /* takes over the next few sessions */

#endif
