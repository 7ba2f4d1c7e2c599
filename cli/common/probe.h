/* probe.h -- asks one server, and no other, what it knows of itself.
 *
 * What servers tell of each other is not followed: a probe wants this server's answer, or
 * the fact that it gave none. */
#ifndef CLI_COMMON_PROBE_H
#define CLI_COMMON_PROBE_H

#include "core/base/zone.h"
#include "core/base/limits.h"
#include "core/client/protocol/servers.h"

enum { PROBE_WORD_MAX = 24 };

struct probe_member {
    uint32_t node;
    char client[SERVER_TEXT_MAX]; /* may be empty: not known to the one that was asked */
    char peer[SERVER_TEXT_MAX];
};

struct probe {
    uint32_t node;             /* 0: no answer */
    uint32_t leader;           /* 0: none known */
    char role[PROBE_WORD_MAX]; /* "leader", "follower", "learner", ... */
    char version[PROBE_WORD_MAX];
    char zone[ZONE_BYTES_MAX + 1]; /* "": none */
    uint32_t lead_priority;
    uint64_t applied, zxid, round;
    /* The level of the formats: of the cluster; the newest that its program speaks; of what is
     * stored there. A program of level 1 does not say. */
    uint32_t level, level_newest, level_stored;
    uint32_t pid;
    uint64_t uptime_ms;
    char access[PROBE_WORD_MAX]; /* "open", "watch", "closed"; "": an older server */
    bool exposed;                /* it is open, and others than its machine can reach it */
    bool tls_ends;               /* in so many days: */
    uint32_t tls_days;
    struct probe_member members[NODES_MAX];
    size_t members_count;
    char why[320]; /* of no answer */
    /* The error of a server that is running but rejects this client, such as
     * ERR_NOT_PERMITTED, ERR_BAD_KEY or ERR_BUSY; 0: it answered, or was not reached. */
    int rejection;
};

#define PROBE_CREDENTIALS_ADVICE                                                           \
    "pass --access FILE, or set TIDELOCK_TLS to the value of the server's `tls` setting"

/* 0 or ERR_UNREACHABLE with `why`; waits for limit_ms at most. */
int probe_ask(struct probe *p, const struct server *server, uint64_t limit_ms);

/* Asks every server of the list and adds the members that they name to it, so that these
 * are asked too. `probes` has SERVERS_MAX places, one for each of `servers` in the end.
 * Returns how many answered. */
size_t probe_all(struct probe *probes, struct servers *servers, uint64_t limit_ms);

/* For when no server answered: prints the error and returns the exit status. A rejection
 * takes precedence over servers that were not reached. */
int probe_report_failure(const char *command, const struct probe *probes,
                         const struct servers *servers);

/* The index of the server that the others follow, if it rejects this client; or -1. */
int probe_find_rejecting_leader(const struct probe *probes, const struct servers *servers);

/* Prints that the server with this index rejects the client; returns the exit status. */
int probe_report_rejection(const char *command, const struct probe *probes,
                           const struct servers *servers, size_t at);

/* For when servers answered, but no leader did: prints why and returns the exit status. */
int probe_report_no_leader(const char *command, const struct probe *probes,
                           const struct servers *servers);

/* The leader that a responding server follows, or 0. */
uint32_t probe_followed_leader(const struct probe *probes, size_t count);

/* The index of the leader among probes, or -1. */
int probe_find_leader(const struct probe *probes, size_t count);

/* Asks them all again and again until one leads, for limit_ms at most: its index, or -1.
 * `servers` are those given, and the members in the end. `answered`: how many did, the last
 * time; with none at all there is nothing to wait for. */
int probe_await_leader(struct probe *probes, struct servers *servers, uint64_t limit_ms,
                       size_t *answered);

/* A role as the commands print it: leader, follower, learner or down. */
const char *probe_role(const struct probe *p);

#endif
