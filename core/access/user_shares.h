/* user_shares.h -- how much of each limited resource one user may hold, and how much it
 * holds.
 *
 * Shares apply with `access = closed`, to every user who is not an administrator. All keys
 * and certificates of a user draw on the same share. A server has one `struct user_shares`.
 * Whoever hands out a resource keeps a ledger for it: the service for what belongs to
 * connections, the leader's resolver for what belongs to sessions. Pure. */
#ifndef CORE_ACCESS_USER_SHARES_H
#define CORE_ACCESS_USER_SHARES_H

#include "core/access/key.h"
#include "core/base/list.h"
#include "core/base/table.h"

/* X(kind, configuration key, what is counted, what the user can do about it) */
#define SHARE_KINDS_EACH(X)                                                                \
    X(CONNECTIONS, "user-connections-max", "connections to this server",                   \
      "close some connections")                                                            \
    X(SESSIONS, "user-sessions-max", "sessions", "close some sessions")                    \
    X(WATCHES, "user-watches-max", "watches on this server", "remove some watches")        \
    X(WAITING_CALLS, "user-waiting-calls-max", "waiting calls", "cancel some calls")       \
    X(WAITING_BYTES, "user-waiting-bytes-max", "bytes of data in waiting calls",           \
      "cancel some calls")                                                                 \
    X(RESULT_BYTES, "user-result-bytes-max", "bytes of stored write results",              \
      "close some sessions to discard their results")                                      \
    X(REQUESTS, "user-requests-max", "requests in flight", "send fewer requests at once")  \
    X(REQUEST_BYTES, "user-request-bytes-max", "bytes of requests in flight",              \
      "send fewer requests at once")                                                       \
    X(OUTPUT_BYTES, "user-output-bytes-max", "bytes of unread responses",                  \
      "make the client read responses faster")                                             \
    X(BINDINGS, "user-bindings-max", "triggers, timers and migrations",                    \
      "remove unused recipes")                                                             \
    X(RATE, "user-requests-per-second", "requests per second", "send fewer requests")      \
    X(WORK, "user-work-percent", "percent of the server's time", "send fewer requests")

enum share_kind {
#define X(kind, key, what, remedy) SHARE_##kind,
    SHARE_KINDS_EACH(X)
#undef X
        SHARE_KINDS
};

enum { SHARE_WHY_MAX = 256 };
/* The default leaves three quarters of the cluster's triggers to other owners. */
enum { USER_BINDINGS_MAX = 256 };

struct user_shares {
    uint64_t max[SHARE_KINDS]; /* 0: no limit */
    uint64_t now_ms;           /* the owner keeps it current; it dates the hits */
    struct share_hits {
        uint64_t count; /* rejections; for a limit that slows a user, pauses */
        uint64_t at_ms; /* of the latest hit */
        char user[ACCESS_NAME_MAX + 1]; /* of the latest hit */
    } hits[SHARE_KINDS];
};

/* What one user holds. The ledger's owner adds to `used` and subtracts from it. */
struct user_usage {
    struct table_link link;
    struct list member; /* of user_ledger.all */
    char name[ACCESS_NAME_MAX + 1];
    uint64_t used[SHARE_KINDS];
    uint64_t kept_bytes; /* on the leader: its part of the total of waiting calls */
};

struct user_ledger {
    struct table by_name;
    struct list all;
    size_t entry_bytes;
};

extern const uint64_t SHARE_DEFAULTS[SHARE_KINDS];

const char *share_key(enum share_kind kind); /* "user-sessions-max" */

/* Any bulk load reaches such a limit, which then only paces it. That is no reason to warn.
 */
static inline bool share_is_flow_control(enum share_kind kind)
{
    return kind == SHARE_REQUESTS || kind == SHARE_REQUEST_BYTES || kind == SHARE_WORK;
}

/* Whether the user may hold `more` in addition. Always true if `s` or `u` is NULL. */
bool share_has_room(const struct user_shares *s, const struct user_usage *u,
                    enum share_kind kind, uint64_t more);
/* Counts a hit of the limit. `why`, unless NULL, receives the detail text for ERR_BUSY. It
 * starts with "limit KEY reached: ", which tells client libraries not to retry. */
void share_hit(struct user_shares *s, const struct user_usage *u, enum share_kind kind,
               char why[SHARE_WHY_MAX]);
/* share_has_room(), followed by share_hit() if there is no room. */
bool share_admit(struct user_shares *s, const struct user_usage *u, enum share_kind kind,
                 uint64_t more, char why[SHARE_WHY_MAX]);

/* Each entry is a zeroed struct of `entry_bytes` that starts with a struct user_usage. */
void user_ledger_init(struct user_ledger *l, size_t entry_bytes);
/* Frees all entries. The ledger can be used again. */
void user_ledger_clear(struct user_ledger *l);
/* Creates the entry on first use; it is valid until the ledger is cleared. Only
 * administrators create users, so clients cannot make a ledger grow. NULL for an empty
 * name. */
struct user_usage *user_ledger_entry(struct user_ledger *l, struct bytes name);
/* Returns NULL instead of adding an entry. */
struct user_usage *user_ledger_find(const struct user_ledger *l, struct bytes name);
/* Frees one entry. */
void user_ledger_remove(struct user_ledger *l, struct user_usage *u);

#endif
