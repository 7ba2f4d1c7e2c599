/* record.h -- one entry of a node's history, and the blocks in which entries are stored.
 *
 *     block   checksum u64 | size u32 | from u64 | through u64 | from_ms u64 | through_ms u64 |
 *             erased_zxid u64 | records of that size
 *     record  size u32 | kind u8 | origin u8 | life u8 | zxid u64 | time_ms u64 | session u64 |
 *             czxid u64 | ctime_ms u64 | version u32 | index u32 | path | acl | life_ms | user |
 *             old | same_head | same_tail | new | sequence, if it is a deletion |
 *             optionally client | recipe
 *
 * Other numbers and bytes are encoded as in bytes.h. A block has every record of the transactions
 * `from` to `through`, except those that a later marker accounts for. What lies between two blocks
 * is unknown. Pure. */
#ifndef CORE_HISTORY_RECORD_H
#define CORE_HISTORY_RECORD_H

#include "core/base/bytes.h"

enum record_kind {
    RECORD_CREATE = 1,
    RECORD_SET,
    RECORD_DELETE,
    RECORD_ACL,         /* the node became private; it is never shown */
    RECORD_FORGOTTEN,   /* this change and all earlier ones of its series were discarded */
    RECORD_ERASED,      /* a user erased the node's earlier changes, */
    RECORD_ERASED_TREE, /* or those of its whole subtree */
    RECORD_TREE_ACL,    /* a private node that had children was deleted; never shown */
    RECORD_GAP, /* only in results: nothing is known from `czxid` and `ctime_ms` on */
};

struct history_record {
    enum record_kind kind;
    uint32_t origin; /* the server that the client used; 0: none */
    uint64_t zxid;
    uint32_t index; /* among the records of its transaction */
    uint64_t time_ms, session;
    uint64_t czxid, ctime_ms, life_ms; /* of the node, like `life` */
    uint64_t sequence;                 /* the counter of a deleted node */
    uint8_t life;
    uint32_t version; /* after the change; before it for a deletion */
    struct bytes path, user, old, new, client, recipe;
    size_t same_head,
        same_tail;    /* the bytes of `old` that belong around `new`; 0 in results */
    struct bytes acl; /* that a reader must pass; empty: none */
    struct bytes raw; /* set by decoding: all of the record */
};

void record_encode(struct buf *out, const struct history_record *r); /* appends */
/* Appends a decoded record that has no client yet, with the encoded client and recipe. */
void record_copy_with_author(struct buf *out, struct bytes raw, struct bytes author);
/* Decodes `raw`, `kind`, `origin`, `life`, `zxid`, `index`, `time_ms`, `path` and `acl` of the next record.
 * False at the end, and for bytes that are no record. */
bool record_peek(struct reader *from, struct history_record *r);
/* Decodes the other fields of a record that was peeked at. False if they are malformed. */
bool record_decode_rest(struct history_record *r);
/* Removes from `new` the beginning and the end that it shares with `old`. */
void record_trim(struct history_record *r);
/* Reverses record_trim(). `new` then borrows from `room`. */
void record_expand(struct history_record *r, struct buf *room);

static inline bool record_is_erasure(const struct history_record *r)
{
    return r->kind == RECORD_ERASED || r->kind == RECORD_ERASED_TREE;
}

/* A FORGOTTEN record with this `life` is about no series: earlier creations and deletions of nodes
 * below its path were discarded. Release 0.5.0 reads it as the marker of the directory itself. */
enum { LIFE_OF_THINNING = 0xff };

static inline bool record_is_thinning(const struct history_record *r)
{
    return r->kind == RECORD_FORGOTTEN && r->life == LIFE_OF_THINNING;
}

/* The erasure of one node includes the children whose names begin with a dot, and their subtrees.
 * Recipes keep the node's state there, such as the versions of a configuration. */
bool erasure_covers(const struct history_record *erasure, struct bytes path);

/* Paths that differ only in numbers of ten or more digits, like the items of a queue, are one series.
 * Returns its name, which has '#' for each of those digits, and borrows from `path` or `room`. */
struct bytes series_of(struct bytes path, struct buf *room);

/* Appends the FORGOTTEN record that stands for `r`. */
void record_encode_marker(struct buf *out, const struct history_record *r);

/* The transactions that a block or a segment covers. It is empty if `from` is `through` + 1. */
struct history_range {
    uint64_t from, through;
    uint64_t from_ms, through_ms;
};

struct history_block {
    struct history_range covers;
    uint64_t erased_zxid; /* of the cluster's last erasure before the block; 0: none */
    struct bytes records;
};

enum {
    BLOCK_HEAD_BYTES = 8 + 4 + 5 * 8,
    BLOCK_BYTES_AIM = 16 << 10, /* a search reads and verifies whole blocks */
};

/* Returns the block's offset for block_end(). The caller appends the records in between. */
size_t block_begin(struct buf *out);
void block_end(struct buf *out, size_t offset, const struct history_block *b);
/* Whether the block at `offset`, which ends `out`, should get no further transaction. */
static inline bool block_is_full(const struct buf *out, size_t offset)
{
    return out->len - offset >= BLOCK_BYTES_AIM;
}

/* False at the end, and for bytes that are no block. It ignores the checksum. */
bool block_next(struct reader *from, struct history_block *b);

/* Sets the checksums. `seed` identifies the data directory, so that no other one accepts them. */
void blocks_sign(struct buf *blocks, uint64_t seed);
/* The length of the leading blocks whose checksums are right. */
size_t blocks_verify(struct bytes blocks, uint64_t seed);

#endif
