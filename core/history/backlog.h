/* backlog.h -- the blocks between the recorder and the journal.
 *
 * Blocks wait here for one tick, so that their authors (authors.h) can arrive. After a crash, the
 * log replays only what the state had not flushed. The backlog is therefore saved to a file before
 * each flush, and read again at startup. Pure.
 *
 * Invariant H6: a crash of the process loses no record of a transaction that the stored state has. */
#ifndef CORE_HISTORY_BACKLOG_H
#define CORE_HISTORY_BACKLOG_H

#include "core/history/authors.h"
#include "core/history/journal.h"
#include "core/history/recorder.h"

struct history_backlog {
    struct history_files files;
    uint64_t seed;
    struct buf saved; /* read at startup; these blocks have their authors */
    struct buf older, newer;
    struct authors authors;
    uint64_t erased_zxid,
        stored_erased_zxid; /* the latest that it was given, and that it has stored */
    uint64_t file_through;  /* of its file; 0: there is none */
    struct buf scratch;
};

enum { BACKLOG_FILE = JOURNAL_FILE_FIRST - 1 };

void history_backlog_open(struct history_backlog *b, const struct history_files *files,
                          uint64_t seed);
void history_backlog_fini(struct history_backlog *b);

/* Takes the recorder's blocks and the authors, unless it is full. */
void history_backlog_fill(struct history_backlog *b, struct recorder *r,
                          struct authors *authors);
/* Replaces the content of `out` with the blocks that follow the journal, for a search. If they have an
 * erasure, it stores them instead. */
void history_backlog_recent(struct history_backlog *b, struct journal *j, struct buf *out);
/* Replaces the content of `out` with what the file BACKLOG_FILE must hold before the next flush. */
void history_backlog_save(struct history_backlog *b, struct buf *out);
/* Stores the blocks that have waited since the previous call. With `all`, or if there is an erasure,
 * it stores the others too. */
void history_backlog_store(struct history_backlog *b, struct journal *j, bool all);

static inline bool history_backlog_is_empty(const struct history_backlog *b)
{
    return b->saved.len + b->older.len + b->newer.len == 0;
}

#endif
