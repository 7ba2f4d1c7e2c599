/* full.c -- disks without room: what is refused where, and where the leadership goes.
 *
 * SCARCE  what makes the tree larger is refused; deletes, sessions and catching up go on, in room
 *         that was kept for them (core/log, core/state/reserve.h).
 * FULL    that is used up, too. The server takes no new batches, so it lags behind and catches up
 *         later; but it takes what a new leader needs to open its reign, and the slots that strong
 *         reads already wait for. What it promises is small and has its room (core/log).
 *
 * Either tells the others "full" until it has room again, and they do not know which of the two
 * it is. So they refuse growth when the leader or so many are full that no majority is left; and
 * all, when nothing of what they were asked is chosen any more. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/request.h"
#include "core/replica/full_members.h"
#include "core/replica/internal.h"

enum {
    FULL_SAY_MS = 300,
    FULL_KEEP_MS = 4 * FULL_SAY_MS, /* what was told holds so long */
    FULL_MOVE_MS = 1000,            /* between tries to hand over */
    FULL_STEADY_MS = 10000,         /* a nearly full leader's successor has had room so long */
    REPLACE_AFTER_MS = 2000,        /* a stuck state may get its space by itself */
    REPLACE_OFFER_MS = 1000,        /* an attempt waits so long for a snapshot */
    REPLACE_AGAIN_MS = 10000,       /* each attempt disconnects the clients */
    FULL_BATCH_MAX = 64,            /* the bytes of a batch without transactions, at most */
};

static bool is_short(const struct replica *r)
{
    return r->full.self || r->full.nearly_full;
}

nodes_set full_nodes(const struct replica *r)
{
    nodes_set full = is_short(r) ? node_bit(r->self) : 0;

    for (nodes_set set = r->full.reported; set != 0; set &= set - 1) {
        const uint32_t id = (uint32_t) __builtin_ctz(set) + 1;

        if (r->full.until_ms[id - 1] > r->time.now_ms) full |= node_bit(id);
    }
    return full;
}

nodes_set replica_full_members(const struct replica *r)
{
    return full_nodes(r);
}

bool replica_cluster_full(const struct replica *r)
{
    const nodes_set voters = paxos_members(r->paxos)->voters;
    const int with_room = __builtin_popcount(voters & ~full_nodes(r));

    return voters != 0 && with_room <= __builtin_popcount(voters) / 2;
}

/* Nothing may make the tree larger. */
static bool may_not_grow(const struct replica *r)
{
    const uint32_t leader = paxos_leader(r->paxos);
    const nodes_set full = full_nodes(r);

    if (full == 0) return false;
    if (is_short(r) || (leader != 0 && (full & node_bit(leader)) != 0)) return true;
    return replica_cluster_full(r);
}

/* What a recipe would write is not known yet: the leader's resolver refuses that. */
static bool makes_larger(struct bytes request)
{
    struct request q;
    struct want w;

    if (request_decode(request, &q) != 0 || q.kind != REQUEST_WRITE) return false;
    for (struct reader wants = reader_of(q.wants); reader_left(&wants) > 0;) {
        if (want_next(&wants, &w) != 0) return false;
        if (w.kind == WANT_CREATE || w.kind == WANT_CREATE_AS || w.kind == WANT_SET ||
            w.kind == WANT_PUT || w.kind == WANT_COPY) return true;
    }
    return false;
}

bool full_refuses(const struct replica *r, struct bytes request)
{
    if (r->full.self || r->full.stuck) return true;
    return may_not_grow(r) && makes_larger(request);
}

/* A new leader proposes again what was open, a window at most, and then an empty batch. */
static bool is_for_a_reign(const struct paxos_message *m)
{
    const struct proposal *p = &m->vote.proposal;

    return ballot_cmp(p->reign, m->ballot) != 0 ||
           blob_bytes(p->batch).len <= FULL_BATCH_MAX;
}

/* The leader announced its vote before it heard of the full disk, so every strong read waits for
 * this slot (P13). Such slots take no more room than a new leader's, who would propose them again. */
static bool is_announced(const struct replica *r, const struct paxos_message *m)
{
    return m->slot <= r->witnesses[m->from - 1].known.slot;
}

bool full_drops(const struct replica *r, const struct frame *f)
{
    if (!r->full.self) return false;
    if (f->kind == FRAME_FORWARD) return true;
    if (f->kind == FRAME_SNAPSHOT_OFFER || f->kind == FRAME_SNAPSHOT_CHUNK)
        return r->full.replacing_ms == 0;
    if (f->kind != FRAME_PAXOS) return false;
    if (f->paxos.kind == PAXOS_ACCEPT)
        return !is_for_a_reign(&f->paxos) && !is_announced(r, &f->paxos);
    return f->paxos.kind == PAXOS_LEARN;
}

static void say(struct replica *r)
{
    const struct frame f = { .kind = FRAME_FULL, .again = is_short(r) };
    const struct members *m = paxos_members(r->paxos);

    r->full.said_ms = r->time.now_ms;
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    replica_send(r, (m->voters | m->learners) & ~node_bit(r->self), 0);
}

void full_frame_came(struct replica *r, uint32_t from, const struct frame *f)
{
    r->full.until_ms[from - 1] = f->again ? r->time.now_ms + FULL_KEEP_MS : 0;
    if (f->again) r->full.steady_ms[from - 1] = r->time.now_ms + FULL_STEADY_MS;
    r->full.reported |= node_bit(from);
}

static void set(struct replica *r, bool *what, bool is)
{
    if (*what == is || r->stopped) return;
    *what = is;
    r->full.since_ms = r->time.now_ms;
    resolver_full(r->resolver, may_not_grow(r));
    say(r);
}

void replica_full(struct replica *r, bool full)
{
    set(r, &r->full.self, full);
}

void replica_nearly_full(struct replica *r, bool nearly_full)
{
    set(r, &r->full.nearly_full, nearly_full);
}

static bool others_have_room(const struct replica *r)
{
    const uint32_t leader = paxos_leader(r->paxos);

    return leader != 0 && leader != r->self && (full_nodes(r) & node_bit(leader)) == 0 &&
           !replica_cluster_full(r);
}

/* If the state is also corrupt, install_turn() resumes the repair. */
static void end_replacement_if_over(struct replica *r)
{
    struct full *f = &r->full;

    if (r->snapshots.phase != SNAPSHOT_NONE) return;
    if (r->snapshots.repairs && r->time.now_ms - f->replacing_ms < REPLACE_OFFER_MS) return;
    r->snapshots.repairs = false;
    f->replacing_ms = 0;
    f->replace_ms = r->time.now_ms + REPLACE_AGAIN_MS;
}

void replica_state_is_stuck(struct replica *r, bool stuck)
{
    struct full *f = &r->full;
    /* A full server drops the chunks of an ordinary transfer, which therefore never ends. */
    const bool is_receiving = snapshots_receiving(&r->snapshots) && !f->self;

    if (f->replacing_ms != 0) {
        end_replacement_if_over(r);
    } else if (!stuck || !others_have_room(r) || is_receiving) {
        f->replace_ms = 0;
    } else if (f->replace_ms == 0) {
        f->replace_ms = r->time.now_ms + REPLACE_AFTER_MS;
    } else if (r->time.now_ms >= f->replace_ms) {
        f->replacing_ms = r->time.now_ms;
        snapshots_repair(&r->snapshots);
    }
}

/* Whether anything is chosen while others are full. */
static void look_for_progress(struct replica *r)
{
    struct full *f = &r->full;
    const uint64_t slot = machine_slot(&r->machine);
    const bool waits = writes_unconfirmed(r) && may_not_grow(r);

    if (slot != f->slot || !may_not_grow(r)) f->stuck = false;
    if (slot != f->slot || (!waits && !f->stuck)) {
        f->slot = slot;
        f->slot_ms = r->time.now_ms;
    } else if (r->time.now_ms - f->slot_ms > FULL_KEEP_MS) {
        f->stuck = true;
    }
}

/* A request without a response may be unable to commit, or may be a call that waits. A probe
 * tells the two apart, and shows when a stuck cluster commits again. */
static void probe_progress(struct replica *r)
{
    const struct full *f = &r->full;

    if (!f->self && r->time.now_ms - f->slot_ms >= FULL_SAY_MS) writes_probe(r);
}

/* A strong read that was confirmed, and waits for a slot that this server does not take. */
static bool reads_in_vain(const struct replica *r)
{
    LIST_EACH(at, &r->reads.groups)
    {
        const struct read_group *g = CONTAINER_OF(at, struct read_group, link);

        if (g->confirmed && g->index > machine_slot(&r->machine) &&
            r->time.now_ms - g->begun_ms > FULL_KEEP_MS) return true;
    }
    return false;
}

/* What was asked is not answered while this replica applies nothing: the clients are sent to other
 * servers, where a session's requests find their answers, or ask again here and hear why not. */
static void let_clients_go(struct replica *r)
{
    if (reads_in_vain(r)) reads_abandon(r);
    if (replica_serving(r) != r->self) writes_refuse(r);
    if (r->time.now_ms - r->full.since_ms > FULL_KEEP_MS && writes_of_clients(r) > 0) {
        writes_abandon(r);
    }
}

/* Each compaction makes a server with little room nearly full again. The leadership would circle. */
static nodes_set recently_full_nodes(const struct replica *r)
{
    nodes_set recent = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (r->full.steady_ms[id - 1] > r->time.now_ms) recent |= node_bit(id);
    }
    return recent;
}

static void move_leadership(struct replica *r)
{
    const nodes_set unfit = full_nodes(r) | (r->full.self ? 0 : recently_full_nodes(r));
    const nodes_set voters = paxos_members(r->paxos)->voters & ~unfit;
    const nodes_set with_room = voters & paxos_quorum_heard(r->paxos);

    if (r->time.now_ms - r->full.moved_ms < FULL_MOVE_MS || with_room == 0) return;
    r->full.moved_ms = r->time.now_ms;
    /* A legal no, when it does not lead: then there is nothing to move. */
    (void) replica_transfer(r, r->time, (uint32_t) __builtin_ctz(with_room) + 1);
}

void full_tick(struct replica *r)
{
    resolver_full(r->resolver, may_not_grow(r));
    look_for_progress(r);
    if (is_short(r)) {
        if (r->time.now_ms - r->full.said_ms >= FULL_SAY_MS) say(r);
        move_leadership(r);
    }
    if (r->full.self || r->full.stuck) let_clients_go(r);
    probe_progress(r);
}
