/* cpu_time.h -- simulates the time that a server's event loop spends on its work, during
 * which that server does nothing else.
 *
 * The time is computed from what is visible outside the server: transactions and their
 * operations, the fuel that recipes use, and reads from a cold disk. It does not rely on
 * the server's own budgets.
 *
 *     W3  No loop iteration and no tick takes longer than CPU_TIME_US_MAX, for any request.
 *
 * Some reads cost no time: those for peer messages, which core/server/loop/held.h
 * prefetches, those at startup, and those of checkers. */
#ifndef TESTS_SIM_CPU_TIME_H
#define TESTS_SIM_CPU_TIME_H

#include "core/machine/batch.h"
#include "core/machine/script.h"

enum { CPU_TIME_US_MAX = 50000 };

struct server;

struct cpu_time_clock {
    struct scripts scripts; /* first: the server's own, whose runs are counted */
    struct scripts *counted;
    uint64_t began_us; /* of the disk's waits, when the work at hand began */
    uint64_t spent_us; /* by the work at hand, those waits aside */
    uint64_t until_us; /* the loop is busy until then */
};

/* At each start: what the replica is to run its functions with. */
struct scripts *cpu_time_scripts(struct server *n, struct scripts *counted);

/* Around a turn or a tick. */
void cpu_time_begin(struct server *n);
void cpu_time_end(struct server *n, const char *what);

void cpu_time_resolved(struct server *n, struct bytes batch); /* that it has made itself */
void cpu_time_applied(struct server *n, const struct txn *t);

#endif
