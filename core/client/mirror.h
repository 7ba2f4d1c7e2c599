/* mirror.h -- keeps a copy of a subtree current, and decides whether it may serve a read.
 * mirror_api.c has the public functions. clients/WRITING.md explains the protocol.
 *
 * Reads drive everything: there are no timers, and an unused mirror sends nothing. All functions
 * run under the client's lock.
 *
 * Invariants:
 * M1 The copy is used only while its watch is registered. After a reconnection the watch resumes
 *    if the cluster, the user and the permissions are the same; otherwise the copy is discarded.
 *    Events precede responses, so the copy includes every write that this client has seen.
 * M2 The copy is used only within `max_staleness_ms` of sending a confirmation that succeeded or,
 *    if the mirror is linearizable, while its watch holds a lease (protocol/leases.c).
 * M3 A path is reported as missing only if the user is known to be allowed to read it.
 * M4 `nodes` and `readable` together stay within `max_bytes`. */
#ifndef CORE_CLIENT_MIRROR_H
#define CORE_CLIENT_MIRROR_H

#include "core/client/client.h"
#include "core/client/mirror_tree.h"

struct tl_mirror {
    struct object object;
    struct buf root; /* with the client's prefix, like all paths here */
    uint64_t max_staleness_ms, max_bytes;
    bool linearizable;

    struct mirror_tree nodes;
    struct mirror_tree readable; /* paths for which a server has returned ERR_NO_NODE */
    bool sees_all;               /* no permissions apply to this connection */

    uint64_t watch; /* 0: the copy is not being updated */
    bool loaded;    /* the watch is registered, and the copy is complete */
    bool confirmed; /* the copy has been usable, so `sees_all` and `view` are known */
    bool resumed;   /* ... but not since the last reconnection */
    uint64_t
        position;  /* the zxid from which the next watch resumes; 0: it loads a snapshot */
    uint64_t view; /* the cluster's history and the user, as a hash */
    uint64_t armed_zxid;
    uint64_t since;        /* for the next confirmation; 0 for the first */
    uint64_t confirmation; /* the request in flight, or 0 */
    uint64_t sent_ms;      /* of that request */
    uint64_t refresh_ms, expires_ms;
    uint64_t check; /* the request in flight for `checked`, or 0 */
    struct buf checked;

    char *given_root; /* without the prefix */
    struct client_loop loop;
    uint64_t retry_ms;
    int problem;
    uint64_t local_reads, server_reads;
    struct buf path; /* work space */
};

/* Starts to load the copy, or to confirm it, if that is due. */
void mirror_maintain(tl_mirror *m, uint64_t now_ms);
void mirror_discard(tl_mirror *m, int problem);
/* Returns 0 and the node, ERR_NO_NODE, or ERR_STALE if only a server can answer. */
int mirror_find(tl_mirror *m, struct bytes path, bool lists, struct mirror_node **node);

#endif
