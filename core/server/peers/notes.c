#include "core/server/peers/notes.h"

#include "core/server/peers/busy_loops.h"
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
    const struct bytes note =
        bytes_of(frame.ptr + PEER_NOTE_MAGIC.len, frame.len - PEER_NOTE_MAGIC.len);

    if (note.len == 0) {
        p->context.active(p, from);
    } else if (roster_knows(&p->roster, from.node, from.incarnation) &&
               !busy_loops_take(p, from.node, note) && p->on_note != NULL) {
        p->on_note(p->note_ctx, from.node, note);
    }
    return true;
}
