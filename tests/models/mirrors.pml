/* The lease of one linearizable mirror, between its client, that client's server and the leader.
 * README.md lists the abstractions. Every timer counts down with one common clock.
 *
 * Bounds: LEASE (ticks), WRITES, FAULTS. WITHOUT names a rule to remove. */

mtype = { NOTHING, L1, L2, L3, L4_RECALL, L4_TURN, H1, H2, H3, FROM_SENDING, APPLY_FIRST,
          CONFIRMED, NUMBERED, AFTER_RESTART, AFTER_CHANGE, DEADLINE };
#define RULE(name) (WITHOUT != name)

mtype = { EVENT, GRANT, REFUSAL, RECALL };            /* to the client */
mtype = { IDLE, SENT, TICKET, GRANTED, ANSWERED };    /* the client's lease request */
#define NONE 0 /* A recall, or its acknowledgement, has an old number or the current one. */
#define OLD 1
#define CURRENT 2

/* The subtree's version: proposed, applied by any server, by the client's server, and the copy. */
byte proposed, applied, at_server, copy;
byte faults;

byte lease, requested_for;               /* the client's timers */
mtype request = IDLE;
bool releasing;                          /* mirror.release is on its way */
chan connection = [WRITES + 2] of { mtype };

byte holder, orphan, unknown;            /* the server's timers */
byte index, unacknowledged;
bool ticket_is_void, recall_is_due, holder_is_recalled;

byte deadline;                           /* the leader's timer */
bool waiting, recalling, deposed;        /* waiting: a write has arrived and is not proposed */
byte recall, acknowledgement;            /* on their way */

#define TICK(timer) timer = (timer > 0 -> timer - 1 : 0)
#define AGE(message) message = (message == NONE -> NONE : OLD)
#define MAX(a, b) (a > b -> a : b)

inline renumber() { AGE(recall); AGE(unacknowledged); AGE(acknowledgement) }

inline disconnect() { /* The client keeps its lease, and catches up before it asks for another. */
    do :: connection ? _ :: empty(connection) -> break od;
    request = IDLE; releasing = false; holder = 0; holder_is_recalled = false;
    for (index : copy + 1 .. at_server) { connection ! EVENT }
    index = 0
}

inline lose_holders(waits) { /* mirror_leases_init(), mirror_leases_members_changed() */
    disconnect(); orphan = 0; unacknowledged = NONE; recall_is_due = false;
    unknown = (waits -> LEASE : 0)
}

inline elect() { /* recalls_inherit(). The new leader has first applied what it recovered. */
    proposed = applied; recalling = false; deposed = true; renumber();
    deadline = (RULE(L3) -> LEASE : 0)
}

/* Only the next four processes must make progress. */

active proctype clock() {
    do
    :: d_step { TICK(lease); TICK(requested_for); TICK(holder); TICK(orphan); TICK(unknown);
                deadline = (deadline > 0 && (RULE(DEADLINE) || !recalling) -> deadline - 1 : deadline) }
    od
}

active proctype writer() { /* txn_awaits_recall(), recalls_committed() */
    do
    :: d_step { waiting && !recalling ->
        if
        :: deadline > 0 && RULE(L1) -> recalling = true; renumber()
        :: else -> proposed++; waiting = false
        fi }
    od
}

active proctype finisher() { /* recalls_finish() */
    do :: d_step { recalling && deadline == 0 -> recalling = false } od
}

active proctype consensus() {
    do :: d_step { applied < proposed -> applied++ } od
}

active proctype others() {
    do
    :: faults = faults /* The client, its server and the network may stall forever. */
    :: d_step { !waiting && proposed < WRITES -> waiting = true }

    /* --- The client: core/client/protocol/leases.c, and the same in each library --- */
    :: d_step { lease > 0 -> assert(copy == applied) } /* LINEARIZABLE READS from memory */
    :: d_step { request == IDLE -> request = SENT; requested_for = LEASE }
    :: d_step { connection ? EVENT -> copy++ }
    :: d_step { connection ? GRANT ->
                lease = (RULE(FROM_SENDING) -> requested_for : LEASE); request = IDLE }
    :: d_step { connection ? REFUSAL -> request = IDLE }
    :: d_step { connection ? RECALL -> lease = 0; releasing = true }

    /* --- Its server: core/machine/mirror_holders.c, core/replica/mirror_leases.c --- */
    :: d_step { at_server < applied -> at_server++; connection ! EVENT }
    :: d_step { request == SENT -> request = TICKET; ticket_is_void = false } /* holders_take_ticket() */
    :: d_step { /* holders_grant() */
        request == GRANTED && (at_server >= index || !RULE(APPLY_FIRST)) ->
        request = ANSWERED; index = 0;
        if
        :: ticket_is_void && RULE(H1) || holder_is_recalled && RULE(H3) || recall_is_due ->
            connection ! REFUSAL
        :: else -> holder = LEASE; connection ! GRANT
        fi }
    :: d_step { /* mirror_leases_frame_came(), holders_recall() */
        recall != NONE -> unacknowledged = recall; recall = NONE;
        ticket_is_void = true; recall_is_due = holder > 0 && !holder_is_recalled }
    :: d_step { /* holders_next_recall() */
        recall_is_due -> recall_is_due = false;
        if :: holder > 0 -> holder_is_recalled = true; connection ! RECALL :: else fi }
    :: d_step { /* holders_acknowledge() */
        releasing -> releasing = false; holder = 0; holder_is_recalled = false }
    :: d_step { /* may_acknowledge() */
        unacknowledged != NONE && holder == 0 && orphan == 0 && unknown == 0 ->
        acknowledgement = unacknowledged; unacknowledged = NONE }

    /* --- The leader: core/resolver/mirrors/mirror_recalls.c --- */
    :: d_step { /* recalls_grant() */
        request == TICKET && (applied == proposed || !RULE(L2)) &&
        (recalling -> !RULE(L4_RECALL) : !waiting || !RULE(L4_TURN)) ->
        request = GRANTED; index = applied; deadline = LEASE }
    :: d_step { request == TICKET -> request = ANSWERED; connection ! REFUSAL }
    :: d_step { /* A deposed leader cannot confirm the read that carries the request. */
        request == TICKET && deposed && !RULE(CONFIRMED) -> request = GRANTED }
    :: d_step { recalling && deadline > 0 -> recall = CURRENT } /* recalls_next_message() */
    :: d_step { /* recalls_acknowledged() */
        acknowledgement != NONE ->
        if :: recalling && (acknowledgement == CURRENT || !RULE(NUMBERED)) -> deadline = 0 :: else fi;
        acknowledgement = NONE }

    /* --- Faults --- */
    :: d_step { faults < FAULTS -> faults++; elect() }
    :: d_step { /* holders_disconnect() */
        faults < FAULTS -> faults++; orphan = (RULE(H2) -> MAX(orphan, holder) : 0); disconnect() }
    :: d_step { faults < FAULTS -> faults++; lose_holders(RULE(AFTER_RESTART)) }
    :: d_step { /* The server is removed. From now on, "the server" is one that remains. */
        faults < FAULTS -> faults++; lose_holders(RULE(AFTER_CHANGE)); elect() }
    od
}

#if LIVENESS
ltl every_write_completes { [] <> (!waiting && applied == proposed) }
#endif
