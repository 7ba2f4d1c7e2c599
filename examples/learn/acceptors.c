/* acceptors.c -- three Paxos acceptors, for which you play the proposers.
 *
 * These are the server's acceptors (core/paxos/acceptor.h), without a network or a disk. Each
 * input line is a message to the acceptors listed at its end:
 *
 *     prepare 1.1 to 1 2 3          phase 1: will you take part in ballot 1.1?
 *     accept 1.1 red to 1 2         phase 2: please accept this value at ballot 1.1
 *
 * A ballot is a round and a proposer's number. You choose the value to propose, which is the
 * crucial step of Paxos. examples/learn/README.md works through the classic scenarios. */
#include <stdio.h>
#include <stdlib.h>

#include "core/paxos/acceptor.h"
#include "core/paxos/output.h"

enum { ACCEPTORS = 3, MAJORITY = 2, SLOT = 1 };

static struct acceptor acceptors[ACCEPTORS];
static struct paxos_output out;

static const char *value_of(const struct proposal *p)
{
    return (const char *) blob_bytes(p->batch).ptr;
}

/* Prints the acceptor's response. */
static void tell(int id)
{
    const struct paxos_message *m = &out.sends[0].message;

    printf("acceptor %d: ", id);
    if (out.sends_count == 0) {
        printf("no response: another value was proposed at this ballot\n");
    } else if (m->kind == PAXOS_NACK) {
        printf("no, I promised %lu.%u\n", (unsigned long) m->promised.round,
               m->promised.node);
    } else if (m->kind == PAXOS_ACCEPTED) {
        printf("accepted\n");
    } else if (m->count == 0) {
        printf("promised, and I accepted nothing so far\n");
    } else {
        printf("promised, and I accepted %s at %lu.%u\n", value_of(&m->vote.proposal),
               (unsigned long) m->vote.ballot.round, m->vote.ballot.node);
    }
}

/* A value is chosen once a majority has accepted it at one ballot, even if no proposer knows
 * that yet. */
static void tell_chosen(struct ballot ballot)
{
    const struct vote *one = NULL;
    int count = 0;

    for (int i = 0; i < ACCEPTORS; i++) {
        const struct vote *v = acceptor_vote_at(&acceptors[i], SLOT);

        if (v == NULL || ballot_cmp(v->ballot, ballot) != 0) continue;
        one = v;
        count++;
    }
    if (count >= MAJORITY) printf("chosen: %s\n", value_of(&one->proposal));
}

static void send_to(int id, struct paxos_message *m)
{
    struct acceptor *a = &acceptors[id - 1];

    acceptor_release(a);
    output_begin(&out);
    if (m->kind == PAXOS_PREPARE) acceptor_prepare(a, m, &out);
    else acceptor_accept(a, m, &out);
    acceptor_check(a);
    tell(id);
}

/* Returns false if the line is neither a prepare nor an accept. */
static bool obey(char *line)
{
    struct paxos_message m = { .slot = SLOT };
    char value[64] = "";
    unsigned long round;
    int used = 0, id;

    if (sscanf(line, "prepare %lu.%u to %n", &round, &m.ballot.node, &used) == 2 &&
        used > 0) {
        m.kind = PAXOS_PREPARE;
    } else if (sscanf(line, "accept %lu.%u %63s to %n", &round, &m.ballot.node, value,
                      &used) == 3 &&
               used > 0) {
        m.kind = PAXOS_ACCEPT;
    } else {
        return false;
    }
    m.ballot.round = round;
    m.from = m.ballot.node;
    if (round == 0 || m.from == 0 || m.from > NODES_MAX) return false;
    m.vote.proposal = (struct proposal){ .reign = m.ballot, .reign_first = SLOT };
    if (value[0] != '\0')
        m.vote.proposal.batch = blob_new(bytes_of(value, strlen(value) + 1));
    for (char *at = line + used; sscanf(at, "%d%n", &id, &used) == 1; at += used) {
        if (id < 1 || id > ACCEPTORS) return false;
        send_to(id, &m);
    }
    tell_chosen(m.ballot);
    blob_unref(m.vote.proposal.batch);
    return true;
}

int main(void)
{
    char line[256];

    for (int i = 0; i < ACCEPTORS; i++) {
        acceptor_init(&acceptors[i], (struct ballot){ 0 }, &(struct run){ 0 },
                      &(struct members){ .number = 1, .voters = 7 });
    }
    while (fgets(line, sizeof line, stdin) != NULL) {
        if (line[strspn(line, " \t\r\n")] == '\0' || line[0] == '#') continue;
        if (!obey(line)) {
            printf("usage: enter a line such as `prepare 1.1 to 1 2 3` or `accept 1.1 red "
                   "to 1 2`\n");
        }
        fflush(stdout);
    }
    for (int i = 0; i < ACCEPTORS; i++) acceptor_fini(&acceptors[i]);
    return EXIT_SUCCESS;
}
