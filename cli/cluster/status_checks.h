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

struct server_status_limit { /* that was reached recently */
    char name[48], user[72]; /* user: "" if there is none, or the caller may not see it */
    uint64_t ago_ms;
    bool paces; /* it only paces bulk loads */
};

struct server_status { /* of one server */
    uint32_t node;     /* 0: no answer */
    uint32_t leader;   /* that it follows; 0: none */
    bool joined;       /* its cluster is bootstrapped */
    bool has_migrations;
    uint64_t cluster, recoveries;
    uint64_t time_ahead_s; /* how far its service time is ahead of the clocks */
    /* Sets of ids, 1 << (id - 1) each. */
    uint32_t members, silent; /* silent: members that do not respond to this leader */
    uint32_t voters, late;    /* late: lagging too far to help if others fail */
    struct server_status_limit limits[SERVER_STATUS_LIMITS_MAX];
    size_t limits_count;
};

struct status_checks {
    struct server_status at[SERVERS_MAX]; /* in the order of the probes */
    struct server_facts facts[SERVERS_MAX];
    size_t count;
    int leader; /* the index of the current leader; -1: none */
    bool cut_off[SERVERS_MAX];
    bool foreign[SERVERS_MAX];   /* in a different cluster than the leader */
    bool lacks_key[SERVERS_MAX]; /* it rejects a key that another server accepts */
    bool differs[SERVERS_MAX];   /* its state is corrupt */
};

/* Queries each server that responded to its probe, and compares the results. */
void status_checks_collect(struct status_checks *a, const struct probe *probes,
                           const struct servers *servers, uint64_t limit_ms);
/* Compares the statuses that are already in a->at. */
void status_checks_evaluate(struct status_checks *a, const struct probe *probes);
bool status_checks_are_complete(
    const struct status_checks *a); /* one cluster, and no server is cut off */
bool status_checks_are_consistent(const struct status_checks *a); /* no state is corrupt */
/* How many more voters may fail, according to the leader. There must be a leader
 * (CHECK). */
int status_checks_tolerates(const struct status_checks *a);
/* Prints one line for each server that lacks the key. Needs no leader. */
void status_checks_print_split(const struct status_checks *a, const struct servers *servers,
                               const char *command);
/* Prints one line for each other problem, with the remedy. */
void status_checks_print(const struct status_checks *a, const char *command);

#endif
