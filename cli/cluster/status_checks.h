/* status_checks.h -- cross-checks the status of all servers, to see whether they form
 * one cluster. The result determines the exit status of `tidelock status`. */
#ifndef CLI_CLUSTER_STATUS_CHECKS_H
#define CLI_CLUSTER_STATUS_CHECKS_H

#include "cli/common/probe.h"
#include "core/health/facts.h"

enum { SERVER_STATUS_LIMITS_MAX = 16 };

#define STATUS_SPLIT_FINDING                                                               \
    "there may be two clusters: %s rejects this client's key, but another server accepts " \
    "it"
#define STATUS_SPLIT_ADVICE                                                                \
    "run `tidelock member list` as root on both servers, and compare the members; "        \
    "see " MANUAL "operations/troubleshooting.md"

#define STATUS_OBSOLETE_FINDING                                                            \
    "server %u has obsolete data, because the cluster was restored or recovered on "       \
    "another server"
#define STATUS_OBSOLETE_ADVICE                                                             \
    "do not recover it. Stop it, run `tidelockd set-aside` on its machine, and start it "  \
    "again with `bootstrap = auto`, or with `join` set to a server of the rebuilt cluster"

struct server_status_limit { /* a limit that was reached recently */
    /* `user` is "" if the limit is not per user, or if the caller may not see the name. */
    char name[48], user[72];
    uint64_t ago_ms;
    bool paces; /* The limit only slows down bulk loads. */
};

struct server_status {
    uint32_t node;   /* 0: no response */
    uint32_t leader; /* The leader that this server follows, or 0. */
    bool joined;     /* The server's cluster is bootstrapped. */
    bool serving;    /* The server is the leader, and its election is complete. */
    bool obsolete;   /* The cluster was restored or recovered without this server. */
    bool has_migrations, has_quotas;
    uint64_t cluster, recoveries;
    uint64_t key_until_ms; /* When this client's key expires, or 0. */
    /* How far the cluster's latest timestamp is ahead of the servers' clocks. */
    uint64_t time_ahead_s;
    /* Sets of server IDs. Each server is the bit 1 << (id - 1). */
    uint32_t members, silent; /* The `silent` members do not respond to this leader. */
    /* `late` holds the servers that lag too far behind to count towards fault tolerance. */
    uint32_t voters, late;
    uint32_t full; /* members whose disks are full */
    struct server_status_limit limits[SERVER_STATUS_LIMITS_MAX];
    size_t limits_count;
};

struct status_checks {
    struct server_status at[SERVERS_MAX]; /* in the order of the probes */
    struct server_facts facts[SERVERS_MAX];
    size_t count;
    int leader; /* the index of the current leader; -1: none */
    bool cut_off[SERVERS_MAX];
    bool foreign[SERVERS_MAX];   /* The server is not in the leader's cluster. */
    bool lacks_key[SERVERS_MAX]; /* The server rejects a key that another server accepts. */
    bool differs[SERVERS_MAX];   /* The server's state is corrupt. */
};

/* Queries each server that responded to its probe, and compares the results. */
void status_checks_collect(struct status_checks *a, const struct probe *probes,
                           const struct servers *servers, uint64_t limit_ms);
/* Calls probe_all() and status_checks_collect(), and returns how many servers responded.
 * Retries for up to two seconds if there is no leader or a server is cut off. Both happen
 * briefly during a leader transfer. */
size_t status_checks_survey(struct status_checks *a, struct probe *probes,
                            struct servers *servers, uint64_t limit_ms);
/* True if all servers belong to one cluster, and none is cut off. */
bool status_checks_are_complete(const struct status_checks *a);
/* True if no server has a corrupt state. */
bool status_checks_are_consistent(const struct status_checks *a);
/* How many more voters may fail, according to the leader. There must be a leader
 * (CHECK). */
int status_checks_tolerates(const struct status_checks *a);
/* True if the cluster keeps its quorum while server `id` is stopped. */
bool status_checks_can_spare(const struct status_checks *a, uint32_t id);
/* Prints one line for each server that rejects a key that another server accepts. Works
 * without a leader. */
void status_checks_print_split(const struct status_checks *a, const struct servers *servers,
                               const char *command);
/* Prints one line for each problem that status_checks_print_split() does not report, with
 * the remedy. */
void status_checks_print(const struct status_checks *a, const char *command);

#endif
