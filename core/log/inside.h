/* inside.h -- what the parts of the log share: who owns which field, and on which thread.
 *
 * Internal to core/log. A record travels as a `struct log_item`: the loop queues it in
 * `gathering`, log_submit() moves it to `submitted`, the writer writes it, sets its place and
 * moves it to `done`, and the loop takes it from there, notes the place and frees it. So an
 * item has one owner at any time, and the loop may read its record (which nobody changes)
 * all along. */
#ifndef CORE_LOG_INSIDE_H
#define CORE_LOG_INSIDE_H

#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "core/log/blocks.h"
#include "core/log/files.h"
#include "core/log/index.h"
#include "core/log/log.h"

enum {
    /* A group takes no more records at this size; the next group takes them. */
    LOG_GROUP_BYTES_AIM = 4 << 20,
    /* A mark follows an idle log's last group after LOG_MARK_SHARE times as long as the last
     * mark took to write, within these limits. */
    LOG_MARK_MS = 5,
    LOG_MARK_MS_MAX = 40,
    LOG_MARK_SHARE = 20,
    LOG_MARK_BYTES = LOG_GROUP_HEADER + LOG_ALIGN,
    LOG_FULL_RETRY_MS = 200,
    LOG_LEFT_SHARE = 8, /* one part of so many of a segment is for promises when there is no next */
    /* Any record's bytes without its batch: ten numbers and a kind at most. */
    LOG_RECORD_OVERHEAD = 112,
};

struct log_item {
    struct log_item *next;
    uint64_t seq;
    struct log_record record; /* holds a reference to its batch */
    struct log_place place;   /* set by the writer before the item is done */
};

struct log_queue {
    struct log_item *first, *last;
};

/* Where the next group goes. The writer's own, once its thread runs. */
struct log_tail {
    struct log_segment *segment;
    uint32_t serial; /* of the segment */
    uint64_t at, number, sum; /* number and sum of the last group written */
    struct log_base base;     /* after all that is written */
    bool marked;              /* nothing but a mark was written last */
    bool mark_is_provisional; /* an unsynced mark may be at `at` */
    struct buf group; /* borrowed from `blocks` */
    struct log_blocks blocks;
};

struct log {
    struct log_config config;
    struct log_files files;

    /* The loop's. */
    struct log_index index;
    struct log_queue gathering;
    struct buf scratch;
    uint64_t seq;            /* of the last record appended */
    uint64_t chosen_settled; /* the highest that a record on disk named */
    uint64_t seq_settled;
    uint32_t serial_damaged; /* of the newest segment that was found damaged, or that is to go
                              * as if it were; 0 = none */
    struct ballot promised;  /* as the newest record says */

    /* Shared, under `lock`. */
    pthread_mutex_t lock;
    pthread_cond_t wake, spare_wake; /* for the writer, and for the spare's thread */
    struct log_queue submitted, done;
    struct log_segment **segments; /* oldest first; the last one is written to */
    size_t segments_count;
    uint32_t serial_first;         /* of segments[0]; the others count on from it */
    struct log_segment *retired;   /* trimmed, oldest first, to be recycled */
    bool stopping;
    bool recycling;           /* a retired one is being */

    /* The writer's. */
    struct log_tail tail;
    struct timespec mark_due;
    uint64_t mark_delay_ms;

    /* Shared by both threads, under `spare_lock`, which is taken before `lock`. */
    pthread_mutex_t spare_lock;
    atomic_bool spare_is_awaited; /* the writer thread waits for that lock */
    struct log_spare spare;

    pthread_t thread, spare_thread;
    atomic_bool spare_ready;   /* as of the last log_spare_unlock(); changes under `lock` */
    _Atomic uint64_t retry_ms; /* on a full disk, the time of the next attempt at a spare */
    _Atomic uint64_t durable;
    _Atomic uint64_t bytes;
    atomic_bool nearly_full;    /* there is no room for the next segment */
    uint64_t release_due_ms; /* for os_release_deleted_space() in the spare thread */
    _Atomic uint64_t left; /* in the segment in use */
};

void log_queue_push(struct log_queue *q, struct log_item *item);
void log_queue_splice(struct log_queue *to, struct log_queue *from);
void log_queue_free(struct log_queue *q);
struct log_item *log_item_new(const struct log_record *r, uint64_t seq);

/* tail.c: writes the items of `q`, all of them, as one group; durable on return. */
int log_tail_write(struct log *l, struct log_queue *q);
/* An upper bound of what an item adds to a group. */
size_t log_item_bytes_max(const struct log_item *item);
bool log_tail_has_room(const struct log_tail *t, uint64_t bytes);
/* Both need room for LOG_MARK_BYTES. The first mark is durable on return. The second is not
 * synced, and the next group overwrites it. */
int log_tail_mark(struct log *l);
int log_tail_mark_provisionally(struct log *l);
/* The next three need `spare_lock` once the threads run.
 * Makes the ready spare the segment that is written to. */
int log_tail_switch(struct log *l);
/* Prepares one first, if it must. */
int log_tail_begin_segment(struct log *l);
/* Room for a group of `bytes`, in this segment or the next; prepares that if it must. */
int log_tail_make_room(struct log *l, uint64_t bytes);
/* A generation above all earlier ones whose low half nobody can foretell: a client that
 * knew it could send data that looks like a group. */
uint64_t log_generation_after(uint64_t generation);
void log_segments_add(struct log *l, struct log_segment *s); /* under `lock` or alone */

/* writer.c: the thread. */
void *log_writer_run(void *l);
_Noreturn void log_stop_process(const struct log *l, const char *what, int err);
void log_block_file_size_signal(void); /* for the calling thread */

/* spare.c: the other thread. */
void *log_spare_run(void *l);
void log_spare_lock(struct log *l);
void log_spare_unlock(struct log *l); /* wakes the thread that can continue now */
/* Under `spare_lock`. Recycles the oldest truncated segment, and returns false if there is none.
 * Without `all`, the last one is kept while a spare is ready. */
bool log_recycle_one(struct log *l, bool all);
void log_set_nearly_full(struct log *l, bool nearly_full);

/* recover.c: fills the index, the segments and the tail from what is on disk. */
int log_recover(struct log *l, struct log_recovered *recovered, char *why, size_t why_size);

/* log.c: the vote or chosen proposal at a place of the file `fd`; its batch is a reference,
 * the caller's. ERR_DAMAGED when the bytes are not those that were written. */
struct log_place log_place_of(struct bytes record, uint32_t segment, size_t at);
int log_place_read(int fd, const struct log_place *place, struct buf *scratch,
                   struct vote *vote);

#endif
