/* meter.h -- counts the work that this server does for a client, in both protocols.
 *
 * The unit is the step of core/watch/watch.h, about 30 ns. A task is work that the event loop cannot
 * interrupt: one read, or one transaction's events for one connection. The shared primitives add to
 * the current task: bytes of output, reads of the database, names, permission checks and ACL entries.
 * Any loop over a quantity that users control checks the task's total. At the limit,
 *
 *     a page of names or nodes    ends early
 *     ZooKeeper's setWatches      continues in a later iteration
 *     a read that must be atomic  fails
 *     a watch                     gets `lagged`
 *
 * The total is then charged to the connection's slice of the iteration (share.h) and to its user's
 * share of time (user_load.h). Events cannot wait, so they draw on their user's pool instead. */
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
    /* Ends a user's turn even if its requests were not metered: two ticks of the CPU clock. */
    METER_SLICE_CPU_MS = 20,
    METER_REVIEWS_MS = 50, /* in one iteration, for checking watches against new rules */
    METER_REVIEWS_END_MS = 70,  /* even a check that has begun ends */
    METER_OVERDUE_CPU_MS = 110, /* of one read; more than METER_ATOMIC_STEPS stand for */
    METER_LISTED_BYTES_OF_A_MS = 128 << 10, /* a list of long names may take longer */
    METER_PAGE_NAMES_MIN = 32, /* of a page, unless they take METER_ATOMIC_STEPS */
    METER_PIECE_STEPS = 1 << 18,
    METER_PAGE_STEPS = 1 << 20,
    METER_EVENTS_STEPS = 1 << 21,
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

/* --- reads --- */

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
    return meter_cpu_ms(m) - m->began_cpu_ms < METER_REVIEWS_END_MS;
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
        (took_us < cpu_us && !meter_is_overdue(m, 0) ? took_us : cpu_us) * SHARE_UNIT_BYTES;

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
        m->steps + (excess_us + (took_us - excess_us) / 8) * SHARE_UNIT_BYTES;
    const uint64_t confirmed = meter_cpu_steps(s);

    return counted > confirmed ? counted : confirmed;
}

/* --- events --- */

/* Charges work that a transaction causes for a connection with this many watches. False: the
 * connection may not have it done. */
bool meter_afford(struct conn *c, uint64_t steps, size_t watches);
/* Even ending a watch takes time. False: there is none left for these, and the connection must close. */
bool meter_may_visit(struct conn *c, uint32_t visits);
/* `room`: the bytes that the events may add to the output. */
void meter_events_begin(struct conn *c, size_t room);
/* An encoder stops when this is true. What it has written is then discarded. */
static inline bool meter_events_are_over(const struct conn *c)
{
    const struct meter *m = &c->service->meter;

    return m->steps > m->steps_max || out_queued(&c->out) > m->queued_max;
}
/* `bytes`: of output that were copied. */
void meter_events_end(struct conn *c, size_t bytes);

#endif
