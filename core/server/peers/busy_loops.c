#include "core/server/peers/busy_loops.h"

#include "core/server/peers/notes.h"
#include "core/server/peers/peers_inside.h"

enum {
    NOTE_BUSY_LOOP = 0x80,
    LONG_MS = 10,    /* shorter iterations at both ends fit into PACER_QUEUE_MS */
    SERIES_MS = 100, /* the longest gap between two long iterations of a series */
};

static void tell_peers(struct peers *p, uint64_t iteration_ms)
{
    struct buf note = { 0 };

    buf_put_u8(&note, NOTE_BUSY_LOOP);
    buf_put_uint(&note, iteration_ms);
    peer_notes_send(p, ~(nodes_set) 0, buf_bytes(&note));
    peers_flush(p); /* before the next long iteration */
    buf_fini(&note);
}

/* A single long iteration does not count, so that a pause of the machine cannot flood a slow link. */
void busy_loops_count(struct peers *p, uint64_t began_ms, uint64_t ended_ms)
{
    const uint64_t took_ms = ended_ms - began_ms;

    if (took_ms < LONG_MS) return;
    const bool is_series = began_ms <= p->long_ended_ms + SERIES_MS;

    p->long_ended_ms = ended_ms;
    if (!is_series) return;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        if (p->links[i] != NULL)
            pacer_note_busy(&p->links[i]->pacer, PACER_SENDER, ended_ms, took_ms);
    }
    if (began_ms < p->context.piece_ms + PACER_BUSY_MS) tell_peers(p, took_ms);
}

bool busy_loops_take(struct peers *p, uint32_t from, struct bytes note)
{
    struct reader r = reader_of(note);

    if (read_u8(&r) != NOTE_BUSY_LOOP) return false;
    const uint64_t iteration_ms = read_uint(&r);
    struct link *l = from >= 1 && from <= NODES_MAX ? p->links[from - 1] : NULL;

    if (l != NULL && !r.bad)
        pacer_note_busy(&l->pacer, PACER_RECEIVER, uv_now(p->config.loop), iteration_ms);
    return true;
}
