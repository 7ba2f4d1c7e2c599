/* ahead.h -- threads that read ahead of the loop, so that it need not wait for the disk.
 *
 * Internal to core/state. The loop reads through RocksDB where it stands, which is right as long
 * as the system has the files in its memory. It has not after a reboot, or when there is more
 * state than memory: then each read waits for the disk, and everybody with it. So what will be
 * read is asked for here first. The threads read it and throw it away: the system has it in
 * memory now, and the loop reads it there, as it is by then. Nothing read ahead can be old.
 * Only a parallel ask returns small values too, and state_ahead_keep() checks that they are current.
 *
 * THE DISK IS COLD while somebody had to wait for it lately: the loop more often than now and
 * then, or one of these threads at all. The system counts that for each thread. It is taken for
 * cold from the start, until these threads have read some things without a wait, or some requests
 * had nothing to read; but not where there was nothing on it.
 *
 * Users take turns, and each has at most one thread for its walks. All asks without a user share one turn.
 *
 * The threads are there from the first ask on. All calls come from the loop. */
#ifndef CORE_STATE_AHEAD_H
#define CORE_STATE_AHEAD_H

#include <pthread.h>
#include <stdatomic.h>

#include "core/state/rocks.h"
#include "core/state/state.h"

/* Walks can read a hundred megabytes, so they leave some threads to writes and peers. */
enum { AHEAD_THREADS = 4, AHEAD_WALKING_MAX = 2 };

/* In an ask for one node's cell, in place of a list's prefix length: its data is needed too. */
enum { AHEAD_WITH_DATA = 1 };

struct ahead {
    struct rocks *rocks;
    void (*on_done)(void *ctx); /* on a thread of ours: wakes the loop */
    void *ctx;
    bool always; /* the disk is taken for cold, for tests */

    uint64_t waited;          /* the system's count for the loop's thread, in its blocks */
    struct kv_far far;        /* the loop's reads */
    uint64_t seek_cpu_us;     /* the thread's CPU time after its last slow seek */
    uint64_t window_ms, window_blocks; /* what the loop has waited for since then */
    _Atomic uint64_t cold_until_ms;
    atomic_int doubts; /* so many more asks that nobody has to wait for */

    bool started; /* the threads */
    pthread_t threads[AHEAD_THREADS];
    pthread_mutex_t lock;
    pthread_cond_t wake; /* of the threads */
    pthread_cond_t idle; /* of the loop, in ahead_pause() */
    struct list lanes;   /* of the users with unfinished asks; under `lock`, as all below */
    struct list done;
    size_t values_bytes;     /* that unfinished parallel asks hold */
    uint32_t busy, walking;  /* threads that read; those of them that took a walk */
    bool paused, stopping;
};

void ahead_init(struct ahead *a, struct rocks *rocks);
void ahead_fini(struct ahead *a); /* what was not done yet is given back undone */

/* After each read of the loop from `rocks`, which began then by CLOCK_MONOTONIC. */
void ahead_note_read(struct ahead *a, uint64_t began_us);
void ahead_note_seek(struct ahead *a, uint64_t began_us);
bool ahead_is_cold(struct ahead *a);
/* One without cells and `read` is done at once: somebody needs nothing from the disk. */
void ahead_ask(struct ahead *a, struct state_ahead *ask);
void ahead_cancel(struct ahead *a, struct state_ahead *ask);
/* Calls `done` of all that is. */
void ahead_turn(struct ahead *a);

/* Nobody reads from when it returns until ahead_go_on(): `rocks` may be closed meanwhile. */
void ahead_pause(struct ahead *a);
void ahead_go_on(struct ahead *a);

#endif
