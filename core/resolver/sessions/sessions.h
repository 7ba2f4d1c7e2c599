/* sessions.h -- opens sessions, keeps their deadlines, and ends them. */
#ifndef CORE_RESOLVER_SESSIONS_SESSIONS_H
#define CORE_RESOLVER_SESSIONS_SESSIONS_H

#include "core/resolver/calls/calls.h"
#include "core/session/expiry.h"

enum {
    DROP_FUEL = 200, /* each stored result and each waiting call of a session that ends */
};

struct renewals {
    uint64_t at;                 /* a new leader knows the sessions up to this one */
    bool loaded;                 /* ... and all of them */
    struct idle_sessions before; /* until then: the marks of the reign before */
    struct buf to_mark, to_lift;
    uint64_t lifted_zxid; /* the newest transaction that lifts a mark */
};

struct sessions {
    struct expiry *expiry;
    struct renewals renewals;
    struct list
        endings; /* of leases.c: sessions that are over and have nodes left, one for each user */
    struct table endings_by_session;
    struct pace {
        uint64_t zxid, began_ms; /* of their newest step */
        uint64_t until_ms;       /* the next one waits */
    } endings_pace;
    bool endings_have_yielded;
    uint64_t expiries;
};

/* leases.c */
struct sessions *sessions_new(void);
void sessions_free(struct sessions *s); /* after leases_clear() */
void lease_open(struct resolver *r, const struct asker *a, const struct request *q);
void lease_close(struct resolver *r, const struct asker *a);
void lease_ending_found(struct resolver *r, uint64_t id); /* by a new leader */
void leases_clear(struct resolver *r);
void leases_expire_due(struct resolver *r);
void endings_go_on(struct resolver *r);
void endings_resume(struct resolver *r); /* those that wait for a recall */

/* session_renewals.c */
void renewals_start(struct resolver *r);
void renewals_tick(struct resolver *r);
void renewals_clear(struct resolver *r);
void renewal_by_request(struct resolver *r, uint64_t session); /* before it is resolved */
void renewals_load_some(struct resolver *r); /* takes over the next few sessions */

#endif
