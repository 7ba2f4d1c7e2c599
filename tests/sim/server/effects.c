/* effects.c -- what a replica does, done to the simulator's disk, network and clients, and
 * told to those who judge. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "tests/sim/operator/admin.h"
#include "tests/sim/operator/upgrade.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/checks/past_values.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/server/effects.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/server/front.h"
#include "tests/sim/network/network.h"
#include "tests/sim/network/streams.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/workloads/subtree_workload.h"
#include "tests/sim/workloads/mirror_workload.h"
#include "tests/sim/workloads/timer_workload.h"
#include "tests/sim/workloads/lease_workload.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/world/world.h"

enum { GATHERS_ONE_IN = 8 };

/* --- crashes in the middle of a step --- */

void node_crash_at_effect(struct server *n, uint32_t effect)
{
    n->effects_left = effect;
}

/* The replica cannot be freed in the middle of its step: so it goes on without effects, and
 * world_step() crashes it when the event is over. */
bool node_dies_here(struct server *n)
{
    if (n->dying) return true;
    if (n->effects_left == 0 || --n->effects_left > 0) return false;
    trace(n->world, "node %u dies in the middle of a step", n->id);
    n->dying = n->world->some_dying = true;
    return true;
}

/* --- the effects --- */

/* Catalogue 27. What its last step still had to say is not judged. */
static void must_run(const struct server *n)
{
    if (n->stopped == 0 || n->stopped == n->world->stats.events) return;
    broken(n->world, "node %u goes on after it had to stop", n->id);
}

static void io_send(void *ctx, nodes_set to, uint64_t after, struct bytes frame)
{
    must_run(ctx);
    network_send(ctx, to, after, frame);
}

static void io_write(void *ctx, const struct paxos_write *write)
{
    struct server *n = ctx;

    must_run(n);
    checks_takes(n->world, n, write);
    if (write->vote.slot != 0) {
        struct slot_memory *m = &n->slots[write->vote.slot % SIM_SLOTS_MAX];

        blob_ref(write->vote.proposal.batch);
        blob_unref(m->proposal.batch);
        *m = (struct slot_memory){ write->vote.slot, write->vote.proposal };
    }
    if (write->kind == PAXOS_WRITE_INSTALLED) n->trimmed = write->chosen;
    if (node_dies_here(n)) return;
    if (write->kind == PAXOS_WRITE_VOTE && write->vote.ballot.node == n->id) {
        admin_ballot_acts(n, write->vote.ballot);
        checks_created(n->world, n, &write->vote);
        cpu_time_resolved(n, blob_bytes(write->vote.proposal.batch));
    }
    disk_append(n, write);
}

static void io_recalled(void *ctx, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last)
{
    struct server *n = ctx;

    checks_recalled(n->world, n, slot, zxid_first, zxid_last);
    front_recalled(n, slot, zxid_first, zxid_last);
}

static void io_attached(void *ctx, uint64_t session, uint64_t zxid)
{
    front_attached(ctx, session, zxid);
}

int node_read_log(const struct server *n, uint64_t slot, struct proposal *p)
{
    const struct slot_memory *m = &n->slots[slot % SIM_SLOTS_MAX];

    if (m->slot != slot || slot <= n->trimmed) return ERR_NO_NODE;
    *p = m->proposal;
    blob_ref(p->batch);
    return 0;
}

static int io_read_log(void *ctx, uint64_t slot, struct proposal *p)
{
    return node_read_log(ctx, slot, p);
}

static void io_answer(void *ctx, uint64_t tag, int code, struct bytes result)
{
    struct server *n = ctx;

    must_run(n);
    if (node_dies_here(n)) return;
    if (front_owns(tag)) {
        front_answer(n, tag, code, result);
    } else if (admin_owns(tag)) {
        admin_answer(n->world, tag, code, result);
    } else if (auth_workload_owns(tag)) {
        auth_workload_answer(n->world, tag, code, result);
    } else if (scenario_requests_own(tag)) {
        scenario_requests_answer(n->world, tag, code, result);
    } else if (subtree_workload_owns(tag)) {
        subtree_workload_answer(n->world, tag, code, result);
    } else if (lease_workload_owns(tag)) {
        lease_workload_answer(n->world, code, result);
    } else if (!timer_workload_owns(tag) && !mirror_workload_owns(tag) &&
               !upgrade_owns(tag)) {
        clients_answer(n, tag, code, result);
    }
}

/* Watches stand on this: transactions are told of one by one, without a gap. */
static void io_txn(void *ctx, const struct txn *t, uint64_t zxid)
{
    struct server *n = ctx;

    CHECK(t->origin <= NODES_MAX);
    CHECK(n->zxid_told == 0 || zxid == n->zxid_told + 1);
    n->zxid_told = zxid;
    cpu_time_applied(n, t);
    past_values_txn(n, t, zxid);
    front_txn(n, t, zxid);
}

static void io_ready(void *ctx, uint64_t tag, int code)
{
    struct server *n = ctx;

    if (node_dies_here(n) || tag == 0) return;
    checks_read_ends(n->world, n, tag, code);
    if (front_owns(tag)) {
        front_ready(ctx, tag, code);
    } else {
        clients_ready(ctx, tag, code);
    }
}

static void io_role(void *ctx)
{
    struct server *n = ctx;

    if (n->replica == NULL) return;

    struct replica_status s = replica_status(n->replica);

    trace(n->world, "node %u is %s, leader %u, round %" PRIu64, n->id,
          paxos_role_name(s.role), s.leader, s.ballot.round);
    if (s.role != PAXOS_LEADING) return;
    n->world->stats.leaders++;
    node_leads(n);
}

static void io_applied(void *ctx, uint64_t slot, const struct proposal *p, bool counted)
{
    struct server *n = ctx;

    must_run(n);
    cpu_time_batch_applied(n);
    checks_applied(n->world, n, slot, p, counted);
    front_applied(n, slot);
}

/* What a server finds out while it dies, nobody knows. */
static void io_members(void *ctx)
{
    struct server *n = ctx;

    if (!n->dying) admin_members(n);
}

/* It goes on until it has left: see admin_tick(). */
static void io_removed(void *ctx)
{
    struct server *n = ctx;

    trace(n->world, "node %u was removed", n->id);
}

/* On its disk, before what it is about. */
static void io_level(void *ctx, uint32_t level)
{
    struct server *n = ctx;

    if (!n->dying) n->level_stored = level;
}

static void io_stop(void *ctx, uint64_t slot, const char *why)
{
    struct server *n = ctx;

    if (n->dying) return;
    if (n->differs) {
        trace(n->world, "node %u stops at slot %" PRIu64 ": %s", n->id, slot, why);
        n->stopped = n->world->stats.events;
        if (n->lingers) return;
        n->lost = true;
        n->dying = n->world->some_dying = true;
        return;
    }
    broken(n->world, "node %u stops at slot %" PRIu64 ": %s", n->id, slot, why);
}

/* Now and then what is ready waits for more, which may come or not. */
static bool io_more(void *ctx, uint32_t count)
{
    struct server *n = ctx;
    const bool more = rng_below(&n->world->rng, count == 0 ? 2 : GATHERS_ONE_IN) == 0;

    if (more) node_soon(n);
    return more;
}

struct replica_io effects_of(struct server *n)
{
    return (struct replica_io){
        n,       io_send, io_write,   io_read_log, io_txn,      io_answer,  io_ready,
        io_more, io_role, io_applied, io_recalled, io_attached, io_members, io_removed,
        io_level, io_stop, NULL, streams_delay, streams_congested, NULL
    };
}
