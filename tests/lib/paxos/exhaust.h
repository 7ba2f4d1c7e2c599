/* exhaust.h -- every interleaving of a small cluster, on the real paxos_step().
 *
 * Three servers, two of them candidates with one ballot each, two slots, one crash.  The
 * world's state is the servers' own structs, the logs on their disks and the set of all
 * messages ever sent; depth first over every action from every state, each state once,
 * known by its hash.  A message stays in the set, so it may arrive late, twice, never, and
 * in any order; it is left out only when it can never do anything any more.  The server
 * that will crash (each in turn) has its writes pending for as long as the search likes,
 * and of those the crash keeps any prefix; the others write at once, for a late write
 * without a crash looks to all others like late messages.  Nor does it matter which
 * candidate is called 1: he is the one who has promised nothing when he begins.
 *
 * Time stands still.  What time would do are actions of their own: a server loses patience
 * (the others say yes at once: the would-you round is for peace, not for safety), and a
 * leader beats.  LEARNs are given by who knows, without the request.  Two slots with
 * heartbeats and LEARNs too are more states than fit, so there only ACCEPTs tell what is
 * chosen.
 *
 * Judged in every state: no slot has two values voted for by quorums, at any ballots, since
 * the beginning; no slot two values at one ballot; who says chosen says that value; the
 * read index of a leader that a quorum still follows covers every server's chosen prefix; and
 * every CHECK of core/paxos.  A breach prints the actions that led to it. */
#ifndef TESTS_LIB_EXHAUST_H
#define TESTS_LIB_EXHAUST_H

#include <stdbool.h>
#include <stdint.h>

enum { EXHAUST_SERVERS = 3 };

struct exhaust_bounds {
    uint32_t slots, victim; /* victim: who may crash; 0: nobody */
    bool quiet;             /* what is chosen is told by ACCEPTs only */
    bool early;             /* and by the leader's VOTED to both followers (P13) */
};

struct exhaust_found {
    uint64_t states, steps, breaches;
    uint32_t deepest; /* the most actions one after another */
};

void exhaust_init(void); /* once, before all searches */
/* Searches all that these bounds allow, or up to the first breach. */
struct exhaust_found exhaust_search(struct exhaust_bounds bounds);

#endif
