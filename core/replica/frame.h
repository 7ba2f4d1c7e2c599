/* frame.h -- the bodies of what replicas send each other.
 *
 *     version u8 (3) | kind u8 | by kind, numbers as LEB128:
 *     PAXOS         a message of core/paxos/message.h
 *     FORWARD       reign.round reign.node channel number count, count times: tag, flow,
 *                   request bytes (requests number, number + 1, ... of this origin in this reign)
 *     FORWARD_NEXT  reign.round reign.node channel number again u8  (the leader's next expected
 *                   number; 1: what was sent from there on is missing)
 *     READ_ASK      boot id count, count times: session to renew; from format level 3 on,
 *                   then reign.round reign.node  (the ballot that the sender has promised);
 *                   if it requests mirror leases, then subtrees fingerprint u64
 *     READ_OK       boot id index    (read when this slot is applied; answers id); if it grants
 *                   mirror leases, then subtrees
 *     RECALL        reign.round reign.node number index limit  (the recall's number, the subtree and
 *                   its lease in milliseconds; from format level 3 on)
 *     RECALL_OK     reign.round reign.node number index last u8  (1: the sender had to wait for a
 *                   lease to expire)
 *     DIGEST        slot again u8 sum u64  (the sender's digest after the slot; 1: and yours?)
 *     FULL          again u8    (1: the sender's disk is full; 0: it is not any more)
 *     ATTACHED      id index    (that session is on the sender's connection, since this zxid)
 *     QUARANTINE    sum u64 limit  (a fingerprint, and the milliseconds that it has left; sent
 *                   only to servers that support format version 3)
 *     PLACEMENT     limit again u8 last u8 cursor bytes  (the sender's leader priority; 1: it wants
 *                   to lead; 1: it makes a manual transfer; its zone. Sent like QUARANTINE)
 *     SNAPSHOT_OFFER  slot
 *     SNAPSHOT_ASK    slot number limit again u8 sum u64 cursor bytes
 *     SNAPSHOT_CHUNK  slot number last u8 sum_before u64 sum u64, then cells to the end
 *                     (see core/replica/snapshot.h)
 *
 * The transport puts the byte FRAME_OVERTOOK before a frame that overtakes a bulk frame. It does
 * so only for servers that support format version 3.
 *
 * Length and checksum around a body are the transport's (core/server/peers/peers.h). Pure. */
#ifndef CORE_REPLICA_FRAME_H
#define CORE_REPLICA_FRAME_H

#include "core/paxos/message.h"

enum { FRAME_CELL_KEY_MAX = 2 * LONG_PATH_BYTES_MAX }; /* no cell's key is near that long */

enum { FRAME_OVERTOOK = 0xf0 };

enum frame_kind {
    FRAME_PAXOS = 1,
    FRAME_FORWARD,
    FRAME_FORWARD_NEXT,
    FRAME_READ_ASK,
    FRAME_READ_OK,
    FRAME_SNAPSHOT_OFFER,
    FRAME_SNAPSHOT_ASK,
    FRAME_SNAPSHOT_CHUNK,
    FRAME_DIGEST,
    FRAME_FULL,
    FRAME_ATTACHED,
    FRAME_QUARANTINE,
    FRAME_PLACEMENT,
    FRAME_RECALL,
    FRAME_RECALL_OK,
};

struct frame {
    enum frame_kind kind;
    struct paxos_message paxos; /* PAXOS: see paxos_message_decode() on its blob */
    struct ballot reign; /* READ_ASK: round 0 if the frame has none */
    uint64_t boot, number, id, index; /* boot: FORWARD, FORWARD_NEXT: the channel */
    uint32_t count;
    struct bytes items; /* FORWARD, READ_ASK: encoded; see the two readers. SNAPSHOT_CHUNK:
                           the cells, which are not looked into */
    uint64_t slot, limit, sum, sum_before;
    uint64_t subtrees, fingerprint; /* as in core/machine/mirror_subtrees.h */
    bool again, last;
    struct bytes cursor;
};

/* Appends; items are appended by the caller behind it (see frame_put_*), cells as they are. */
void frame_encode(struct buf *out, const struct frame *f);
void frame_put_request(struct buf *out, uint64_t tag, uint64_t flow, struct bytes request);
void frame_put_session(struct buf *out, uint64_t session);
void frame_put_promise(struct buf *out, struct ballot promised); /* after the sessions */
void frame_put_lease_request(struct buf *out, uint64_t subtrees, uint64_t fingerprint); /* last */

/* 0 or ERR_BAD_MESSAGE; borrowed from `bytes`. Items are checked too. */
int frame_decode(struct bytes bytes, struct frame *f);
void frame_next_request(struct reader *items, uint64_t *tag, uint64_t *flow,
                        struct bytes *request);
uint64_t frame_next_session(struct reader *items);

/* True for the encoded frames that carry values: ACCEPT, PROMISE, LEARN, FORWARD and
 * SNAPSHOT_CHUNK. On a slow link they stay in order, and all other frames may overtake them. */
bool frame_is_bulk(struct bytes frame);

const char *frame_name(const struct frame *f);

#endif
