/* background.h -- isolates the items of work that the leader starts itself: the end of a session,
 * the expiry of a node, a step of a timer or a migration, or the retry of a cleanup.
 *
 * The cause of such work is in the replicated state, so whatever goes wrong with an item goes wrong
 * on every leader. An item is skipped if its transaction cannot be committed, or if it has crashed
 * or stalled a server (core/machine/quarantine.h). The caller leaves it due, goes on with the other
 * items, and tries again after BACKGROUND_RETRY_MS. */
#ifndef CORE_RESOLVER_TXN_BACKGROUND_H
#define CORE_RESOLVER_TXN_BACKGROUND_H

#include "core/machine/quarantine.h"

struct resolver;

enum {
    BACKGROUND_RETRY_MS = 2000,
    BACKGROUND_SKIPPED_MAX = 64, /* that are remembered; more are only retried sooner */
    BACKGROUND_NAME_BYTES_MAX = 200,
};

struct skipped_item {
    const char *stage;
    char
        name[BACKGROUND_NAME_BYTES_MAX + 1]; /* a session, a path or a recipe; may be cut */
    int code;
    uint64_t fingerprint, failed_ms, log_from_ms;
};

struct background {
    struct skipped_item skipped[BACKGROUND_SKIPPED_MAX];
    uint32_t count;
    int code; /* of the item in progress; txn_commit() sets it when it fails */
};

/* `name` identifies the item on every server, and is borrowed until background_leave(). */
struct guarded_work background_work(const char *stage, struct bytes name);
/* 0: the caller does the work, and calls background_leave(). Otherwise the reason to skip it. */
int background_enter(struct resolver *r, struct guarded_work *w);
/* 0, or the error with which a commit failed since background_enter(). */
int background_leave(struct resolver *r, const struct guarded_work *w);
/* Forgets the items that are no longer due, for example because an operator has deleted them. */
void background_tick(struct resolver *r);
void background_clear(struct background *b); /* when the term ends */

/* An operator has suspended all background work: struct quarantine.suspends_background. */
bool resolver_is_suspended(const struct resolver *r);
/* The number of skipped items. Servers that do not lead have none. */
uint32_t resolver_skipped(const struct resolver *r);
/* The next item to log, or NULL. An item is logged once a minute. Borrowed. */
const struct skipped_item *resolver_take_skipped(struct resolver *r);

#endif
