/* pieces.h -- frames that are sent in pieces, and the receipts that pace them (pacer.h).
 * Pure.
 *
 * These are bodies of wire frames (wire.h). They are sent only to a server whose hello
 * announces format version 3 or later. Positions are LEB128.
 *
 *     piece     0xf1 | position | bytes   a part of a frame; more parts follow
 *     last      0xf2 | position | bytes   the last part of a frame
 *     mark      0xf3 | position           only requests a receipt
 *     receipt   0xf4 | position           sent back on the same connection
 *
 * A position counts the bytes that the sender has paced on this connection. The receiver
 * returns the newest position after each read. Whole frames may arrive between two pieces,
 * but the pieces of two frames are never interleaved. */
#ifndef CORE_SERVER_PEERS_PIECES_H
#define CORE_SERVER_PEERS_PIECES_H

#include "core/base/bytes.h"

enum peer_piece_kind { PIECE_MORE = 0xf1, PIECE_LAST, PIECE_MARK, PIECE_RECEIPT };

/* Appends one wire frame. */
void piece_put(struct buf *out, enum peer_piece_kind kind, uint64_t position,
               struct bytes part);
/* Returns false if `body` is not a receipt. */
bool piece_read_receipt(struct bytes body, uint64_t *position);

/* The receiving end of one connection. All zero is the initial state. */
struct reassembly {
    struct buf frame;
    bool is_complete;   /* `frame` was returned to the caller */
    uint64_t position;  /* the newest that arrived */
    uint64_t confirmed; /* the newest for which a receipt was sent */
};

void reassembly_fini(struct reassembly *r);

enum reassembly_result { REASSEMBLY_FRAME = 1, REASSEMBLY_PENDING, REASSEMBLY_INVALID };
/* Takes the next body of the connection. With REASSEMBLY_FRAME, `frame` is borrowed until
 * the next call. A body that is not a piece or a mark is returned as it is. */
enum reassembly_result reassembly_take(struct reassembly *r, struct bytes body,
                                       struct bytes *frame);

static inline bool reassembly_owes_receipt(const struct reassembly *r)
{
    return r->position != r->confirmed;
}

/* True while some, but not all, pieces of a frame have arrived. */
static inline bool reassembly_is_partial(const struct reassembly *r)
{
    return r->frame.len > 0 && !r->is_complete;
}

void reassembly_put_receipt(struct reassembly *r, struct buf *out);
/* Confirms one byte. This shows that the connection works, and leaves the sender's window full. */
void reassembly_put_least_receipt(struct reassembly *r, struct buf *out);

#endif
