/* checks.c -- the judges. They see everything and share no code with what they judge.
 *
 *     S1  no slot is chosen with two values (counted from the votes on the platters)
 *     S2  what a replica applies in a slot is what was chosen there
 *     S3  every replica judges a slot alike (run rule) and ends with the same state
 *     S4  a batch that counts was computed on exactly the history before it
 *     S5  promises and votes survive crashes, and nobody says yes to a lower ballot later
 *     S6  no promise, vote or prepare leaves before its own record is on the platter
 *     S7  an acknowledged write is in the history, under the zxid that was told
 *     S8  a request takes effect at most once
 *     S9  what a replica says at its start that a slot gave is what it gave
 *     S10 a server that knows its disk to be full takes no new batch from others, unless the
 *         leader has announced its vote for it
 *     S11 a strong read sees every slot that any server had applied when the read began */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/hash.h"
#include "core/machine/batch.h"
#include "core/replica/frame.h"
#include "tests/sim/operator/admin.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/checks/hearing.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/checks/lifetimes.h"
#include "tests/sim/checks/tenure.h"
#include "tests/sim/workloads/mirror_workload.h"
#include "tests/sim/workloads/timer_workload.h"
#include "tests/sim/workloads/lease_workload.h"
#include "tests/sim/world/world.h"
#include "tests/sim/clients/zookeeper_clients.h"

enum { BALLOTS_MAX = 8, CREATED_MAX = 1 << 14, ZXIDS_MAX = 1 << 15, ACKS_MAX = 256,
       REQUESTS_MAX = 1 << 16, READS_MAX = 1 << 10 };

struct slot_votes { /* one (slot, ballot): who has it on the platter */
    struct ballot ballot;
    nodes_set nodes;
    nodes_set counted; /* without strangers: their votes choose nothing */
    uint64_t value;
};

struct slot_truth {
    struct slot_votes votes[BALLOTS_MAX]; /* the highest ballots seen */
    uint32_t votes_count;
    bool chosen, applied, counted;
    uint64_t value;   /* hash of the chosen proposal */
    uint64_t digest;  /* of the state after it */
    uint64_t history; /* of the valid batches up to it */
    uint64_t state;   /* hash of all cells after it; 0 = nobody has told yet */
    uint64_t zxid_first, zxid_last; /* 0: it gave no transaction */
};

struct created {
    uint64_t value, history;
};

struct told {
    uint64_t zxid, session, seq;
    uint64_t clock_ms; /* of its batch */
};

struct ack {
    uint64_t zxid, session, seq;
    uint64_t slot; /* is judged once a healthy server has applied this slot; 0 = at once */
};

struct open_read {
    uint64_t key; /* of the server and the tag; 0 = none */
    uint64_t slot; /* the newest that was applied anywhere when it began */
};

struct checks {
    struct slot_truth *slots;
    struct created *created; /* open addressing by value */
    struct told *zxids; /* by zxid, which may leap once */
    uint64_t zxids_count;
    uint32_t level; /* of the newest batch */
    uint64_t *requests; /* S8: those that took effect; open addressing */
    struct ack acks[ACKS_MAX]; /* not judged yet */
    uint32_t acks_count;
    struct ballot promised[SIM_NODES_MAX]; /* the highest each node ever told */
    uint64_t announced[SIM_NODES_MAX]; /* the highest slot in each node's VOTED or hello */
    struct roster roster; /* behind the newest slot that was applied */
    uint64_t slot_applied, slot_applied_by_leader; /* the newest, by any server or leader */
    struct open_read reads[READS_MAX]; /* by key; a collision leaves one read unchecked */
};

void checks_init(struct world *w)
{
    struct checks *c = mem_zalloc(sizeof *c);

    c->slots = mem_zalloc(SIM_SLOTS_MAX * sizeof *c->slots);
    c->created = mem_zalloc(CREATED_MAX * sizeof *c->created);
    c->zxids = mem_zalloc(ZXIDS_MAX * sizeof *c->zxids);
    c->requests = mem_zalloc(REQUESTS_MAX * sizeof *c->requests);
    w->checks = c;
}

void checks_fini(struct world *w)
{
    free(w->checks->slots);
    free(w->checks->created);
    free(w->checks->zxids);
    free(w->checks->requests);
    free(w->checks);
}

static uint64_t value_of(const struct proposal *p)
{
    uint64_t h = hash_u64(p->reign.round, p->reign.node);

    h = hash_u64(p->reign_first, h);
    h = hash_u64(p->members.number, h);
    h = hash_u64((uint64_t) p->members.voters << 32 | p->members.learners, h);
    return hash_bytes(blob_bytes(p->batch), h) | 1;
}

/* It is of a cluster that went on without it (refounding.c), and its log is another one. */
static bool is_of_the_past(const struct world *w, uint32_t node)
{
    return w->nodes[node - 1].founding != w->founding;
}

static struct slot_truth *truth(struct world *w, uint64_t slot)
{
    CHECK(slot < SIM_SLOTS_MAX);
    return &w->checks->slots[slot];
}

/* --- S1 --- */

static void choose(struct world *w, uint64_t slot, uint64_t value)
{
    struct slot_truth *t = truth(w, slot);

    if (t->chosen && t->value != value) {
        broken(w, "slot %" PRIu64 " is chosen with two values", slot);
    }
    t->chosen = true;
    t->value = value;
}

static struct slot_votes *votes_at(struct slot_truth *t, struct ballot ballot)
{
    uint32_t least = 0;

    for (uint32_t i = 0; i < t->votes_count; i++) {
        if (ballot_cmp(t->votes[i].ballot, ballot) == 0) return &t->votes[i];
        if (ballot_cmp(t->votes[i].ballot, t->votes[least].ballot) < 0) least = i;
    }
    if (t->votes_count < BALLOTS_MAX) least = t->votes_count++;
    t->votes[least] = (struct slot_votes){ .ballot = ballot };
    return &t->votes[least];
}

static bool is_majority(nodes_set nodes, nodes_set voters)
{
    return 2 * __builtin_popcount(nodes & voters) > __builtin_popcount(voters);
}

void checks_vote_durable(struct world *w, uint32_t node, const struct log_record *r)
{
    uint64_t value;
    struct slot_votes *v;

    if (is_of_the_past(w, node)) return;
    if (r->kind == LOG_CHOSEN) choose(w, r->vote.slot, value_of(&r->vote.proposal));
    if (r->kind != LOG_VOTE) return;
    trace(w, "node %u has its vote for slot %" PRIu64 " on disk", node, r->vote.slot);
    value = value_of(&r->vote.proposal);
    v = votes_at(truth(w, r->vote.slot), r->vote.ballot);
    if (v->nodes != 0 && v->value != value) {
        broken(w, "slot %" PRIu64 ": two values at ballot %" PRIu64 ".%u", r->vote.slot,
               r->vote.ballot.round, r->vote.ballot.node);
    }
    v->value = value;
    v->nodes |= node_bit(node);
    if (admin_seated(&w->nodes[node - 1])) v->counted |= node_bit(node);
    if (is_majority(v->counted, admin_voters(w, r->vote.ballot))) {
        choose(w, r->vote.slot, value);
    }
}

/* --- S4 --- */

static struct created *created_at(struct world *w, uint64_t value)
{
    for (uint64_t i = value;; i++) {
        struct created *c = &w->checks->created[i % CREATED_MAX];

        if (c->value == 0 || c->value == value) return c;
    }
}

/* A leader votes first for what it creates: then it knows the history that it built on. */
void checks_created(struct world *w, struct server *n, const struct vote *v)
{
    const struct proposal *p = &v->proposal;
    uint64_t value = value_of(p);
    struct created *c = created_at(w, value);

    if (p->batch == NULL || ballot_cmp(p->reign, v->ballot) != 0) return;
    if (p->reign.node != n->id || c->value != 0) return;
    if (ballot_cmp(n->expected_reign, p->reign) != 0) {
        n->expected_reign = p->reign;
        n->expected = n->history;
    }
    *c = (struct created){ value, n->expected };
    n->expected = hash_u64(value, n->expected);
}

/* --- S2, S3, S4, S7 --- */

/* S8. A session's request is known by its seq. Another one by its wire tag, which is unique
 * over a server's lives; the origin and its incarnation make it so among servers. */
static uint64_t request_of(const struct world *w, const struct txn *t)
{
    const struct member *origin = roster_find(&w->checks->roster, t->origin);
    const uint64_t incarnation = origin == NULL ? 0 : origin->incarnation;

    if (t->session != 0) return hash_u64(t->session, t->seq) | 1;
    return hash_u64(incarnation, hash_u64(t->tag, t->origin)) | 1;
}

static void once(struct world *w, const struct txn *t)
{
    const uint64_t request = request_of(w, t);

    if (t->origin == 0 || t->ops.len == 0 || (t->flags & TXN_FINAL) == 0) return;
    for (uint64_t i = request;; i++) {
        uint64_t *at = &w->checks->requests[i % REQUESTS_MAX];

        if (*at == request) {
            broken(w, "a request %s took effect twice",
                   t->session == 0 ? "without a session" : "of a session");
        }
        if (*at == 0) {
            *at = request;
            return;
        }
    }
}

static void judge_ops(struct world *w, const struct txn *t, uint64_t zxid, uint32_t leader,
                      uint64_t clock_ms)
{
    struct reader ops = reader_of(t->ops);
    struct op op;

    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0) {
        tenure_op(w, &op);
        lifetimes_op(w, t, clock_ms, &op);
        auth_workload_op(w, zxid, &op);
        mirror_workload_op(w, zxid, &op);
        lease_workload_op(w, zxid, clock_ms, &op);
        if (op.kind == OP_CREATE) hearing_op(w, HEARING_CREATED, op.path, op.data);
        if (op.kind == OP_SET) hearing_op(w, HEARING_CHANGED, op.path, op.data);
        if (op.kind == OP_DELETE) hearing_op(w, HEARING_DELETED, op.path, op.data);
        if (op.kind == OP_SESSION_CLOSE && t->origin == 0) {
            clients_expired(w, op.owner, &w->nodes[leader - 1]);
        }
        if (op.kind == OP_MEMBERS) (void)roster_decode(op.data, &w->checks->roster);
    }
}

static void remember_zxids(struct world *w, struct slot_truth *truth,
                           const struct proposal *p)
{
    struct batch b;
    struct txn t;

    if (batch_decode(blob_bytes(p->batch), &b) != 0) broken(w, "a chosen batch is no batch");
    if (b.count > 0) truth->zxid_first = b.zxid_first;
    if (b.count > 0) truth->zxid_last = b.zxid_first + b.count - 1;
    w->stats.upgrades += w->checks->level == LEVEL_NEWEST - 1 && b.level == LEVEL_NEWEST;
    w->checks->level = b.level;
    for (uint32_t i = 0; i < b.count; i++) {
        uint64_t zxid = b.zxid_first + i;

        if (txn_next(&b, &t) != 0) broken(w, "a chosen batch has a broken transaction");
        CHECK(++w->checks->zxids_count < ZXIDS_MAX);
        w->checks->zxids[zxid % ZXIDS_MAX] = (struct told){ zxid, t.session, t.seq,
                                                                b.clock_ms };
        once(w, &t);

        if (w->options.guests > 0) hearing_txn(w, zxid);
        zookeeper_clients_txn(w, &t, zxid, b.level);
        tenure_txn(w, &t, zxid);
        judge_ops(w, &t, zxid, p->reign.node, b.clock_ms);
        tenure_txn_end(w);
        timer_workload_txn(w, &t, b.time_ms);
    }
}

static void first_applied(struct world *w, struct slot_truth *t, uint64_t slot,
                          const struct proposal *p, uint64_t history_before)
{
    w->stats.slots++;
    t->applied = true;
    t->history = history_before;
    if (!t->counted) {
        w->stats.voids += p->batch != NULL;
        return;
    }

    struct created *c = created_at(w, t->value);

    if (c->value == 0) broken(w, "slot %" PRIu64 ": nobody created this batch", slot);
    if (c->history != history_before) {
        broken(w, "slot %" PRIu64 " counts, but was computed on another history", slot);
    }
    t->history = hash_u64(t->value, history_before);
    remember_zxids(w, t, p);
}

void checks_recalled(struct world *w, struct server *n, uint64_t slot, uint64_t zxid_first,
                     uint64_t zxid_last)
{
    const struct slot_truth *t = truth(w, slot);

    if (is_of_the_past(w, n->id)) return;
    if (!t->applied || t->zxid_first != zxid_first || t->zxid_last != zxid_last) {
        broken(w, "node %u recalls of slot %" PRIu64 " what it did not give", n->id, slot);
    }
}

uint64_t checks_clock_ms(struct world *w, uint64_t zxid)
{
    const struct told *t = &w->checks->zxids[zxid % ZXIDS_MAX];

    if (t->zxid != zxid) broken(w, "zxid %" PRIu64 " was told, and no batch has it", zxid);
    return t->clock_ms;
}

uint64_t checks_history(struct world *w, uint64_t slot)
{
    return truth(w, slot)->history;
}

void checks_state(struct world *w, uint32_t node, uint64_t slot, uint64_t hash)
{
    struct slot_truth *t = truth(w, slot);

    if (!t->applied) broken(w, "node %u has a state of a slot that nobody applied", node);
    if (t->state != 0 && t->state != hash) {
        broken(w, "node %u has other cells than another at slot %" PRIu64, node, slot);
    }
    t->state = hash;
}

/* An answer comes while its slot is being applied, just before the slot is shown to the
 * checks: so it is remembered here and judged there. */
void checks_acknowledged(struct world *w, uint64_t zxid, uint64_t session, uint64_t seq)
{
    struct checks *c = w->checks;

    CHECK(c->acks_count < ACKS_MAX);
    c->acks[c->acks_count++] = (struct ack){ zxid, session, seq, 0 };
}

/* A server whose state differs adds nothing to the history, but may learn a slot first. */
static void defer_acks(struct checks *c, uint64_t slot)
{
    for (uint32_t i = 0; i < c->acks_count; i++) {
        if (c->acks[i].slot == 0) c->acks[i].slot = slot;
    }
}

static void judge_acks(struct world *w)
{
    struct checks *c = w->checks;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < c->acks_count; i++) {
        const struct ack *a = &c->acks[i];
        const struct told *t = &c->zxids[a->zxid % ZXIDS_MAX];

        if (a->slot != 0 && !truth(w, a->slot)->applied) {
            c->acks[kept++] = *a;
        } else if (t->zxid != a->zxid || t->session != a->session || t->seq != a->seq) {
            broken(w, "zxid %" PRIu64 " was acknowledged and is not in the history", a->zxid);
        }
    }
    c->acks_count = kept;
}

static bool leads(const struct server *n)
{
    const enum paxos_role role = replica_status(n->replica).role;

    return role == PAXOS_RECOVERING || role == PAXOS_LEADING;
}

/* A server that replays its log has no replica yet. */
static void note_applied(struct world *w, const struct server *n, uint64_t slot,
                         const struct proposal *p)
{
    struct checks *c = w->checks;

    if (n->replica != NULL && slot > c->slot_applied_by_leader) {
        /* A membership change ends the term before the leader applies it. */
        if (p->members.number != 0 || leads(n)) {
            c->slot_applied_by_leader = slot;
        } else if (slot > c->slot_applied) {
            w->stats.applied_early++;
        }
    }
    if (slot > c->slot_applied) c->slot_applied = slot;
}

void checks_applied(struct world *w, struct server *n, uint64_t slot, const struct proposal *p,
                    bool counted)
{
    struct slot_truth *t = truth(w, slot);
    uint64_t digest = n->applied.digest;

    if (n->differs) defer_acks(w->checks, slot);
    if (n->differs || is_of_the_past(w, n->id)) return; /* it is to stop, or to do nothing */
    if (!t->chosen || t->value != value_of(p)) {
        broken(w, "node %u applies in slot %" PRIu64 " what was not chosen there", n->id,
               slot);
    }
    if (!t->applied) {
        t->counted = counted;
        t->digest = digest;
        first_applied(w, t, slot, p, truth(w, slot - 1)->history);
    }
    if (t->counted != counted) {
        broken(w, "node %u judges slot %" PRIu64 " differently", n->id, slot);
    }
    if (t->digest != digest) {
        broken(w, "node %u has another state after slot %" PRIu64, n->id, slot);
    }
    n->history = t->history;
    note_applied(w, n, slot, p);
    judge_acks(w);
    trace(w, "node %u applies slot %" PRIu64 "%s", n->id, slot, counted ? "" : " (void)");
}

/* --- S11 --- */

static uint64_t read_key(const struct server *n, uint64_t tag)
{
    return hash_u64(tag, n->id) | UINT64_C(1) << 63;
}

/* If a tag is used twice, the first read's lower bound is valid for both. */
void checks_read_begins(struct world *w, const struct server *n, uint64_t tag)
{
    struct checks *c = w->checks;
    const uint64_t key = read_key(n, tag);

    if (c->reads[key % READS_MAX].key == key) return;
    c->reads[key % READS_MAX] = (struct open_read){ key, c->slot_applied };
    w->stats.reads_behind_early += c->slot_applied > c->slot_applied_by_leader;
}

void checks_read_ends(struct world *w, const struct server *n, uint64_t tag, int code)
{
    const uint64_t key = read_key(n, tag);
    struct open_read *read = &w->checks->reads[key % READS_MAX];

    if (read->key != key) return;
    read->key = 0;
    if ((code != 0 && code != ERR_SESSION_EXPIRED) || is_of_the_past(w, n->id)) return;
    if (replica_status(n->replica).applied < read->slot) {
        broken(w, "node %u releases a strong read before it has applied slot %" PRIu64, n->id,
               read->slot);
    }
}

/* --- S10 --- */

void checks_announces(struct world *w, uint32_t node, uint64_t slot)
{
    if (slot > w->checks->announced[node - 1]) w->checks->announced[node - 1] = slot;
}

void checks_takes(struct world *w, const struct server *n, const struct paxos_write *write)
{
    enum { EMPTY_BATCH_MAX = 64 };
    const struct proposal *p = &write->vote.proposal;

    if (!n->told_full || write->kind != PAXOS_WRITE_VOTE || p->batch == NULL) return;
    if (ballot_cmp(p->reign, write->vote.ballot) != 0) return; /* found, not created */
    if (p->reign.node == n->id) return; /* it had it in memory */
    if (write->vote.slot <= w->checks->announced[p->reign.node - 1]) return;
    if (blob_bytes(p->batch).len > EMPTY_BATCH_MAX) {
        broken(w, "node %u takes a batch of %zu bytes on its full disk", n->id,
               blob_bytes(p->batch).len);
    }
}

/* --- S5, S6 --- */

void checks_wiped(struct world *w, uint32_t node)
{
    w->checks->promised[node - 1] = (struct ballot){ 0 };
}

/* Whatever else was chosen from that slot on is lost, with all who knew it. */
void checks_refounded(struct world *w, const struct roster *m, uint64_t slot)
{
    struct checks *c = w->checks;

    memset(&c->slots[slot], 0, (SIM_SLOTS_MAX - slot) * sizeof c->slots[0]);
    c->slots[slot].chosen = c->slots[slot].applied = true;
    c->slots[slot].history = hash_u64(m->number, slot);
    memset(c->requests, 0, REQUESTS_MAX * sizeof c->requests[0]);
    c->roster = *m;
    c->slot_applied = c->slot_applied_by_leader = slot;
    memset(c->reads, 0, sizeof c->reads);
}

void checks_restored(struct world *w, uint32_t node, const struct disk_restored *r)
{
    if (ballot_cmp(r->promised, w->checks->promised[node - 1]) < 0) {
        broken(w, "node %u forgot a promise over a crash", node);
    }
    /* What was being written when it crashed may be there after all. */
    for (uint32_t i = 0; i < r->votes_count; i++) {
        checks_vote_durable(w, node,
                            &(struct log_record){ .kind = LOG_VOTE, .vote = r->votes[i] });
    }
}

static bool has_durable_vote(struct world *w, uint32_t node, uint64_t slot, struct ballot b)
{
    struct slot_truth *t = truth(w, slot);

    if (t->chosen) return true; /* below its chosen prefix it need not keep a vote */
    for (uint32_t i = 0; i < t->votes_count; i++) {
        if (ballot_cmp(t->votes[i].ballot, b) == 0) {
            return (t->votes[i].nodes & node_bit(node)) != 0;
        }
    }
    return false;
}

void checks_leaves(struct world *w, struct server *from, struct bytes bytes)
{
    struct frame f;
    const struct paxos_message *m = &f.paxos;

    if (frame_decode(bytes, &f) != 0) broken(w, "node %u sends no frame", from->id);
    if (f.kind == FRAME_PAXOS) {
        trace(w, "node %u sends %s slot %" PRIu64 " ballot %" PRIu64 ".%u", from->id,
              frame_name(&f), m->slot, m->ballot.round, m->ballot.node);
    } else {
        trace(w, "node %u sends %s number %" PRIu64 " count %u", from->id, frame_name(&f),
              f.number, f.count);
    }
    if (f.kind != FRAME_PAXOS) return;
    if (m->kind == PAXOS_PROMISE || m->kind == PAXOS_PREPARE || m->kind == PAXOS_ACCEPTED) {
        if (ballot_cmp(from->disk.promised_durable, m->ballot) < 0) {
            broken(w, "node %u tells a promise that is not on its disk", from->id);
        }
        if (ballot_cmp(m->ballot, w->checks->promised[from->id - 1]) > 0) {
            w->checks->promised[from->id - 1] = m->ballot;
        }
    }
    if ((m->kind == PAXOS_PROMISE || m->kind == PAXOS_ACCEPTED) &&
        ballot_cmp(m->ballot, w->checks->promised[from->id - 1]) < 0) {
        broken(w, "node %u says yes to a ballot below the one that it promised", from->id);
    }
    if ((m->kind == PAXOS_ACCEPTED || m->kind == PAXOS_VOTED) &&
        !has_durable_vote(w, from->id, m->slot, m->ballot)) {
        broken(w, "node %u tells a vote that is not on its disk", from->id);
    }
    if (m->kind == PAXOS_VOTED) checks_announces(w, from->id, m->slot);
    blob_unref(m->vote.proposal.batch);
}

/* --- the end: everything is healed, so everything must agree --- */

void checks_end(struct world *w)
{
    uint64_t slot = 0;

    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        struct server *n = &w->nodes[id - 1];

        if (!admin_counts(n)) continue;

        struct replica_status s = replica_status(n->replica);

        if (slot != 0 && s.applied != slot) {
            broken(w, "node %u is at slot %" PRIu64 ", others at %" PRIu64, id, s.applied,
                   slot);
        }
        slot = s.applied;
        machine_check(replica_machine(n->replica));
    }
}
