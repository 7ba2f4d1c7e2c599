/* snapshot_reader.h -- reads a snapshot for a peer, one chunk ahead of the event loop.
 *
 * Internal to core/state. Most of a snapshot comes from disk, which would block the loop
 * at every chunk. A thread therefore reads the next chunk, and the loop takes it when it
 * is ready. The loop blocks only if it reads a chunk that is not ready.
 *
 * Only the loop calls these functions. The thread uses the snapshot only while it reads the
 * chunk that snapshot_reader_ready() requested. Any other function that needs the snapshot
 * waits until that read has finished. */
#ifndef CORE_STATE_SNAPSHOT_READER_H
#define CORE_STATE_SNAPSHOT_READER_H

#include <pthread.h>

#include "core/state/rocks.h"

struct snapshot_reader {
    void (*on_read)(void *ctx); /* called on the reader thread when a chunk is ready */
    void *ctx;

    struct rocks_copy copy; /* its iterator is NULL if no snapshot is open */
    bool started;           /* the thread is running */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool reading, stopping; /* protected by `lock` */
    bool abandoned; /* likewise; the thread is to close the snapshot that it reads */
    /* The following fields belong to the thread while `reading` is true, and otherwise to
     * the event loop. */
    struct rocks_copy lent;
    bool there; /* `cells` holds the entries that follow `after` */
    bool last;
    size_t bytes_aim;
    struct buf after, cells;
};

void snapshot_reader_init(struct snapshot_reader *c);
void snapshot_reader_fini(struct snapshot_reader *c);

void snapshot_reader_open(struct snapshot_reader *c, struct rocks *rocks);
/* Does nothing if no snapshot is open. It never waits for the thread, because one read can pass
 * any number of deleted entries. */
void snapshot_reader_close(struct snapshot_reader *c);
/* The database may be closed only when this is false, as after a close and a wait. */
bool snapshot_reader_uses_database(struct snapshot_reader *c);
void snapshot_reader_wait(struct snapshot_reader *c);
static inline bool snapshot_reader_is_open(const struct snapshot_reader *c)
{
    return c->copy.iterator != NULL;
}

bool snapshot_reader_get(struct snapshot_reader *c, struct bytes key, struct buf *value);
/* Returns true if snapshot_reader_read() with the same arguments will not block. After
 * false, call again once on_read() has run. If the reader thread is idle and does not have
 * this chunk, it discards the chunk that it holds and starts to read this one. */
bool snapshot_reader_ready(struct snapshot_reader *c, struct bytes after, size_t bytes_aim);
/* Appends the entries that follow `after`: at least one, and up to `bytes_aim` bytes.
 * Returns true if there are no more. */
bool snapshot_reader_read(struct snapshot_reader *c, struct bytes after, size_t bytes_aim,
                          struct buf *cells);

#endif
