/* status_checks.h -- cross-checks the status of all servers, to see whether they form
 * one cluster. The result determines the exit status of `tidelock status`. */
#ifndef CLI_CLUSTER_STATUS_CHECKS_H
#define CLI_CLUSTER_STATUS_CHECKS_H

#include "cli/common/probe.h"

enum { SERVER_STATUS_LIMITS_MAX = 16 };

struct server_status_limit { /* that was reached recently */
    char name[48], user[72]; /* user: "" if there is none, or the caller may not know */
    uint64_t ago_ms;
    bool paces; /* it only paces bulk loads */
};

struct server_status { /* of one server */
    uint32_t node;     /* 0: no answer */
    uint32_t leader;   /* that it follows; 0: none */
    bool joined;       /* its cluster has begun */
    bool differs;      /* its state on the disk, from what was written there */
    bool disk_full;
    bool quarantines; /* it rejects a request that crashed a server */
    uint32_t disk_us; /* for a write */
    uint64_t cluster, recoveries;
    int64_t clock_off_s;   /* its machine's clock, from the others'; 0: no matter */
    uint64_t time_ahead_s; /* the service's time there, of the clocks */
    /* Sets of ids, 1 << (id - 1) each. */
    uint32_t members, silent; /* silent: they do not answer it, a leader */
    uint32_t voters, late; /* late: so far behind that they do not help when others fail */
    struct server_status_limit limits[SERVER_STATUS_LIMITS_MAX];
    size_t limits_count;
};

struct status_checks {
    struct server_status at[SERVERS_MAX]; /* as the probes */
    size_t count;
    int leader; /* the index of the one that counts; -1: nobody leads */
    bool cut_off[SERVERS_MAX];
    bool foreign[SERVERS_MAX]; /* of another cluster than that one */
    bool differs[SERVERS_MAX]; /* its state is wrong */
};

/* Asks each server that has answered its probe, and compares. */
void status_checks_collect(struct status_checks *a, const struct probe *probes,
                           const struct servers *servers, uint64_t limit_ms);
/* The same of what is in a->at. */
void status_checks_evaluate(struct status_checks *a, const struct probe *probes);
bool status_checks_are_complete(
    const struct status_checks *a); /* one cluster, and nobody is cut off */
bool status_checks_are_consistent(
    const struct status_checks *a); /* every state is what was written */
/* How many more voters may fail, as the leader has it (CHECK: somebody leads). */
int status_checks_tolerates(const struct status_checks *a);
/* A line for each thing that is wrong, with what to do. */
void status_checks_print(const struct status_checks *a, const char *command);

#endif
