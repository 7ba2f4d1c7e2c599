/* journal.h -- the history that one server has stored: numbered files, called segments.
 *
 * A segment holds consecutive blocks (record.h). Its index stays in memory, and is rebuilt from the
 * files at startup. The journal is local: it is not part of the replicated state or of a backup.
 * Pure; the caller provides the files.
 *
 * Invariants: H1 segments ascend and do not overlap. H2 whatever is lost, by a limit, a failed
 * write or damage, leaves a gap between segments or a marker. H3 after journal_erase(), no file has
 * a record that an erasure covers, even if this server never saw that erasure. */
#ifndef CORE_HISTORY_JOURNAL_H
#define CORE_HISTORY_JOURNAL_H

#include "core/history/path_filter.h"
#include "core/history/record.h"

/* Files are named by numbers. An append that fails may have written a part. */
struct history_files {
    void *ctx;
    void (*list)(void *ctx, struct buf *numbers); /* appends each as uint64_t, ascending */
    /* Appends `len` bytes from `offset` on, or fewer if the file ends. */
    bool (*read)(void *ctx, uint64_t number, size_t offset, size_t len, struct buf *out);
    bool (*append)(void *ctx, uint64_t number, struct bytes bytes);
    bool (*replace)(void *ctx, uint64_t number,
                    struct bytes bytes); /* atomic and durable */
    void (*remove)(void *ctx, uint64_t number);
};

enum { JOURNAL_FILE_FIRST = 1 }; /* it ignores lower numbers */

struct history_limits {
    uint64_t bytes, age_ms;
};

/* Consecutive blocks of a segment, which a search reads together. */
struct extent {
    struct history_range covers;
    uint32_t offset, bytes;
    uint64_t stripes; /* in which its records begin (path_filter.h) */
};

struct segment {
    uint64_t number;
    struct history_range covers;
    uint64_t bytes;
    uint64_t
        subtree_stripes; /* that have an erasure or a thinning, which concern other paths too */
    uint64_t acl_stripes; /* that have a record with an ACL */
    struct path_filter paths;
    struct extent *extents;
    size_t extents_count;
};

struct journal {
    struct history_files files;
    uint64_t seed;                /* of the checksums */
    struct history_limits limits; /* the caller may change them */
    struct segment *segments;
    size_t count;
    uint64_t bytes;
    uint64_t through; /* the latest transaction that it was given */
    uint64_t next_number;
    bool is_appending;   /* to the last segment */
    struct buf erasures; /* the records that journal_erase() must carry out */
};

void journal_open(struct journal *j, const struct history_files *files, uint64_t seed,
                  struct history_limits limits);
void journal_fini(struct journal *j);

/* Signs and stores blocks that begin after `through`. Call journal_erase() before the next search. */
void journal_append(struct journal *j, struct buf *blocks);
void journal_erase(struct journal *j);
/* Deletes the segments that are too old, and merges one run of small ones. True if it did. */
bool journal_tidy(struct journal *j, uint64_t now_ms);
void journal_remove(struct journal *j, size_t index);

/* The records of one or more segments, in order. All zero is empty. */
struct loaded_records {
    struct buf file;
    struct buf records; /* of struct bytes */
};

void loaded_fini(struct loaded_records *l);
/* Lists the records of blocks that the caller keeps. */
void loaded_list(struct loaded_records *l, struct bytes blocks);
/* False if a file is damaged or cannot be read. */
bool journal_load(const struct journal *j, size_t first, size_t count,
                  struct loaded_records *l);
bool journal_load_extent(const struct journal *j, const struct segment *s,
                         const struct extent *e, struct loaded_records *l);

static inline size_t loaded_count(const struct loaded_records *l)
{
    return l->records.len / sizeof(struct bytes);
}

static inline struct bytes *loaded_raw(const struct loaded_records *l, size_t index)
{
    return (struct bytes *) (void *) l->records.ptr + index;
}

void loaded_peek(const struct loaded_records *l, size_t index, struct history_record *r);

struct record_verdict {
    /* The last two leave a marker. */
    enum { VERDICT_KEEP, VERDICT_DROP, VERDICT_FORGET, VERDICT_THIN } kind;
    uint32_t
        directory_len; /* for VERDICT_THIN: the marker has this part of the record's path */
};
typedef struct record_verdict (*judge_fn)(void *ctx, const struct history_record *peeked);

/* Shows `judge` the records of a segment, the newest first, and stores the result. If that fails,
 * it removes the segment and all earlier ones, whose records may depend on its ACLs and markers. */
void journal_rewrite(struct journal *j, size_t index, judge_fn judge, void *ctx);

#endif
