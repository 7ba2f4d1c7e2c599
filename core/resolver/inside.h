/* inside.h -- what the files of this directory share: the dispatch of requests, and the kinds of
 * request that belong to no subject. Only they and tests include it. README.md lists the subjects. */
#ifndef CORE_RESOLVER_INSIDE_H
#define CORE_RESOLVER_INSIDE_H

#include "core/resolver/acl_upgrade.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/zookeeper_writes.h"

/* resolver.c */
uint64_t who_asks(const struct resolver *r, const struct request *q);

/* writes.c */
void write_resolve(struct resolver *r, const struct asker *a, const struct request *q);
/* Checks the conditions of a call. False: the call has been rejected or put off. */
bool guards_pass(struct resolver *r, const struct asker *a, const struct request *q);

/* auth_reserved.c: 0, or ERR_RESERVED with r->out's message. */
int reserved_write_check(struct resolver *r, const struct want *w);

/* auth_rules.c */
struct auth_rules *auth_rules_new(void);
void auth_rules_clear(struct auth_rules *rules);
void auth_rules_free(struct auth_rules *rules);
/* What the wants of one request have done to users so far. It begins as zero. */
struct rules_request {
    uint64_t lookup_work; /* spent on the names of functions, in the units of tx->work */
    bool deletes;         /* rules_deleted_check() is due */
};
/* The rules of a user are stored only when they can be read, whoever writes them: 0, or a code
 * with r->out's message. */
int rules_stored_check(struct resolver *r, const struct want *w, struct rules_request *request);
/* After all wants: 0, or ERR_IN_USE with r->out's message if a remaining user inherits from
 * one that the request has deleted. `*index` is then the want that deleted it. */
int rules_deleted_check(struct resolver *r, const struct request *q, uint32_t *index);
/* Whether another user has the rule `like USER`. If so, it appends an explanation to `why`.
 * Both functions may instead give way (r->attempt.io_budget), and then find nothing. */
bool rules_have_heir(struct resolver *r, struct bytes user, struct buf *why);
/* Before the want is resolved: what it replaces. */
int rules_keep(struct resolver *r, const struct want *w);

/* upgrade.c */
void level_resolve(struct resolver *r, const struct asker *a, const struct request *q);

/* auth_users.c */
void user_resolve(struct resolver *r, const struct asker *a, const struct request *q);
/* A key whose answer was lost, perhaps, asked for again. False: this is something else. */
bool user_repeat(struct resolver *r, const struct asker *a, const struct request *q);

/* shares_check.c: U1 of session_counts.h and U2 of account.h */
void shares_check(struct resolver *r);

#endif
