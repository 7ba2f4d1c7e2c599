/* pulse.h -- keeps heartbeats on time while the event loop works through its clients.
 *
 * Budgets limit each kind of client work, but a server that gets only a fraction of a core can
 * still spend more than an election timeout between two timers. Every loop over connections
 * therefore calls pulse_check() between two of them. */
#ifndef CORE_SERVER_LOOP_PULSE_H
#define CORE_SERVER_LOOP_PULSE_H

#include <signal.h>
#include <stddef.h>
#include <stdint.h>

enum {
    PULSE_ITEMS = 16,      /* between two readings of the clock */
    PULSE_US = 10000,      /* of client work between two beats */
    PULSE_SIGNAL = SIGURG, /* a process without a handler ignores it */
};

struct pulse {
    uint64_t (*now_us)(void);
    /* Sends a heartbeat if one is due, and all that waits for the peers. NULL: none. */
    void (*beat)(void *ctx);
    void *ctx;
    uint64_t due_us;
    uint32_t items;
};

/* Never call it from within the replica. */
static inline void pulse_check(struct pulse *p)
{
    if (++p->items % PULSE_ITEMS != 0 || p->beat == NULL) return;
    const uint64_t now_us = p->now_us();

    if (now_us < p->due_us) return;
    p->due_us = now_us + PULSE_US;
    p->beat(p->ctx);
}

/* While 1,024 sockets stay readable, libuv polls up to 48 times before it continues the iteration,
 * unless it sees a signal. The kernel reports this one after all sockets that are readable now, so
 * each of them is still visited. The driver has a handler for it. A `local:` server has none, and its
 * thread blocks the signal. */
static inline void pulse_end_polling(void)
{
    (void) raise(PULSE_SIGNAL);
}

#endif
