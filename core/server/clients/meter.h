/* meter.h -- limits the size of one read, which the event loop cannot interrupt.
 *
 * The unit is the step of core/watch/watch.h, about 30 ns. Names, nodes, permission checks, ACL entries
 * and time in the database add to the current read. At its limit,
 *
 *     a page of names or nodes    ends early
 *     ZooKeeper's setWatches      continues in a later step
 *     a read that must be atomic  fails
 *
 * The meter is no price: the scheduler charges the measured time. */
#ifndef CORE_SERVER_CLIENTS_METER_H
#define CORE_SERVER_CLIENTS_METER_H

#include <stdatomic.h>

#include "core/machine/quarantine.h"
#include "core/server/clients/service_state.h"

enum {
    METER_NAME_STEPS = 16,      /* to find the next child */
    METER_NODE_STEPS = 16,      /* to find a node */
    METER_PERMISSION_STEPS = 2, /* to check a path against a user's rules */
    METER_DATA_BYTES = 128,     /* of a node that is loaded count as one step */
    METER_NAME_BYTES = 16,      /* of the path of a child that is found, likewise */
    METER_ORDINARY_READ_US = 100,
    METER_STEPS_OF_A_US = 32,
    METER_RULES_MS = 70,        /* of one report, for compiling the rules of other users */
    METER_OVERDUE_CPU_MS = 110, /* of one read; more than METER_ATOMIC_STEPS stand for */
    METER_LISTED_BYTES_OF_A_MS = 128 << 10, /* a list of long names may take longer */
    METER_PAGE_NAMES_MIN = 32, /* of a page, unless they take METER_ATOMIC_STEPS */
    METER_PIECE_STEPS = 1 << 18,
    METER_PAGE_STEPS = 1 << 20,
    METER_ATOMIC_STEPS = 3 << 20,
};

static inline void meter_add(const struct conn *c, uint64_t steps)
{
    c->service->meter.steps += steps;
}

/* Finding the next key compares it with many others that share most of its bytes. */
static inline void meter_add_name(const struct conn *c, size_t path_len)
{
    meter_add(c, METER_NAME_STEPS + path_len / METER_NAME_BYTES);
}

static inline uint32_t meter_cpu_ms(const struct meter *m)
{
    return m->cpu == NULL ? 0 : atomic_load_explicit(&m->cpu->cpu_ms, memory_order_relaxed);
}

static inline void meter_begin(struct service *s)
{
    const struct quarantine *q = driver_quarantine(s->driver);

    s->meter.steps = 0;
    s->meter.cpu = q == NULL ? NULL : q->clock;
    s->meter.began_cpu_ms = meter_cpu_ms(&s->meter);
    s->meter.database = driver_view(s->driver)->far;
    if (s->meter.database != NULL) s->meter.before = *s->meter.database;
}

/* For a report about many users. Compiled rules are kept, so a repeated report gets further. */
static inline bool meter_may_compile_rules(const struct meter *m)
{
    return meter_cpu_ms(m) - m->began_cpu_ms < METER_RULES_MS;
}

static inline bool meter_has_read_database(const struct meter *m)
{
    return m->database != NULL && (m->database->reads != m->before.reads ||
                                   m->database->took_us != m->before.took_us);
}

/* Copying what the database returns is in no step count and in no database time. The limit grows
 * with the `listed` bytes, or a slow machine would fail a list that is within its size limit. */
static inline bool meter_is_overdue(const struct meter *m, size_t listed)
{
    return meter_has_read_database(m) &&
           meter_cpu_ms(m) - m->began_cpu_ms >=
               METER_OVERDUE_CPU_MS + listed / METER_LISTED_BYTES_OF_A_MS;
}

/* The task's steps so far, apart from its output, with the database time that the CPU clock confirms.
 * A slow disk or a busy machine does not raise them, so they may decide what the client receives. */
static inline uint64_t meter_cpu_steps(const struct service *s)
{
    const struct meter *m = &s->meter;

    if (!meter_has_read_database(m)) return m->steps;
    const uint64_t took_us = m->database->took_us - m->before.took_us;
    const uint64_t cpu_us = UINT64_C(1000) * (uint32_t) (meter_cpu_ms(m) - m->began_cpu_ms);
    const uint64_t confirmed =
        (took_us < cpu_us && !meter_is_overdue(m, 0) ? took_us : cpu_us) *
        METER_STEPS_OF_A_US;

    return m->steps > confirmed ? m->steps : confirmed;
}

/* The same with the time spent waiting, for deciding when work continues. Ordinary reads of the
 * database are already counted as names and nodes, so only slower ones count in full. */
static inline uint64_t meter_steps(const struct service *s)
{
    const struct meter *m = &s->meter;

    if (!meter_has_read_database(m)) return m->steps;
    const uint64_t took_us = m->database->took_us - m->before.took_us;
    const uint64_t ordinary_us =
        (m->database->reads - m->before.reads) * METER_ORDINARY_READ_US;
    const uint64_t excess_us = took_us > ordinary_us ? took_us - ordinary_us : 0;
    const uint64_t counted =
        m->steps + (excess_us + (took_us - excess_us) / 8) * METER_STEPS_OF_A_US;
    const uint64_t confirmed = meter_cpu_steps(s);

    return counted > confirmed ? counted : confirmed;
}

#endif
