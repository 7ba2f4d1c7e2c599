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
    struct scripts scripts; /* must be first */
    struct scripts *counted;
    uint64_t began_us;      /* the disk's total wait when the current work began */
    uint64_t turn_began_us; /* the same for the replica's turn */
    uint64_t spent_us;      /* the current work's time, excluding disk waits */
    uint64_t until_us;      /* the loop is busy until then */
};

/* Call when the server starts. Returns the script host that the replica must use. */
struct scripts *cpu_time_scripts(struct server *n, struct scripts *counted);

/* Call these around a loop iteration or a tick. */
void cpu_time_begin(struct server *n);
void cpu_time_end(struct server *n, const char *what);

/* The replica's turn may begin by applying a batch from an earlier peer message. This takes back
 * the time of that batch's reads. */
void cpu_time_batch_applied(struct server *n);

/* Charges a batch that this server resolved. */
void cpu_time_resolved(struct server *n, struct bytes batch);
void cpu_time_applied(struct server *n, const struct txn *t);

#endif
