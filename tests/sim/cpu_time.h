/* cpu_time.h -- what a server's loop does takes time, in which nothing else happens there.
 *
 * The time is counted here, by what can be seen from outside: transactions and their ops,
 * fuel that functions use, and reads of a cold disk. None of the budgets of the product is
 * asked.
 *
 *     W3  no turn and no tick takes longer than CPU_TIME_US_MAX, whatever was asked
 *
 * What frames of peers need has been read ahead of the loop, as core/server/loop/held.h
 * sees to; so has what a server reads when it starts, or what only a judge reads. */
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
