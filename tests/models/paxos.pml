/* Multi-Paxos as core/paxos and core/replica implement it. README.md lists the abstractions.
 *
 * A term's record stands for all messages that its leader has sent. Any server may receive one of
 * them at any time, repeatedly or never. A crash is a term that takes no further step.
 *
 * Bounds: SERVERS, VOTERS (at the start), TERMS, SLOTS, CHANGES (of the membership).
 * Features, 0 or 1: EARLY (learning), READS, LEASES (of the leader), WIPE (of one server).
 * OWNERS has one digit for each term: the only server that may lead it, or 0 for any server.
 * MUTED has two digits for each term: a bit mask of the servers that the term never reaches.
 * WITHOUT names a rule to remove. */

mtype = { NOTHING, P1, P2, P3, P4_LEADER, P4_FOLLOWER, P5_HIGHEST, P5_WAIT, P7, P8_BALLOT,
          P8_LEARN, P9, P11_PROPOSE, P11_RECOVER, P11_PREPARE, P12, ONE_VOTER, P13_DURABLE,
          P13_BALLOT, P13_QUORUM, P13_MEMBERS, P13_INDEX, P14_BALLOT, P14_QUORUM, READ_RECOVERED,
          READ_WAITS, RUN, INCARNATION, SNAPSHOT, L1, L2, GIVE_UP };
#define RULE(name) (WITHOUT != name)

#define UNUSED 0
#define PREPARING 1
#define REIGNING 2 /* RECOVERING and LEADING in the code */
#define OVER 3
#define NOOP (TERMS + 1) /* Any other value is the term that created the batch for its slot. */
#define REJOINED 128     /* in a set of voters: the record has the wiped server's new incarnation */

typedef Vote { byte ballot, value }
typedef Server { byte promised, chosen; Vote vote[SLOTS + 1] } /* all of it is on disk */
typedef Term {
    byte phase, owner, since;      /* since: the slot that began its configuration */
    byte asked, promises;          /* PREPARE has the candidate's chosen prefix */
    Vote reported[SLOTS + 1];
    byte value[SLOTS + 1];         /* ACCEPT */
    byte accepted[SLOTS + 1];      /* ACCEPTED */
    byte told, announced;          /* the chosen prefix in HEARTBEAT, and VOTED */
    byte first, next;              /* reign_first and slot_next */
    byte change[SLOTS + 1];        /* the new voters in its own batch, or 0 */
    byte basis[SLOTS + 1];         /* the state from which it computed that batch */
    byte granted, leased;          /* a lease, by the followers' clocks and by the leader's */
    bool released                  /* TAKE_OVER */
}
Server server[SERVERS];
Term term[TERMS + 1];
byte changes, wiped;

/* The longest log that any server has applied. All logs are prefixes of it, or apply() fails. */
byte decided, log[SLOTS + 1], state[SLOTS + 1], since[SLOTS + 1], voters[SLOTS + 1];
bool valid[SLOTS + 1];

/* One strong read. `needed` is `decided` at its arrival, and 0 while there is no read. */
byte needed, reader, reader_promised, round, confirmations;

hidden byte i, j, set, batch;

#define BIT(n) (1 << (n))
#define COUNT(x) (((x) & 1) + ((x) >> 1 & 1) + ((x) >> 2 & 1) + ((x) >> 3 & 1))
#define QUORUM(some, all) (2 * COUNT((some) & (RULE(P12) -> all : 15)) > COUNT(all))
#define AFTER(before, batch) ((before) * (TERMS + 1) + (batch))
#define T term[t]
#define ME server[n]
#define NEXT (ME.chosen + 1)
#define MEMBERS voters[T.since]
#define PARTNER(n) ((MEMBERS & BIT(n)) && QUORUM(BIT(n) | BIT(T.owner), MEMBERS))
#define IS_CHANGE(value, s) (value != 0 && value != NOOP && term[value].change[s] != 0)
#define CHANGING IS_CHANGE(T.value[T.next - 1], T.next - 1)
#define LEADS (T.phase == REIGNING && T.owner == n)
#define RECOVERED (NEXT >= T.first)
#define ANY_TERM(test) (test(1) || test(2) || TERMS > 2 && test(3 % (TERMS + 1)) || test(TERMS))
#define REIGNS(u) (term[u].phase == REIGNING && term[u].owner == n)
#define FORBIDS(u) ((term[u].granted & BIT(n)) && !term[u].released)
/* Without P3, the first leader has forgotten its ballot in a crash, and uses it again. */
#define BALLOT (!RULE(P3) && t == 2 && term[1].owner == T.owner -> 1 : t)
/* membership.c: a server with an unexpected incarnation neither speaks nor is heard. */
#define KNOWN(record) (!RULE(INCARNATION) || wiped != BIT(n) || (record & REJOINED))
#define HEARD (KNOWN(MEMBERS) && KNOWN(voters[ME.chosen]))

inline end_term(u) { /* reign_end() */
    term[u].phase = OVER; term[u].asked = 0; term[u].promises = 0; term[u].next = 0;
    for (j : 1 .. SLOTS) {
        term[u].accepted[j] = 0; term[u].reported[j].ballot = 0; term[u].reported[j].value = 0
    }
}

inline end_terms_below(u) {
    for (i : 1 .. u - 1) {
        if :: term[i].phase != UNUSED && term[i].owner == n -> end_term(i) :: else fi
    }
}

inline raise_promise() { /* acceptor_promise() */
    ME.promised = (BALLOT > ME.promised -> BALLOT : ME.promised);
    end_terms_below(t)
}

inline report(s) { /* keep_highest() */
    if
    :: ME.vote[s].ballot > T.reported[s].ballot && (RULE(P5_HIGHEST) || !T.reported[s].ballot) ->
        T.reported[s].ballot = ME.vote[s].ballot; T.reported[s].value = ME.vote[s].value
    :: else
    fi
}

#define APPLY(value) batch = value; apply()
inline apply() { /* advance() in acceptor.c, run_step(), members_take() */
    j = NEXT;
    if
    :: j <= decided -> assert(log[j] == batch) /* AGREEMENT */
    :: else ->
        set = wiped;
        for (i : 0 .. SERVERS - 1) { set = set | (server[i].vote[j].value == batch -> BIT(i) : 0) }
        assert(2 * COUNT(set & voters[j - 1]) > COUNT(voters[j - 1])); /* DURABILITY */
        decided = j; log[j] = batch;
        valid[j] = batch != NOOP &&
                   (term[batch].first == j || valid[j - 1] && log[j - 1] == batch || !RULE(RUN));
        assert(!valid[j] || term[batch].basis[j] == state[j - 1]); /* CORRECT STATE */
        state[j] = AFTER(state[j - 1], (valid[j] -> batch : 0));
        if
        :: valid[j] && term[batch].change[j] -> voters[j] = term[batch].change[j]; since[j] = j
        :: else -> voters[j] = voters[j - 1]; since[j] = since[j - 1]
        fi
    fi;
    ME.vote[j].ballot = 0; ME.vote[j].value = 0; ME.chosen = j
}

#define PROPOSE(new_voters) set = new_voters; propose()
inline propose() { /* proposer_propose() */
    T.basis[T.next] = (T.next == T.first -> state[ME.chosen] : AFTER(T.basis[T.next - 1], t));
    T.value[T.next] = t; T.change[T.next] = set;
    T.accepted[T.next] = (RULE(P4_LEADER) -> 0 : BIT(n));
    T.next++
}

#define CAN_PROPOSE (LEADS && T.next <= SLOTS && (RECOVERED || !RULE(P5_WAIT)) && \
                     (!CHANGING || T.next == NEXT || !RULE(P11_PROPOSE)))
#define CAN_CHANGE (CAN_PROPOSE && T.next == NEXT && changes < CHANGES)

/* Adds or removes the voter m. A wiped server must first rejoin as a learner. */
#define CHANGE(m) d_step { CAN_CHANGE && m < SERVERS && m != n -> changes++; \
    PROPOSE((wiped == BIT(m) && !(MEMBERS & REJOINED) -> MEMBERS & ~wiped | REJOINED \
                                                       : MEMBERS ^ BIT(m))) }

/* acceptor_accept(). For the leader, this is the moment when its own vote becomes durable. */
#define ACCEPT(s) d_step { s <= SLOTS && T.value[s] && HEARD && \
    (BALLOT >= ME.promised || !RULE(P2)) && \
    (ME.vote[s].ballot != BALLOT || ME.vote[s].value == T.value[s]) -> accept(s) }
inline accept(s) {
    raise_promise();
    if
    :: s > ME.chosen && ME.vote[s].ballot != BALLOT && (RULE(P4_FOLLOWER) || n == T.owner) ->
        ME.vote[s].ballot = BALLOT; ME.vote[s].value = T.value[s]
    :: else
    fi;
    if :: T.phase == REIGNING && s > T.told -> T.accepted[s] = T.accepted[s] | BIT(n) :: else fi
}

inline end_read() { needed = 0; reader = 0; reader_promised = 0; round = 0; confirmations = 0 }

/* The steps of server n that concern term t. */
proctype in_term(byte n, t; bool may_lead) {
    do
    /* --- Phase 1 --- */
    :: d_step { /* proposer_prepare() */
        may_lead && T.phase == UNUSED && t > ME.promised && (voters[ME.chosen] & BIT(n)) &&
        KNOWN(voters[ME.chosen]) && (!ANY_TERM(FORBIDS) || !RULE(L2)) ->
        T.phase = PREPARING; T.owner = n; T.since = since[ME.chosen]; T.asked = ME.chosen;
        T.promises = BIT(n); raise_promise(); skip }
    :: d_step { /* acceptor_prepare(), proposer_take_promise() */
        T.phase == PREPARING && !(T.promises & BIT(n)) && BALLOT >= ME.promised && HEARD &&
        (T.asked >= ME.chosen || !RULE(P7)) && (!ANY_TERM(FORBIDS) || !RULE(L2)) ->
        raise_promise(); T.promises = T.promises | BIT(n);
        for (j : 1 .. SLOTS) { report(j) }; skip }
    :: d_step { /* proposer_recover() */
        T.phase == PREPARING && T.owner == n && T.since == since[ME.chosen] &&
        QUORUM(T.promises, MEMBERS) ->
        T.phase = REIGNING; T.told = ME.chosen; T.next = NEXT; T.promises = 0; T.asked = 0;
        set = false; /* a change was found */
        for (j : NEXT .. SLOTS) {
            report(j);
            if
            :: T.reported[j].value && !set ->
                for (i : T.next .. j - 1) { T.value[i] = NOOP }
                T.value[j] = T.reported[j].value; T.next = j + 1;
                set = CHANGING && RULE(P11_RECOVER)
            :: else
            fi
        }
        for (j : 1 .. SLOTS) {
            if :: RULE(P11_PREPARE) -> T.reported[j].ballot = 0; T.reported[j].value = 0 :: else fi
        }
        T.first = T.next }

    /* --- Phase 2 --- */
    :: CHANGE(0) :: CHANGE(1) :: CHANGE(2) :: CHANGE(3)
    :: d_step { CAN_PROPOSE -> PROPOSE(0) }
    :: d_step { CAN_CHANGE && !RULE(ONE_VOTER) -> changes++; PROPOSE(MEMBERS ^ 12) }
    :: ACCEPT(1) :: ACCEPT(2) :: ACCEPT(3)
    :: d_step { /* proposer_advance(), begin_anew() */
        LEADS && NEXT < T.next && QUORUM(T.accepted[NEXT], MEMBERS) ->
        APPLY(T.value[NEXT]); T.told = ME.chosen; T.accepted[T.told] = 0;
        if
        :: !CHANGING || NEXT < T.next
        :: else ->
            if
            :: RULE(P11_PREPARE) || !(voters[T.told] & BIT(n)) -> end_term(t)
            :: else -> T.phase = PREPARING; T.since = since[T.told]; T.promises = MEMBERS
            fi
        fi; skip }
    :: d_step { /* leader_says_chosen() */
        T.told >= NEXT && !ANY_TERM(REIGNS) && ME.vote[NEXT].value &&
        (ME.vote[NEXT].ballot == BALLOT || !RULE(P8_BALLOT)) -> APPLY(ME.vote[NEXT].value) }
    :: d_step { /* what on_learn() rejects */
        !RULE(P8_LEARN) && LEADS && NEXT < T.next && NEXT <= decided ->
        APPLY(log[NEXT]); T.told = ME.chosen }

#if EARLY
#define UNTOLD ((T.announced > T.told -> T.announced : T.told) + 1)
    :: d_step { /* announce_votes() */
        LEADS && UNTOLD < T.next && !IS_CHANGE(T.value[UNTOLD], UNTOLD) &&
        ((T.accepted[UNTOLD] & BIT(n)) || !RULE(P13_DURABLE)) -> T.announced = UNTOLD }
    :: d_step { /* on_voted(), quorum_has_voted() */
        T.announced >= NEXT && n != T.owner && !ANY_TERM(REIGNS) && ME.vote[NEXT].value &&
        (ME.vote[NEXT].ballot == BALLOT || !RULE(P13_BALLOT)) && (PARTNER(n) || !RULE(P13_QUORUM)) &&
        (T.since == since[ME.chosen] || !RULE(P13_MEMBERS)) -> APPLY(ME.vote[NEXT].value) }
#endif

#if READS
/* The read returns after its server has applied the index. If the index is high enough, the rest
 * of the read cannot fail and is omitted. LINEARIZABLE READS: no lower index is ever confirmed. */
#define INDEX (T.announced > T.told && RULE(P13_INDEX) -> T.announced : T.told)
    :: d_step { /* reads_ask_came(), paxos_read_index(), paxos_peer_confirms(), has_lease() */
        needed && !round && LEADS && (RECOVERED || !RULE(READ_RECOVERED)) ->
        if
        :: INDEX >= needed -> assert(RULE(READ_WAITS) || server[reader].chosen >= needed); end_read()
        :: else ->
            assert(!(reader != n && (reader_promised <= t || !RULE(P14_BALLOT)) &&
                     (PARTNER(reader) || !RULE(P14_QUORUM))));
            confirmations = BIT(n) | T.leased; round = t
        fi }
    :: d_step { /* on_heartbeat(), peers_answer() */
        round == t && HEARD && (ME.promised <= t || !RULE(P9)) ->
        confirmations = confirmations | BIT(n) }
    :: d_step { round == t && LEADS -> assert(!QUORUM(confirmations, MEMBERS)) } /* reads_confirmed() */
#endif

#if LEASES
    :: d_step { /* lease_grant(), lease_confirmed() */
        T.phase == REIGNING && n != T.owner && ME.promised <= t && HEARD && !T.released ->
        T.granted = T.granted | BIT(n); T.leased = T.leased | BIT(n) }
    :: d_step { /* Time passes, also while a restarted server waits. */
        T.granted & BIT(n) ->
        T.granted = T.granted & ~BIT(n); T.leased = (RULE(L1) -> T.leased & ~BIT(n) : T.leased) }
    :: d_step { /* reign_hand_over(), lease_give_up() */
        LEADS && T.next == NEXT -> T.released = true; T.leased = (RULE(GIVE_UP) -> 0 : T.leased) }
#endif
    od
}

proctype on_server(byte n) {
    do
    :: d_step { /* learner_take(), acceptor_install() */
        NEXT <= decided && !ANY_TERM(REIGNS) ->
        APPLY(log[NEXT]); ME.promised = (RULE(SNAPSHOT) -> ME.promised : 0) }
    :: d_step { !RULE(P1) -> ME.promised = 0; end_terms_below(TERMS + 1); skip } /* a restart */
    :: d_step { /* replica_read(), ask() */
        READS && !needed && decided && KNOWN(voters[ME.chosen]) ->
        needed = decided; reader = n; reader_promised = ME.promised }
    :: d_step { /* The server restarts with an empty data directory. */
        WIPE && !wiped -> wiped = BIT(n); ME.promised = 0; ME.chosen = 0;
        for (j : 1 .. SLOTS) { ME.vote[j].ballot = 0; ME.vote[j].value = 0 }
        end_terms_below(TERMS + 1); skip }
    od
}

init {
    byte n, t;
    int owners = OWNERS, muted = MUTED;
    atomic {
        voters[0] = BIT(VOTERS) - 1;
        for (n : 0 .. SERVERS - 1) { run on_server(n) }
        t = TERMS;
        do
        :: t == 0 -> break
        :: else ->
            for (n : 0 .. SERVERS - 1) {
                if
                :: (muted % 100) & BIT(n)
                :: else -> run in_term(n, t, owners % 10 == 0 || owners % 10 == n + 1)
                fi
            }
            owners = owners / 10; muted = muted / 100; t--
        od
    }
}
