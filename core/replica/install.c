/* install.c -- a peer's state in place of this replica's own, and its own for a peer. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/paxos/members.h"
#include "core/replica/internal.h"

static void send(void *ctx, nodes_set to, const struct frame *f, struct bytes cells)
{
    struct replica *r = ctx;

    buf_clear(&r->frame);
    frame_encode(&r->frame, f);
    buf_put_bytes_raw(&r->frame, cells);
    replica_send(r, to, 0);
}

void install_init(struct replica *r)
{
    snapshots_init(&r->snapshots, &r->config.store, send, r);
}

/* A snapshot is of use only to one who can go on from it by the log. */
static bool log_goes_on_from(struct replica *r, uint64_t slot)
{
    struct proposal p;

    if (slot >= paxos_chosen(r->paxos)) return true;
    if (r->io.read_log(r->io.ctx, slot + 1, &p) != 0) return false;
    blob_unref(p.batch);
    return true;
}

void install_offer(struct replica *r, uint32_t to, uint64_t slot_first)
{
    uint64_t sending = snapshots_sending(&r->snapshots);

    if (sending != 0 && !log_goes_on_from(r, sending)) snapshots_close(&r->snapshots);
    snapshots_offer(&r->snapshots, r->time.now_ms, to, slot_first);
}

/* What a peer's state has to be newer than. */
static uint64_t has_up_to(const struct replica *r)
{
    return r->snapshots.repairs ? 0 : paxos_chosen(r->paxos);
}

/* A receiver repeats its request when no chunk has arrived for a while. Chunks that are still
 * in flight are not sent again. */
static void on_ask(struct replica *r, uint32_t from, const struct frame *f)
{
    const struct snapshot_pull *pull = &r->snapshots.pulls[from - 1];
    struct frame ask = *f;

    if (f->number < pull->number && links_in_flight(r, from, pull->sent_ms)) ask.again = false;
    snapshots_asked(&r->snapshots, r->time.now_ms, from, &ask);
}

void install_frame_came(struct replica *r, uint32_t from, const struct frame *f)
{
    uint64_t now_ms = r->time.now_ms;

    if (f->kind == FRAME_SNAPSHOT_ASK) {
        on_ask(r, from, f);
    } else if (f->kind == FRAME_SNAPSHOT_OFFER) {
        if (r->snapshots.repairs && !log_goes_on_from(r, f->slot)) return;
        snapshots_offered(&r->snapshots, now_ms, has_up_to(r), from, f);
    } else {
        CHECK(f->kind == FRAME_SNAPSHOT_CHUNK);
        snapshots_came(&r->snapshots, now_ms, from, f);
    }
}

static void tell_txn(void *ctx, const struct txn *t, uint64_t zxid, struct bytes result)
{
    struct replica *r = ctx;

    (void) result; /* nobody waits for it any more */
    r->io.txn(r->io.ctx, t, zxid);
}

/* A state that took the place of a wrong one may be older than what was applied: the log has the
 * rest, and Paxos need not know. */
static int catch_up(struct replica *r)
{
    int code = 0;

    while (code == 0 && machine_slot(&r->machine) < paxos_chosen(r->paxos)) {
        const uint64_t slot = machine_slot(&r->machine) + 1;
        struct proposal p;
        bool counted;

        code = r->io.read_log(r->io.ctx, slot, &p);
        if (code != 0) break;
        code = machine_apply(&r->machine, &p, tell_txn, r, &counted);
        if (code == 0) r->io.applied(r->io.ctx, slot, &p, counted);
        blob_unref(p.batch);
    }
    return code;
}

/* What was asked here before may be among what the snapshot holds, unseen: so none of it may
 * be sent again, and its clients ask elsewhere (README.md). */
static void install(struct replica *r, uint64_t slot)
{
    const struct snapshot_store *store = &r->config.store;
    const bool is_newer = slot > paxos_chosen(r->paxos);
    int code;

    levels_use(r, r->snapshots.level);
    if (r->stopped) return;
    snapshots_installed(&r->snapshots);
    r->placements.installed_ms = r->time.now_ms;
    code = store->install(store->ctx, slot);
    if (code == 0) {
        replica_unload(r);
        code = replica_load(r);
    }
    if (code == 0 && machine_slot(&r->machine) != slot) code = ERR_DAMAGED;
    if (code == 0) code = catch_up(r);
    if (code != 0) {
        replica_stop(r, slot, "cannot install the snapshot received from a peer");
        return;
    }
    writes_abandon(r);
    reads_abandon(r);
    membership_follow(r);
    if (r->stopped || !is_newer) return;
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_INSTALLED,
                                           .run = &r->machine.run,
                                           .members = roster_sets(replica_roster(r)) });
}

/* A server that finds its own state wrong gets another one. Alone it cannot, and must not serve it. */
static void repair_when_wrong(struct replica *r, nodes_set others)
{
    const struct snapshot_store *store = &r->config.store;

    if (store->differs == NULL || !store->differs(store->ctx)) return;
    if (members_all(paxos_members(r->paxos)) == node_bit(r->self)) {
        replica_stop(r, machine_slot(&r->machine),
                     "the on-disk state is corrupt, and no other server can replace it");
    }
    if (others == 0) return;
    if (!r->snapshots.repairs) snapshots_repair(&r->snapshots);
    /* A legal no, when it does not lead, or hands over already. */
    if (r->reign.round != 0) (void) replica_transfer(r, r->time, 0);
}

/* While this replica reigns nothing is installed: either it gets its slots chosen and needs
 * no snapshot, or it is deposed soon. */
void install_turn(struct replica *r)
{
    const nodes_set others = members_all(paxos_members(r->paxos)) & ~node_bit(r->self);
    uint64_t slot;

    repair_when_wrong(r, others);
    r->snapshots.congested = snapshots_sending(&r->snapshots) != 0 ? links_congested(r) : 0;
    snapshots_turn(&r->snapshots, r->time.now_ms, has_up_to(r), others);
    slot = snapshots_ready(&r->snapshots);
    if (slot == 0 || r->reign.round != 0) return;
    if (log_goes_on_from(r, slot)) install(r, slot);
    else snapshots_repair(&r->snapshots); /* it took too long */
}
