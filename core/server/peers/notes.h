/* notes.h -- messages between servers that do not belong to the replica, such as health
 * reports for the admin page.
 *
 *     note      magic "TIDENOTE" | the caller's bytes
 *
 * A note may be lost, and overtakes queued values. An older release would close the
 * connection, so send notes only when the cluster's format level is at least 3.
 * An empty note says only that its sender is alive (keepalive.h). One that begins with 0x80
 * belongs to busy_loops.h. */
#ifndef CORE_SERVER_PEERS_NOTES_H
#define CORE_SERVER_PEERS_NOTES_H

#include "core/server/peers/peers.h"

#define PEER_NOTE_MAGIC BYTES_LIT("TIDENOTE")

/* `note` is borrowed, and `from` is a member. */
typedef void (*peer_note_fn)(void *ctx, uint32_t from, struct bytes note);

void peer_notes_listen(struct peers *p, peer_note_fn fn, void *ctx); /* NULL: drop them */
void peer_notes_send(struct peers *p, nodes_set to, struct bytes note);

/* For peers.c. False: the frame is not a note. */
bool peer_notes_take(struct peers *p, struct peer_id from, struct bytes frame);

#endif
