/* oracles.h -- decides whether an input has failed: see README.md.
 *
 * A finding is one line, "ORACLE in ACTIVITY at FUNCTION<tab>details". The input continues
 * after a finding, unless the server crashed or an iteration is far above its limit; then the
 * process exits. */
#ifndef TESTS_FUZZ_COST_ORACLES_H
#define TESTS_FUZZ_COST_ORACLES_H

#include "tests/fuzz/requests/cluster.h"

extern const struct cluster_observer ORACLES;

/* Findings are written to the descriptor. All limits are scaled to `percent`. */
void oracles_start(int findings, uint32_t percent);
void oracles_set_activity(const char *step, const char *request);
/* While it is on, the leader must not resolve many operations before it applies any. */
void oracles_watch_backlog(bool is_on);
void oracles_report(const char *oracle, const char *details);
/* Names the calling functions. It reports only a server's own work, and each caller once. */
void oracles_report_here(const char *oracle, const char *details);
/* Without per-user limits, many connections may fill the output limit of a whole server. */
extern bool oracles_allow_server_output;
/* The library names of an administrator's recipes, up to the cluster's limit. */
extern uint32_t oracles_library_pairs;
/* Each server keeps the compiled rules of this many users, and twice while it leads. */
extern uint32_t oracles_users;
/* `retained` is the heap without the clients and the simulated disks.
 * `is_idle`: no connection or session is left. */
void oracles_check_memory(uint32_t servers, int64_t retained, bool is_idle);
/* Set while only one user sends requests, and per-user limits apply. */
extern bool oracles_expect_free_slots;

#endif
