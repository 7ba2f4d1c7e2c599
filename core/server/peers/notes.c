#include "core/server/peers/notes.h"

#include "core/server/peers/peers_inside.h"

void peer_notes_listen(struct peers *p, peer_note_fn fn, void *ctx)
{
    p->on_note = fn;
    p->note_ctx = ctx;
}

void peer_notes_send(struct peers *p, nodes_set to, struct bytes note)
{
    struct buf frame = { 0 };

    buf_put_bytes_raw(&frame, PEER_NOTE_MAGIC);
    buf_put_bytes_raw(&frame, note);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if ((to & node_bit(id)) != 0 && p->links[id - 1] != NULL)
            link_send_note(p->links[id - 1], buf_bytes(&frame));
    }
    buf_fini(&frame);
}

bool peer_notes_take(struct peers *p, struct peer_id from, struct bytes frame)
{
    if (!bytes_begin_with(frame, PEER_NOTE_MAGIC)) return false;
    if (frame.len == PEER_NOTE_MAGIC.len) {
        p->context.active(p, from);
    } else if (p->on_note != NULL &&
               roster_knows(&p->roster, from.node, from.incarnation)) {
        p->on_note(
            p->note_ctx, from.node,
            bytes_of(frame.ptr + PEER_NOTE_MAGIC.len, frame.len - PEER_NOTE_MAGIC.len));
    }
    return true;
}
