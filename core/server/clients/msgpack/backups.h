/* backups.h -- the method backup.read, which returns the state at one slot in chunks.
 *
 * The first request flushes everything applied so far, and borrows the snapshot that
 * lagging peers use (core/state/state.h). There is only one snapshot, so a server serves
 * one backup at a time. If a peer needs the snapshot, the reader gets an error and must
 * start again. A thread reads the next chunk while the client stores the previous one,
 * and the event loop waits for neither.
 *
 * Responses are not ordered with the connection's other requests. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_BACKUPS_H
#define CORE_SERVER_CLIENTS_MSGPACK_BACKUPS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/service.h"

enum { BACKUP_CHUNK_BYTES = 256 << 10, BACKUP_HOLD_MS = 10000 };

/* The server's only backup. A zeroed struct means that no backup is in progress. */
struct backups {
    struct conn *reader;
    bool open; /* the backup holds the snapshot */
    /* The slot of the snapshot. Until the snapshot is open, the slot up to which the state
     * must first be flushed. */
    uint64_t slot;
    bool asked; /* a request is waiting for its response */
    uint32_t msgid;
    struct buf after;      /* the pending request's chunk starts after this key */
    struct buf sent;       /* the last key of the previous chunk */
    uint64_t private_zxid; /* of the tree's tally, when the backup began */
    uint64_t heard_ms;
};

void backups_ask(struct conn *c, uint32_t msgid, const struct rpc_values *values);
void backups_turn(struct service *s, struct backups *b);
void backups_leave(struct conn *c); /* call when the connection has closed */
void backups_fini(struct backups *b);

#endif
