/* authors.h -- adds the client and the recipe to records.
 *
 * The log has neither. Only the server that held the connection knows them, and it tells the others
 * in spans. A span that is lost or late leaves its records without a client, never with a wrong one.
 *
 *     span   first u64 | last u64 | size u8 | client | recipe
 *
 * All records of the transactions `first` to `last` have that author. Pure. */
#ifndef CORE_HISTORY_AUTHORS_H
#define CORE_HISTORY_AUTHORS_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

enum {
    AUTHOR_NAME_BYTES_MAX = 120, /* of a client or a recipe; the size of both is one byte */
    AUTHORS_BYTES_MAX =
        2 << 20, /* of one server's spans, which wait while this server lags */
};

/* All zero is empty. */
struct authors {
    struct buf spans[NODES_MAX + 1]; /* by origin, ascending */
};

/* Returns the span's offset, for span_extend(). */
size_t span_encode(struct buf *out, uint64_t zxid, struct bytes client,
                   struct bytes recipe);
void span_extend(struct buf *out, size_t offset, uint64_t zxid);

void authors_fini(struct authors *a);
/* Ignores spans that are malformed or do not fit. */
void authors_add(struct authors *a, uint32_t origin, struct bytes spans);
void authors_move(struct authors *from, struct authors *to);
void authors_drop_through(struct authors *a, uint64_t zxid);

/* Appends the part of `blocks` after the transaction *through to `out`, with the authors, and raises
 * *through. Consecutive small blocks become one. */
void authors_join(const struct authors *a, struct bytes blocks, uint64_t *through,
                  struct buf *out);

#endif
