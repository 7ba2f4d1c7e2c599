/* mirror_holders.h -- the mirror leases that one server has granted to its clients.
 *
 * The replica and the client service share this structure. The service takes a *ticket* for each
 * lease request, and starts a strong read. The replica asks the leader for the lease along with
 * that read. When the read is confirmed, the service exchanges the ticket for a lease.
 * A holder is one watch of one client. Pure.
 *
 * Invariants:
 * H1 A recall voids every ticket that was taken before it.
 * H2 A lease ends only when its client releases it or when it expires. In particular, it outlives
 *    its connection and its watch.
 * H3 A holder gets no new lease until it has acknowledged its recall. */
#ifndef CORE_MACHINE_MIRROR_HOLDERS_H
#define CORE_MACHINE_MIRROR_HOLDERS_H

#include "core/base/list.h"
#include "core/machine/machine.h"
#include "core/machine/mirror_subtrees.h"

enum { CLIENT_LEASES_MAX = LIMIT(1024, 8) }; /* a client's holders are searched linearly */

struct lease_client {
    struct list holders;
    uint32_t count;
};

struct subtree_holders {
    struct list active, recalled; /* each in the order of expiry */
    struct list awaited; /* the recalled holders that are not yet reported as overdue */
    uint64_t orphans_until_ms; /* the leases of closed connections */
    uint64_t granted_ticket;   /* the leader granted a request that followed this ticket */
    uint64_t void_ticket;      /* H1: this ticket and all earlier ones */
};

struct mirror_holders {
    struct machine *machine;
    const uint64_t *now_ms;          /* the replica's clock */
    struct mirror_subtrees subtrees; /* of the applied state; see holders_subtrees() */
    bool loaded;
    uint64_t loaded_zxid;
    uint64_t tickets; /* the newest one */
    uint64_t asked;   /* the subtrees of the tickets that no read carries yet */
    uint64_t due;     /* the subtrees whose holders must be notified */
    uint64_t awaited; /* the subtrees whose list `awaited` may have holders */
    uint64_t recalls; /* the number in the newest notification */
    uint64_t count;   /* of holders */
    struct subtree_holders of[MIRROR_SUBTREES_MAX];
};

void holders_init(struct mirror_holders *h, struct machine *machine,
                  const uint64_t *now_ms);
void holders_fini(struct mirror_holders *h);
/* The current table. It is empty below format level 3. */
const struct mirror_subtrees *holders_subtrees(struct mirror_holders *h);

/* --- for the service --- */

struct lease_ticket {
    uint64_t number; /* 0: no subtree contained the path */
    uint32_t subtree;
};
/* Call it just before replica_read(). */
struct lease_ticket holders_take_ticket(struct mirror_holders *h, struct bytes path);
/* Call it once that read is confirmed. Returns 0, ERR_CONFIG if no enabled subtree contains the
 * path, or ERR_TOO_LARGE. *lease_ms is 0 if no lease is granted. Otherwise it counts from when the
 * client sent its request, and allows for clock drift. */
int holders_grant(struct mirror_holders *h, struct lease_client *client, uint64_t watch,
                  struct bytes path, struct lease_ticket ticket, uint32_t *lease_ms);

struct lease_recall {
    struct lease_client *client;
    uint64_t watch, number;
};
/* Takes the next notification to send. There may be one whenever `due` is not 0. */
bool holders_next_recall(struct mirror_holders *h, struct lease_recall *out);
/* Takes the next client whose recalled lease has expired without an acknowledgement, or returns
 * NULL. Each recall is reported once. */
struct lease_client *holders_next_overdue(struct mirror_holders *h, uint32_t *subtree);
void holders_acknowledge(struct mirror_holders *h, struct lease_client *client,
                         uint64_t watch, uint64_t number);
/* The client has stopped using this watch's lease, recalled or not. */
void holders_release(struct mirror_holders *h, struct lease_client *client, uint64_t watch);

void lease_client_init(struct lease_client *client);
void holders_disconnect(struct mirror_holders *h, struct lease_client *client);

/* --- for the replica --- */

struct lease_request {
    uint64_t subtrees, fingerprint, ticket;
};
/* What the reads that have started since the last call must request. */
struct lease_request holders_take_request(struct mirror_holders *h);
/* The leader granted these subtrees, and the read's index is applied. */
void holders_granted(struct mirror_holders *h, const struct lease_request *request,
                     uint64_t subtrees);
void holders_recall(struct mirror_holders *h, uint32_t subtree);
/* True if every lease on the subtree that is not released has expired by that time. */
bool holders_are_gone(const struct mirror_holders *h, uint32_t subtree, uint64_t at_ms);
/* The applied state was replaced. */
void holders_reload(struct mirror_holders *h);

#endif
