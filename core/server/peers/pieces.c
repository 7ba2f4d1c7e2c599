#include "core/server/peers/pieces.h"

#include "core/base/limits.h"
#include "core/server/peers/wire.h"

void piece_put(struct buf *out, enum peer_piece_kind kind, uint64_t position,
               struct bytes part)
{
    const size_t start = wire_frame_begin(out);

    buf_put_u8(out, (uint8_t) kind);
    buf_put_uint(out, position);
    buf_put_bytes_raw(out, part);
    wire_frame_end(out, start);
}

bool piece_read_receipt(struct bytes body, uint64_t *position)
{
    struct reader r = reader_of(body);

    if (read_u8(&r) != PIECE_RECEIPT) return false;
    *position = read_uint(&r);
    return reader_done(&r);
}

void reassembly_fini(struct reassembly *r)
{
    buf_fini(&r->frame);
    *r = (struct reassembly){ 0 };
}

static enum reassembly_result add_part(struct reassembly *r, struct bytes part, bool last,
                                       struct bytes *frame)
{
    if (r->is_complete) buf_clear(&r->frame);
    if (part.len == 0 || r->frame.len + part.len > FRAME_BYTES_MAX) {
        return REASSEMBLY_INVALID;
    }
    buf_put_bytes_raw(&r->frame, part);
    r->is_complete = last;
    *frame = buf_bytes(&r->frame);
    return last ? REASSEMBLY_FRAME : REASSEMBLY_PENDING;
}

enum reassembly_result reassembly_take(struct reassembly *r, struct bytes body,
                                       struct bytes *frame)
{
    struct reader in = reader_of(body);
    const uint8_t kind = read_u8(&in);

    if (kind < PIECE_MORE || kind > PIECE_MARK) {
        *frame = body;
        return REASSEMBLY_FRAME;
    }
    const uint64_t position = read_uint(&in);

    if (in.bad || position <= r->position) return REASSEMBLY_INVALID;
    r->position = position;
    if (kind == PIECE_MARK) {
        return reader_done(&in) ? REASSEMBLY_PENDING : REASSEMBLY_INVALID;
    }
    return add_part(r, read_raw(&in, reader_left(&in)), kind == PIECE_LAST, frame);
}

void reassembly_put_receipt(struct reassembly *r, struct buf *out)
{
    piece_put(out, PIECE_RECEIPT, r->position, (struct bytes){ 0 });
    r->confirmed = r->position;
}

void reassembly_put_least_receipt(struct reassembly *r, struct buf *out)
{
    piece_put(out, PIECE_RECEIPT, ++r->confirmed, (struct bytes){ 0 });
}
