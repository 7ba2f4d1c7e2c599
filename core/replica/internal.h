/* internal.h -- the parts of one replica, for its own files only.
 *
 *     replica.c   inputs, the turn, Paxos's outputs, applying, roles
 *     writes.c    requests that go through the log: kept, sent, forwarded, answered
 *     reads.c     strong reads: shared rounds, renewals, release
 *     digests.c   who is wrong when states differ
 *     full.c      disks without room
 *     placement.c zones, and the preferred leader
 *     membership.c  who belongs, and changes of that
 *     install.c   snapshots: given to a peer, or taken up in place of the own state
 *     levels.c    who speaks which level of the formats
 *     recall.c    what was applied before this start, for watches that come back
 *
 * A replica is a SERVING LEADER when it leads and has applied the first slot of its reign,
 * and has a SERVING LEADER when the last slot it applied is valid and of the reign of the
 * leader it follows. Only then are requests sent there (see README.md for why). */
#ifndef CORE_REPLICA_INTERNAL_H
#define CORE_REPLICA_INTERNAL_H

#include "core/base/list.h"
#include "core/replica/catch_up.h"
#include "core/replica/flows.h"
#include "core/replica/frame.h"
#include "core/replica/links.h"
#include "core/replica/mirror_leases.h"
#include "core/replica/replica.h"

enum {
    /* Nothing is refused while a normal election may still be going on. */
    HOPELESS_MS = 2 * ELECTION_MAX_MS,
    GIVE_UP_TRIPS = 4, /* round trips of such an election, which come on top */
    /* After so long without a sign of receipt a forward or an ask is sent again. */
    RESEND_MS = 100,
    SLOW_LINK_RESEND_MS = 1000, /* of an ask that may still be on its way */
    FORWARD_BYTES_AIM = 256 << 10, /* one frame of forwarded requests, one at least */
    FORWARDS_MAX = LIMIT(1024, 16), /* requests on their way that the leader has not taken */
    READ_GROUPS_MAX = 256, /* unconfirmed ones; about as many again can be confirmed */
    ASKS_MAX = 64 * NODES_MAX,
};

/* --- writes --- */

struct pending {
    struct list link;    /* in writes.all */
    struct list by_sent; /* in writes.sent */
    struct flow_item turn; /* in writes.queue, until it is sent */
    uint64_t tag;        /* the driver's */
    uint64_t flow;
    uint64_t wire_tag;   /* what the batch bears */
    uint64_t number;     /* in the channel of writes.reign; 0 = not sent there yet */
    bool exposed;        /* was sent in some reign: it may be in a batch */
    uint64_t since_ms;   /* a call's time limit is what was left of it then */
    uint32_t tries;      /* that gave way at this leader: core/tree/io_budget.h */
    size_t len;
    uint8_t request[];
};

/* What a leader takes from one origin, in order and once. */
struct channel {
    uint64_t id;   /* of the origin's numbering: it rises with every start, and when the
                      origin forgets what it had numbered */
    uint64_t next; /* the number expected next */
    uint64_t told; /* the one that the origin knows of */
    uint64_t count, bytes; /* taken, and waiting in the queue */
    bool starved; /* something found no room: what comes behind it is no news */
};

struct inbound { /* a forwarded request that waits for room in the open batch */
    struct flow_item turn; /* in writes.queue */
    uint32_t origin, tries;
    uint64_t tag;
    size_t len;
    uint8_t request[];
};

struct writes {
    struct list all;        /* of struct pending, as submitted */
    struct list sent;       /* those sent in this reign, by their numbers */
    struct list *unsent;    /* in `sent`: the first to be sent (again); &sent = none */
    /* Of pending ones that were not sent in this reign; and, at a leader, of inbound ones. */
    struct flows queue;
    bool probing;           /* the leader is silent: one frame, until it says how far it is */
    struct flow *member;    /* its first request changes the members, and has its turn */
    bool has_resolved;      /* since the origins were last told of room */
    struct ballot reign;    /* the reign that `number`s count in */
    uint64_t number_next;
    uint64_t channel;       /* the id of this numbering */
    uint64_t sent_ms;       /* when something was last sent or acknowledged */
    uint64_t acked;         /* the leader has every number below it */
    struct pending **slots; /* by the low bits of the wire tag */
    uint32_t *slots_free;
    uint32_t slots_free_count;
    struct list spares; /* unused blocks for small writes, the most recently used last */
    uint32_t spares_count;
    uint64_t generation;
    struct pending *probe;  /* of writes_probe(), until it is answered */
    uint64_t probed_tag;    /* the wire tag of the newest probe that was committed */
    uint64_t count, bytes;
    /* The leader's side. */
    struct channel channels[NODES_MAX];
};

/* --- reads --- */

struct read {
    uint64_t tag, session;
    uint64_t came_ms;
    uint64_t timeout_ms; /* of the session; 0: not looked up yet */
};

struct read_group { /* reads that share one confirmation */
    struct list link;
    uint64_t id;          /* a new one in each reign, so that a late answer fits nothing */
    struct ballot asked;  /* the ballot of the leader that was asked; 0 = nobody yet */
    uint64_t asked_ms;
    uint64_t begun_ms;    /* when it was first asked for under this id */
    uint64_t round;       /* own round, when this replica leads */
    bool confirmed;
    bool is_early;        /* asked before the term's first slot was applied, so without leases */
    uint64_t index;       /* when confirmed: release once this slot is applied */
    struct lease_request leases;
    uint64_t leases_granted; /* valid when confirmed */
    uint32_t count, cap;
    struct read *reads;
};

struct read_asked { /* another replica's group, at the leader */
    uint32_t from;
    uint64_t boot, id, round, index, leases_granted;
    bool begun;
};

struct reads {
    struct list groups;       /* of struct read_group, in the order they were closed */
    struct read_group *open;  /* gathers the reads of this turn; never NULL */
    struct list spare;
    uint32_t groups_count;
    uint64_t id_next, count;
    uint64_t leased; /* how often a lease took a round's place */
    uint64_t leased_ms; /* when it last did so for a read other than a renewal; 0 = never */
    uint64_t peer_confirmed; /* how often the asking follower's promise did */
    struct read_asked *asks;
    uint32_t asks_count;
    uint64_t fresh_ms;        /* see replica_fresh_ms() */
    uint64_t answered_ms;     /* when a leader last confirmed a group of this follower */
    bool renewal_waits;       /* resolver_renew() was false for one of the sessions */
    bool unheard;             /* at the last tick, the leader seemed not to get this follower's asks */
};

/* --- digests --- */

struct digests { /* the case at hand; slot 0 = there is none */
    uint64_t slot;
    nodes_set agree, differ; /* with this replica, after that slot */
    bool doubts;             /* it differs from the leader that made the batch */
    uint64_t since_ms, asked_ms;
};

/* --- full disks --- */

struct full {
    uint64_t replace_ms; /* when a stuck state is next replaced with a snapshot; 0: it is not stuck */
    uint64_t replacing_ms; /* when that attempt began; 0: there is none */
    bool self, nearly_full;
    uint64_t slot, slot_ms; /* the last slot that was applied, and since when it is */
    bool stuck; /* what others were given to store is not chosen */
    uint64_t until_ms[NODES_MAX]; /* by id - 1: full as far as known, until then */
    uint64_t steady_ms[NODES_MAX]; /* by id - 1: from then on, its room counts as lasting */
    nodes_set reported;           /* those for which until_ms was ever set */
    uint64_t since_ms, said_ms, moved_ms;
};

/* --- membership --- */

struct promotion_round {
    uint64_t start_ms; /* 0: no round is in progress */
    uint64_t target;   /* the leader's chosen slot at that time */
};

struct membership {
    struct roster roster; /* in force behind what is applied here, or the founders */
    bool stated;          /* it is the state's, and not only configured */
    bool removed;
    nodes_set refused_by; /* they know of a removal that is not applied here */
    uint64_t refused_ms;  /* when the first one said so */
    /* The leader's side. */
    bool changing;        /* a change was proposed: nothing more in this reign */
    bool has_resting;     /* a request that takes its own vote waits for the reign to age */
    uint64_t reign_ms;    /* since when it leads */
    struct replica_peer seat; /* who is to vote next; 0 = nobody */
    struct promotion_round rounds[NODES_MAX]; /* of the joining members, by ID - 1 */
    struct replica_peer moved; /* whose addresses are these now; 0 = nobody's */
    char moved_peer[MEMBER_ADDRESS_MAX + 1], moved_client[MEMBER_ADDRESS_MAX + 1];
};

/* --- levels --- */

struct levels {
    bool migrates;   /* this leader has more steps of a migration to run */
    uint32_t used;   /* the highest of anything in the log or the state here */
    uint32_t speaks[NODES_MAX]; /* by id - 1: the newest that it said; 0 = nothing yet */
};

/* --- the whole --- */

struct replica {
    struct replica_config config;
    struct replica_io io;
    uint32_t self;
    struct paxos *paxos;
    struct paxos_output out; /* of the last step */
    struct machine machine;
    struct scheduler *scheduler;
    uint64_t estimated_us; /* of the resolvers before this one, for its own scheduler */
    struct resolver *resolver;
    struct queries queries;
    struct ballot reign;     /* started for this one; 0 = the resolver is stopped */
    struct replica_time time;
    uint64_t ticked_ms;
    uint64_t stalled_until_ms; /* the end of the latest stall: see discount_stall() */
    uint32_t ticked_cpu_ms; /* the work clock at ticked_ms */
    uint64_t leaderless_ms;  /* since when no leader is known; 0 = one is */
    bool stopped;            /* io.stop was called: nothing happens any more */
    struct buf frame; /* work space */
    struct writes writes;
    struct reads reads;
    struct mirror_leases mirrors;
    struct links links;
    struct catch_up catch_up;
    struct snapshots snapshots;
    struct digests digests;
    struct full full;
    struct placements placements;
    struct quarantine quarantine;
    struct membership membership;
    struct levels levels;
    struct witness_claim claim;
    struct witness witnesses[NODES_MAX]; /* by id - 1 */
};

/* replica.c: one Paxos step and all that follows from its output. */
void replica_step(struct replica *r, const struct paxos_input *in);
void replica_send(struct replica *r, nodes_set to, uint64_t after);  /* r->frame */
/* What would leave now, so much of it, waits for more. */
bool replica_expects_more(const struct replica *r, uint64_t count);
/* The leader that requests may go to now, 0 = none. */
uint32_t replica_serving(const struct replica *r);
bool replica_hopeless(const struct replica *r);

/* The open batch, which changes the members to these if their number is not 0. */
bool replica_propose(struct replica *r, const struct members *members);
void replica_stop(struct replica *r, uint64_t slot, const char *why);
int replica_load(struct replica *r); /* machine and resolver, from what is applied */
void replica_unload(struct replica *r);

/* install.c */
void install_init(struct replica *r);
void install_offer(struct replica *r, uint32_t to, uint64_t slot_first);
void install_frame_came(struct replica *r, uint32_t from, const struct frame *f);
void install_turn(struct replica *r);

void membership_init(struct replica *r);
void membership_tell_paxos(struct replica *r); /* once it is initialized */
int membership_load(struct replica *r);      /* from what is applied */
void membership_follow(struct replica *r);   /* the same; tells who it concerns */
void membership_applied(struct replica *r, const struct proposal *p, bool counted);
bool membership_is_stranger(const struct replica *r, struct replica_peer peer);
void membership_reign_begun(struct replica *r);
void membership_reign_ended(struct replica *r);
bool membership_is_next(const struct replica *r); /* nothing else may be resolved */
bool membership_turn(struct replica *r);          /* leader: true when one was resolved */
void membership_tick(struct replica *r);          /* leader */
void membership_check(const struct replica *r);

void levels_init(struct replica *r);
void levels_use(struct replica *r, uint32_t level); /* before it is stored or sent */
void levels_use_batch(struct replica *r, const struct proposal *p);
bool levels_is_deaf(const struct replica *r, uint32_t id);
nodes_set levels_deaf(const struct replica *r);
/* The level that the first batch of this leader sets, if the state is new or too old. */
struct format_version levels_initial(const struct replica *r);
void levels_migrate(struct replica *r); /* in each turn, on every server */
void levels_turn(struct replica *r); /* leader */

nodes_set full_nodes(const struct replica *r); /* full or nearly full, as far as known */
bool full_refuses(const struct replica *r, struct bytes request); /* it could not be taken */
bool full_drops(const struct replica *r, const struct frame *f); /* this one needs room */
void full_frame_came(struct replica *r, uint32_t from, const struct frame *f);
void full_tick(struct replica *r);

bool placement_is_ready(const struct replica *r);
void placement_frame_came(struct replica *r, uint32_t from, const struct frame *f);
void placement_forget(struct replica *r, uint32_t node);
void placement_tick(struct replica *r);

void digests_applied(struct replica *r, const struct proposal *p);
void digests_frame_came(struct replica *r, uint32_t from, const struct frame *f);
void digests_tick(struct replica *r);
/* The machine stands where it was loaded; the log knows as chosen what is up to `chosen`. */
void replica_recall(struct replica *r, uint64_t chosen);

void writes_init(struct replica *r, uint64_t boot);
void writes_fini(struct replica *r);
void writes_turn(struct replica *r); /* forward what is at hand */
void writes_turn_end(struct replica *r); /* leader: tells origins that there is room again */
void writes_prefetch_subtrees(struct replica *r);       /* leader: reads for those that were put off */
bool writes_member_next(const struct replica *r, struct resolver_request *q);
void writes_member_taken(struct replica *r); /* that one is resolved */
void writes_member_put_off(struct replica *r); /* until flows_resume() */
void writes_refuse(struct replica *r);       /* hopeless: answer those that never left */
/* Submits a request without effect, unless one is pending. Once it is committed, the older
 * requests that are still pending are known to wait at the leader. */
void writes_probe(struct replica *r);
bool writes_unconfirmed(const struct replica *r); /* a request is newer than that probe */
uint64_t writes_of_clients(const struct replica *r); /* pending requests, without the probe */
void writes_abandon(struct replica *r);      /* answer all, whatever became of them */
void writes_applied(struct replica *r, const struct txn *t, struct bytes result);
void writes_forward_came(struct replica *r, uint32_t from, const struct frame *f);
void writes_next_came(struct replica *r, uint32_t from, const struct frame *f);
void writes_peer_up(struct replica *r);      /* of the serving leader */
void writes_leader_lost(struct replica *r);
void writes_check(const struct replica *r);

void reads_init(struct reads *s);
void reads_fini(struct reads *s);
void reads_turn(struct replica *r);
void reads_tick(struct replica *r);
void reads_refuse(struct replica *r);
void reads_abandon(struct replica *r);
void reads_confirmed(struct replica *r, uint64_t round);
void reads_release(struct replica *r);       /* those whose slot is applied */
void reads_ask_came(struct replica *r, uint32_t from, const struct frame *f);
void reads_ok_came(struct replica *r, const struct frame *f);
void reads_peer_up(struct replica *r);       /* of the serving leader */
void reads_leader_lost(struct replica *r);

/* quarantine_sync.c */
void quarantine_frame_came(struct replica *r, const struct frame *f);
void quarantine_peer_up(struct replica *r, uint32_t node);

#endif
