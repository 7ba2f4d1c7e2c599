/* checks.h -- decides which facts about a cluster are problems, and what to do about them.
 *
 * `tidelock doctor`, `tidelock status`, the `user` commands and the admin page share
 * these checks, so they cannot disagree. Pure.
 *
 * Invariant H1: a check adds an "ok" finding only if it had facts to examine. */
#ifndef CORE_HEALTH_CHECKS_H
#define CORE_HEALTH_CHECKS_H

#include "core/health/facts.h"
#include "core/health/findings.h"

/* The manual's directory below share/doc/tidelock, whose prefix depends on the installation. */
#define MANUAL "docs/"

enum {
    CHECK_SLOW_DISK_US = 20000,
    CHECK_DISK_LOW_SHARE = 10, /* a disk is nearly full with less than a tenth free, */
    CHECK_DISK_LOW_GIB = 2,    /* unless this much is free */
    CHECK_CLOCK_OFFSET_S = 5,
    CHECK_CERT_WARN_DAYS = 30,
    CHECK_CERT_BAD_DAYS = 3,
    CHECK_BACKUP_AGE_HOURS = 26, /* a daily backup may be late by two hours */
    CHECK_ARCHIVE_DELAY_S = 300,
};

/* `servers` may contain entries of servers that did not respond (node 0). */
struct cluster_facts {
    const struct server_facts *servers;
    size_t count;
    uint64_t now_ms; /* UTC */
};

/* How many more voters may fail; negative if no majority responds. The arguments are sets of
 * IDs. `helping` are the voters that respond, are up to date and have a usable disk. */
int quorum_tolerates(uint32_t voters, uint32_t responding, uint32_t helping);

/* `tolerates`: how many more voters may fail. */
void check_fault_tolerance(struct findings *f, int voters, int tolerates);
void check_no_leader(struct findings *f);

/* Users or rules exist, and some server does not enforce them. */
void check_enforcement(struct findings *f, const struct cluster_facts *c);
/* The same, servers that are open to the network, and certificates that expire soon. */
void check_security(struct findings *f, const struct cluster_facts *c);
/* The disk, clock, quarantine and next start of one server. Adds only problems. */
void check_server(struct findings *f, const struct server_facts *s);
/* check_security(), check_server() of each server, backups, archives and timers. */
void check_cluster(struct findings *f, const struct cluster_facts *c);

#endif
