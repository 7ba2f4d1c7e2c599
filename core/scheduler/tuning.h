/* tuning.h -- every constant that decides when work runs. They affect only order and speed. */
#ifndef CORE_SCHEDULER_TUNING_H
#define CORE_SCHEDULER_TUNING_H

enum {
    /* The time of each of the two stages in one loop iteration. A lock call needs about four
     * iterations, and a heartbeat waits for one. */
    STAGE_US = 2000,
    /* An account's time in one round. It covers dozens of small requests, so that they share
     * their cache misses, and several accounts still fit into one stage. */
    SLICE_US = 250,
    /* The most that an account can owe. A step also looks long when the whole process stalls,
     * and its account must not pay for that for long. */
    DEBT_US_MAX = 100000,
    /* A user counts as having work for this long after a step, because its next request is
     * usually at the client or at another server. */
    ACTIVE_US = 100000,
    /* How far an account may run ahead of `user-work-percent`, so that short bursts never pause. */
    BURST_US = 4000,
    /* How often the loop looks at work that waits for time, for the write gate or for the disk. */
    RETRY_US = 1000,

    /* A connection's step reads the clock after this many bytes of requests and responses. A request
     * counts as at least REQUEST_WORK_BYTES, so sixteen small ones share a reading. */
    CLOCK_EVERY_BYTES = 16 << 10,
    REQUEST_WORK_BYTES = 1 << 10,
    /* Accepts and finished TLS handshakes belong to no account yet. So many take a few milliseconds. */
    ARRIVALS_PER_ITERATION = 64,
    /* Events in about a slice, counted in watch steps. More of them for one connection and one
     * transaction wait for its turn, and a shared replay reads on after several times as many. */
    SLICE_WATCH_STEPS = 8192,

    /* What an account may change while the write gate is limited: about a thousand lock calls. */
    WRITE_BALANCE_BYTES = 2 << 20,
    /* Once new accounts have spent this much, further ones start with no balance. A few heavy
     * newcomers thus delay no light one. */
    NEW_ACCOUNTS_BYTES = 4 * WRITE_BALANCE_BYTES,
    /* A changed cell counts as this much more, because even a small one takes microseconds to apply. */
    WRITE_CELL_BYTES = 512,
    /* The most that an account can owe at the gate: one transaction of the largest size. */
    WRITE_DEBT_BYTES_MAX = 32 << 20,
    /* The gate shuts at this multiple of its threshold, or the balances of thousands of
     * connections could exhaust the memory. */
    GATE_SHUT_FACTOR = 8,
};

#endif
